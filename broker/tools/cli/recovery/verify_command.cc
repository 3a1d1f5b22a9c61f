// topic verify, broker verify (B46).
#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/tools/cli/broker_access.h"
#include "broker/tools/cli/commands.h"
#include "broker/tools/client/call.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/waiting.h"

namespace synod::cli {
namespace {

using Verified = broker::protocol::VerifyReplicasResponse;

constexpr absl::Duration kVerifyPoll = absl::Milliseconds(200);
// Replicas that repair each other need a few rounds.
constexpr absl::Duration kGapPatience = absl::Seconds(5);
constexpr char kVerifyFooter[] =
    "Brokers read the records from their disks, at synod.scrub.max.bytes.per.second for each log directory, and "
    "repair\n"
    "what is corrupt. They go on if the command is interrupted. It fails if damage remains or a replica is offline.\n";

absl::StatusOr<Verified> AskVerification(BrokerConnections& brokers, int32_t id,
                                         const std::optional<std::string>& topic, bool start) {
  if (!brokers.metadata().brokers.contains(id)) return absl::UnavailableError("it is not online; see `synod health`");
  auto response = brokers.Ask(id, [&](auto& to) {
    return kafka::Call(to, broker::protocol::VerifyReplicasRequest{topic, start});
  });
  if (!response.ok() && start)
    return absl::Status(response.status().code(),
                        absl::StrCat(response.status().message(), "; the broker must run Synod 0.6 or later"));
  if (response.ok() && response->error_code != 0)
    return kafka::Refusal("this needs the right Alter on the cluster", response->error_code);
  return response;
}

bool HasRanges(const Verified& verified, bool gaps) {
  return std::ranges::any_of(verified.damaged, [gaps](const auto& replica) {
    return std::ranges::any_of(replica.ranges, [gaps](const auto& range) { return range.gap == gaps; });
  });
}

// Asks the brokers until each has read everything, and has repaired what it can.
std::map<int32_t, absl::StatusOr<Verified>> AwaitVerification(Environment& env, BrokerConnections& brokers,
                                                              const std::set<int32_t>& ids,
                                                              const std::optional<std::string>& topic) {
  std::map<int32_t, absl::StatusOr<Verified>> results;
  for (const int32_t id : ids) results[id] = AskVerification(brokers, id, topic, /*start=*/true);
  Progress progress(env.ProgressStream(), "verify, in MB", 0);
  absl::Duration worked_at = client::MonotonicNow();
  const auto look = [&](const Interrupts&) -> std::string {
    double bytes = 0, remaining = 0;
    bool works = false, has_gaps = false;
    for (auto& [id, result] : results) {
      if (!result.ok()) continue;
      const int64_t registration = result->registration;
      result = AskVerification(brokers, id, topic, /*start=*/false);
      if (result.ok() && result->registration != registration)
        result = absl::UnavailableError("it has restarted or lost its session; run the command again");
      if (!result.ok()) continue;
      bytes += static_cast<double>(result->bytes);
      remaining += static_cast<double>(result->remaining_bytes);
      works |= result->remaining_replicas > 0 || HasRanges(*result, /*gaps=*/false);
      has_gaps |= HasRanges(*result, /*gaps=*/true);
    }
    const auto megabytes = [](double count) { return static_cast<uint64_t>(std::clamp(count / 1e6, 0.0, 1e15)); };
    progress.Retitle(remaining > 0 ? "verify, in MB" : "repair", megabytes(bytes));
    progress.Set(megabytes(bytes - remaining));
    if (works) worked_at = client::MonotonicNow();
    if (!works && (!has_gaps || client::MonotonicNow() - worked_at >= kGapPatience)) return "";
    return remaining > 0 ? Grouped(megabytes(remaining)) + " MB are still to be read" : "the replicas repair damage";
  };
  // It fails only if the command is interrupted.
  (void)WaitUntilClear(env, {.limit = absl::InfiniteDuration(), .longest_pause = kVerifyPoll, .bar = &progress}, look);
  return results;
}

// Returns whether all is intact now.
bool PrintVerified(Environment& env, int32_t id, const Verified& verified) {
  JsonValue damaged = JsonValue::array();
  std::string text = absl::StrCat("Broker ", id, ": verified ", verified.replicas,
                                  verified.replicas == 1 ? " replica, " : " replicas, ",
                                  HumanBytes(static_cast<uint64_t>(std::max<int64_t>(verified.bytes, 0))),
                                  verified.damaged.empty() ? "; no damage\n" : "\n");
  for (const auto& replica : verified.damaged) {
    const std::string name = env.Shown(ToString({replica.topic, replica.partition}));
    JsonValue ranges = JsonValue::array();
    if (replica.ranges.empty())
      absl::StrAppend(&text, "  ", name, ": found damage, and now matches the other replicas\n");
    for (const auto& range : replica.ranges) {
      ranges.push_back({{"from_offset", range.from_offset}, {"end_offset", range.to_offset}});
      absl::StrAppend(&text, "  ", name, ": offsets ", range.from_offset, " to ", range.to_offset - 1,
                      " are damaged or unreadable, and no replica has supplied them\n");
    }
    if (replica.more_ranges)
      absl::StrAppend(&text, "  ", name, ": more ranges are damaged; `synod topic accept-gaps` lists all gaps\n");
    damaged.push_back({{"topic", replica.topic},
                       {"partition", replica.partition},
                       {"unrepaired", ranges},
                       {"more_unrepaired", replica.more_ranges}});
  }
  if (verified.offline_replicas > 0)
    absl::StrAppend(&text, "  Offline replicas that were not verified: ", verified.offline_replicas, "\n");
  if (verified.added_replicas > 0)
    absl::StrAppend(&text, "  Replicas that were added meanwhile, and not verified: ", verified.added_replicas, "\n");
  const JsonValue json = {{"broker", id},
                          {"replicas", verified.replicas},
                          {"bytes", verified.bytes},
                          {"offline_replicas", verified.offline_replicas},
                          {"added_replicas", verified.added_replicas},
                          {"damaged", damaged}};
  env.io.out << (env.settings.json ? JsonText(json) + "\n" : text) << std::flush;
  return verified.offline_replicas == 0 && !HasRanges(verified, /*gaps=*/true);
}

// Names the brokers that have received replicas during the run, and were not asked. Returns the exit code.
int ReportMovedReplicas(Environment& env, const std::string& topic, const kafka::Topic& before, const kafka::Topic& now,
                        const std::set<int32_t>& asked) {
  std::set<int32_t> unasked;
  size_t moved = 0;
  for (const auto& [index, partition] : now.partitions) {
    std::ranges::copy_if(partition.replicas, std::inserter(unasked, unasked.end()),
                         [&](int32_t id) { return !asked.contains(id); });
    if (!before.partitions.contains(index)) continue;
    const auto& earlier = before.partitions.at(index).replicas;
    moved += std::ranges::find_first_of(partition.replicas, earlier) == partition.replicas.end() ? 1 : 0;
  }
  for (const int32_t id : unasked)
    env.Notice(absl::StrCat("the replicas of broker ", id, " were added meanwhile, and not verified"));
  if (moved == 0) return kExitOk;
  return env.Refuse(absl::StrCat("all replicas of ", Counted(moved, "partition"), " of topic ", topic,
                                 " have moved meanwhile; run the command again"));
}

int Verify(Environment& env, const std::optional<std::string>& topic, int32_t broker_id) {
  const BrokerAccess access = ConnectToBrokers(env);
  if (access.brokers == nullptr) return access.code;
  std::set<int32_t> ids;
  absl::StatusOr<kafka::Topic> found;
  if (topic.has_value()) {
    found = access.brokers->Topic(*topic);
    if (!found.ok()) return FailBrokers(env, found.status(), *topic);
    for (const auto& [index, partition] : found->partitions)
      ids.insert(partition.replicas.begin(), partition.replicas.end());
  } else {
    ids.insert(broker_id);
  }
  const Interrupts interrupts;
  const auto results = AwaitVerification(env, *access.brokers, ids, topic);
  if (interrupts.interrupted()) return env.Interrupted();
  int code = kExitOk;
  // Brokers report no damage in a topic that was deleted meanwhile.
  if (topic.has_value()) {
    const absl::StatusOr<kafka::Topic> now = access.brokers->Topic(*topic);
    if (absl::IsNotFound(now.status())) return FailBrokers(env, now.status(), *topic);
    if (now.ok() && now->id != found->id)
      return env.Refuse("topic " + *topic + " was deleted and created again meanwhile; run the command again");
    if (now.ok()) code = ReportMovedReplicas(env, *topic, *found, *now, ids);
  }
  bool intact = true;
  for (const auto& [id, result] : results) {
    if (result.ok()) intact &= PrintVerified(env, id, *result);
    if (!result.ok())
      code = std::max(code, env.Fail({result.status().code(),
                                      absl::StrCat("broker ", id, " was not verified: ", result.status().message())}));
  }
  return intact ? code : std::max(code, env.Refuse("some records cannot be read; `synod health` says what to do"));
}

}  // namespace

void AddVerifyTopicVerb(CLI::App& topic, Environment& env, Run& run) {
  const auto name = std::make_shared<std::string>();
  CLI::App* const verb = topic.add_subcommand("verify", "Verify and repair every replica of a topic now");
  verb->add_option("TOPIC", *name, "Name of the topic")->required();
  verb->footer(absl::StrCat(kVerifyFooter, "Example:\n  synod topic verify orders"));
  verb->callback([name, &env, &run] { run = [name, &env] { return Verify(env, *name, -1); }; });
}

void AddVerifyBrokerVerb(CLI::App& broker, Environment& env, Run& run) {
  const auto id = std::make_shared<int32_t>();
  CLI::App* const verb = broker.add_subcommand("verify", "Verify and repair every replica of a broker now");
  verb->add_option("ID", *id, "Id of the broker")->required()->check(CLI::Range(0, INT32_MAX));
  verb->footer(absl::StrCat(kVerifyFooter, "Example:\n  synod broker verify 2"));
  verb->callback([id, &env, &run] { run = [id, &env] { return Verify(env, std::nullopt, *id); }; });
}

}  // namespace synod::cli
