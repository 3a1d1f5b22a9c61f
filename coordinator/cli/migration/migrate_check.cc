#include "coordinator/cli/migration/migrate_check.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "coordinator/base/printable.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/progress.h"
#include "coordinator/client/stream_loop.h"
#include "coordinator/migration/convert/ignored_keys.h"
#include "coordinator/migration/mirror/history.h"

namespace synod::cli {
namespace {

constexpr int64_t kZooKeeperConnectionLimit = 60;

// ZooKeeper 3.6 and later report it, if `mntr` is allowed. 3.4 has no local sessions.
std::optional<uint64_t> LocalSessionsAt(const std::string& address, absl::Duration timeout) {
  const std::string answer = AskFourLetters(address, "mntr", timeout).value_or("");
  if (answer.starts_with("zk_version\t3.4.")) return 0;
  for (absl::string_view line : absl::StrSplit(answer, '\n')) {
    uint64_t count = 0;
    if (absl::ConsumePrefix(&line, "zk_local_sessions\t") && absl::SimpleAtoi(line, &count)) return count;
  }
  return std::nullopt;
}

std::vector<migration::Finding> FindLocalSessions(const MigrateSource& source, absl::Duration timeout) {
  migration::Finding found;
  found.problem = "local sessions";
  found.advice =
      "ZooKeeper does not replicate them, so they expire at the cut-over and their clients must open new ones; they "
      "own no ephemeral znodes. To keep them, restart ZooKeeper's servers with localSessionsEnabled=false";
  std::set<std::string> answered;
  for (const std::string& address : source.client_addresses) {
    const std::optional<uint64_t> count = LocalSessionsAt(address, std::min(timeout, absl::Seconds(5)));
    if (count) answered.insert(address);
    if (count.value_or(0) == 0) continue;
    found.count += *count;
    found.examples.push_back(absl::StrCat(*count, " on ", Printable(address)));
  }
  if (found.count > 0) return {std::move(found)};
  const bool enabled = source.local_sessions.value_or(false);
  if (!enabled && (source.local_sessions.has_value() || answered.size() >= source.servers.size())) return {};
  for (const zkobserver::SourceServer& server : source.servers) {
    if (enabled || !answered.contains(server.client_address)) found.examples.push_back(zkobserver::ServerName(server));
  }
  found.count = found.examples.size();
  found.problem =
      enabled ? "servers whose zoo.cfg enables local sessions" : "servers that could not be asked for local sessions";
  if (!enabled) {
    found.advice =
        "If they have localSessionsEnabled=true, sessions without ephemeral znodes expire at the cut-over. To find "
        "out, give ZooKeeper's zoo.cfg, or all client addresses with `mntr` allowed";
  }
  return {std::move(found)};
}

// A maxClientCnxns of 0 or less means no limit.
std::optional<int64_t> ParseConnectionLimit(absl::string_view text) {
  int64_t limit = 0;
  if (!absl::SimpleAtoi(text, &limit)) return std::nullopt;
  return limit > 0 ? limit : INT64_MAX;
}

// Both ZooKeeper and Synod report their main keys, if `conf` is allowed.
std::optional<std::string> ConfValueAt(const std::string& address, absl::string_view key, absl::Duration timeout) {
  const std::string answer = AskFourLetters(address, "conf", timeout).value_or("");
  for (absl::string_view line : absl::StrSplit(answer, '\n')) {
    if (absl::ConsumePrefix(&line, key) && absl::ConsumePrefix(&line, "=")) return std::string(line);
  }
  return std::nullopt;
}

std::optional<int64_t> ConnectionLimitAt(const std::string& address, absl::Duration timeout) {
  return ParseConnectionLimit(ConfValueAt(address, "maxClientCnxns", timeout).value_or(""));
}

// `conf` shows -1 for a port that is not set.
bool IsListeningPort(absl::string_view text) {
  int64_t port = 0;
  return absl::SimpleAtoi(text, &port) && port > 0;
}

// From ZooKeeper's zoo.cfg, its server lines and its servers, each of which may have another port.
std::set<std::string> SecurePortsOf(const MigrateSource& source, absl::Duration timeout) {
  std::set<std::string> ports = source.secure_ports;
  if (const auto key = source.keys.find("secureClientPort"); key != source.keys.end()) ports.insert(key->second);
  for (const std::string& address : source.client_addresses)
    ports.insert(ConfValueAt(address, "secureClientPort", timeout).value_or(""));
  std::erase_if(ports, [](const std::string& port) { return !IsListeningPort(port); });
  return ports;
}

std::vector<migration::Finding> FindMissingSecurePorts(Environment& env, const MigrateSource& source) {
  const absl::Duration timeout = std::min(env.settings.timeout, absl::Seconds(2));
  const std::set<std::string> theirs = SecurePortsOf(source, timeout);
  if (theirs.empty()) return {};
  const std::string ports = Printable(absl::StrJoin(theirs, ", "));
  migration::Finding missing;
  missing.problem = absl::StrCat("Synod servers without a secureClientPort, which ZooKeeper has (", ports, ")");
  migration::Finding unknown;
  unknown.problem =
      absl::StrCat("Synod servers that could not be asked for a secureClientPort, which ZooKeeper has (", ports, ")");
  for (const std::string& address : env.Addresses()) {
    std::optional<std::string> ours;
    if (env.tls() == nullptr) ours = ConfValueAt(address, "secureClientPort", timeout);
    if (!ours || !IsListeningPort(*ours)) (ours ? missing : unknown).examples.push_back(Printable(address));
  }
  std::vector<migration::Finding> findings;
  for (migration::Finding* found : {&missing, &unknown}) {
    if (found->examples.empty()) continue;
    found->count = found->examples.size();
    found->advice =
        "Clients that use TLS cannot connect after the cut-over unless every Synod server has secureClientPort, or "
        "client.portUnification=true, and the ssl.* keys";
    findings.push_back(std::move(*found));
  }
  return findings;
}

std::vector<migration::Finding> FindLowerConnectionLimits(Environment& env, const MigrateSource& source) {
  const auto not_compared = [&env] {
    env.Notice(
        "maxClientCnxns was not compared, because a server does not answer `conf` in plaintext; compare it by hand");
    return std::vector<migration::Finding>();
  };
  if (env.tls() != nullptr) return not_compared();
  const absl::Duration timeout = std::min(env.settings.timeout, absl::Seconds(2));
  std::optional<int64_t> theirs;
  if (!source.keys.empty()) {
    const auto key = source.keys.find("maxClientCnxns");
    theirs = key == source.keys.end() ? kZooKeeperConnectionLimit : ParseConnectionLimit(key->second);
  }
  for (const std::string& address : source.client_addresses) {
    if (!theirs) theirs = ConnectionLimitAt(address, timeout);
  }
  if (!theirs) return not_compared();
  migration::Finding found;
  bool all_answered = true;
  for (const std::string& address : env.Addresses()) {
    const std::optional<int64_t> ours = ConnectionLimitAt(address, timeout);
    all_answered = all_answered && ours.has_value();
    if (ours && *ours < *theirs) found.examples.push_back(absl::StrCat(*ours, " on ", Printable(address)));
  }
  if (found.examples.empty()) return all_answered ? std::vector<migration::Finding>() : not_compared();
  found.count = found.examples.size();
  found.problem = "Synod servers with a lower maxClientCnxns than ZooKeeper's";
  found.advice = absl::StrCat("They refuse further connections from a host or proxy; set maxClientCnxns=",
                              *theirs == INT64_MAX ? 0 : *theirs, " on every Synod server");
  return {std::move(found)};
}

absl::StatusOr<zkdata::Image> ReadSourceOnce(zkobserver::ObserverOptions options, absl::Duration timeout,
                                             const Interrupts& interrupts) {
  zkobserver::Observer observer(std::move(options));
  const absl::Duration deadline = client::MonotonicNow() + timeout;
  while (!interrupts.interrupted()) {
    std::optional<zkobserver::Event> event = observer.Next(absl::Milliseconds(100));
    if (!event) continue;
    if (auto* attached = std::get_if<zkobserver::Attached>(&*event); attached != nullptr && attached->image)
      return *std::move(attached->image);
    if (const auto* detached = std::get_if<zkobserver::Detached>(&*event)) {
      if (detached->fatal) return detached->why;
      // Only a failed attempt ends the wait: a snapshot may take longer than the timeout.
      if (client::MonotonicNow() >= deadline) return mirror::CannotAttach(detached->why);
    }
  }
  return absl::CancelledError("interrupted");
}

}  // namespace

migration::TargetLimits LimitsOf(const v1::DescribeMirrorReply& target) {
  return {.min_session_timeout_ms = target.min_session_timeout_ms(),
          .max_session_timeout_ms = target.max_session_timeout_ms(),
          .max_data_bytes = target.max_data_bytes(),
          .ttl_enabled = target.ttl_enabled(),
          .acl_schemes = {target.acl_schemes().begin(), target.acl_schemes().end()}};
}

std::vector<migration::Finding> ExamineServers(Environment& env, const MigrateSource& source) {
  std::vector<migration::Finding> findings = migration::ExamineKeys(source.keys);
  for (migration::Finding& finding : FindLocalSessions(source, env.settings.timeout))
    findings.push_back(std::move(finding));
  for (migration::Finding& finding : FindLowerConnectionLimits(env, source)) findings.push_back(std::move(finding));
  for (migration::Finding& finding : FindMissingSecurePorts(env, source)) findings.push_back(std::move(finding));
  return findings;
}

int RunMigrateCheck(Environment& env, const MigrateSource& source, zkobserver::ObserverOptions observer,
                    const v1::DescribeMirrorReply& target, const migration::TargetLimits& limits,
                    const Interrupts& interrupts) {
  const absl::StatusOr<zkdata::Image> image = ReadSourceOnce(std::move(observer), env.settings.timeout, interrupts);
  if (!image.ok()) return interrupts.interrupted() ? env.Interrupted() : env.Fail(image.status());
  std::vector<migration::Finding> findings = migration::Examine(*image, limits);
  for (migration::Finding& finding : ExamineServers(env, source)) findings.push_back(std::move(finding));
  const absl::Status usable = mirror::CheckTarget(target);
  const bool ready = usable.ok() && !migration::AnyBlocking(findings);

  if (env.settings.json) {
    JsonValue list = JsonValue::array();
    for (const migration::Finding& finding : findings) {
      list.push_back({{"blocking", finding.blocking},
                      {"problem", finding.problem},
                      {"count", finding.count},
                      {"examples", finding.examples},
                      {"advice", finding.advice}});
    }
    env.io.out << JsonText({{"ready", ready},
                            {"zxid", image->zxid()},
                            {"znodes", image->nodes().size()},
                            {"sessions", image->sessions().size()},
                            {"target_error", usable.ok() ? JsonValue() : JsonValue(std::string(usable.message()))},
                            {"keys_checked", !source.keys.empty()},
                            {"findings", std::move(list)}})
               << std::endl;
  } else {
    env.io.out << "ZooKeeper has " << Grouped(image->nodes().size()) << " znodes and "
               << Grouped(image->sessions().size()) << " sessions at zxid " << zkdata::ZxidText(image->zxid()) << ".\n";
    if (!usable.ok()) env.io.out << "error: " << Printable(std::string(usable.message())) << "\n";
    for (const migration::Finding& finding : findings) env.io.out << migration::FindingText(finding) << "\n";
    if (source.keys.empty())
      env.io.out << "ZooKeeper's keys were not checked; for that, give its zoo.cfg as --from-zookeeper.\n";
    env.io.out << (!ready             ? "The migration cannot start until the errors are resolved."
                   : findings.empty() ? "The migration can start; no problems were found."
                                      : "The migration can start; read the warnings first.")
               << std::endl;
  }
  return ready ? kExitOk : kExitRefused;
}

}  // namespace synod::cli
