#include "coordinator/raft/roster/change.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"

namespace synod::roster {
namespace {

std::vector<std::string> ListItems(const std::string& list) {
  return absl::StrSplit(list, ',', absl::SkipWhitespace());
}

absl::Status InvalidServer(uint32_t server, absl::string_view why) {
  return absl::InvalidArgumentError(Printable(absl::StrCat("server.", server, " ", why)));
}

// The line is written into configuration files, and clients parse it.
bool IsPlainHost(const std::string& host) {
  constexpr size_t kMaxHostBytes = 255;
  const bool ipv6 = host.size() > 2 && host.front() == '[' && host.back() == ']';
  const std::string name = ipv6 ? host.substr(1, host.size() - 2) : host;
  return name.size() <= kMaxHostBytes && std::all_of(name.begin(), name.end(), [ipv6](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_' || (ipv6 && (c == ':' || c == '%'));
         });
}

absl::Status CheckNewLine(uint32_t server, const ServerLine& line) {
  if (!IsPlainHost(line.host) || !IsPlainHost(line.client_host))
    return InvalidServer(server, "has an invalid host: use a name, an IPv4 address or an IPv6 address in brackets");
  if (line.election_port == 0) return InvalidServer(server, "has no election port: use host:peerPort:electionPort");
  if (line.election_port == line.peer_port) return InvalidServer(server, "needs different peer and election ports");
  if (line.more_addresses) return InvalidServer(server, "has several addresses, which is not supported");
  if (line.secure_client)
    return InvalidServer(
        server, "has a second client part; for a server with only secureClientPort, give that as the client port");
  return absl::OkStatus();
}

// Like ZooKeeper, leaves out wildcard and loopback addresses.
std::vector<std::string> ExclusiveAddresses(const ServerLine& line) {
  std::vector<std::string> addresses;
  const auto add = [&](const std::string& host, uint16_t port) {
    const std::string name = absl::AsciiStrToLower(host);
    const bool wildcard = name.empty() || name == "0.0.0.0" || name == "[::]";
    const bool loopback = name == "localhost" || name == "[::1]" || name.starts_with("127.");
    if (port != 0 && !wildcard && !loopback) addresses.push_back(absl::StrCat(name, ":", port));
  };
  add(line.host, line.peer_port);
  add(line.host, line.election_port);
  add(line.client_host, line.client_port);
  return addresses;
}

// Empty if the two servers have no address in common.
std::string SharedAddress(const ServerLine& a, const ServerLine& b) {
  // Even on loopback: one of the two could never be reached.
  if (absl::AsciiStrToLower(PeerAddress(a)) == absl::AsciiStrToLower(PeerAddress(b))) return PeerAddress(a);
  const std::vector<std::string> first = ExclusiveAddresses(a), second = ExclusiveAddresses(b);
  const auto shared = std::find_first_of(first.begin(), first.end(), second.begin(), second.end());
  return shared == first.end() ? "" : *shared;
}

// In an incremental change ZooKeeper also takes "4=...", the form in the help of zkCli.sh.
std::string WithServerPrefix(const std::string& item) {
  const std::string text(absl::StripAsciiWhitespace(item));
  return absl::ascii_isdigit(static_cast<unsigned char>(text[0])) ? "server." + text : text;
}

absl::StatusOr<Roster> Merge(const Roster& current, const Change& change) {
  if (change.members) return ParseRoster(absl::StrReplaceAll(*change.members, {{",", "\n"}}));
  Roster target = current;
  for (const std::string& item : ListItems(change.leaving)) {
    SYNOD_ASSIGN_OR_RETURN(const uint32_t server, ParseServerNumber(item));
    target.erase(server);
  }
  for (const std::string& item : ListItems(change.joining)) {
    SYNOD_ASSIGN_OR_RETURN(auto entry, ParseEntry(WithServerPrefix(item)));
    if (entry.second.client_port == 0) return InvalidServer(entry.first, "has no client port: append ;clientPort");
    target[entry.first] = std::move(entry.second);
  }
  return target;
}

// Addresses that the roster already has are not checked again: files follow looser rules.
bool KeepsAddresses(const Roster& current, uint32_t server, ServerLine line) {
  const auto listed = current.find(server);
  if (listed == current.end()) return false;
  line.observer = listed->second.observer;
  return line == listed->second;
}

absl::Status CheckTarget(const Roster& current, const Roster& target, bool standalone_enabled) {
  if (target.size() > kMaxServers) {
    return absl::InvalidArgumentError(
        absl::StrCat("the change would list ", target.size(), " servers; the limit is ", kMaxServers));
  }
  for (const auto& [server, line] : target) {
    if (KeepsAddresses(current, server, line)) continue;
    SYNOD_RETURN_IF_ERROR(CheckNewLine(server, line));
    for (const auto& [other, other_line] : target) {
      const std::string shared = other == server ? "" : SharedAddress(line, other_line);
      if (!shared.empty()) return InvalidServer(server, absl::StrCat("and server.", other, " would both use ", shared));
    }
  }
  const size_t voters = CountVoters(target);
  if (voters == 0) return absl::InvalidArgumentError("the change would leave no voter; keep at least one participant");
  if (voters == 1 && CountVoters(current) > 1 && standalone_enabled) {
    return absl::InvalidArgumentError(
        "the change would leave a single voter; to allow that, set standaloneEnabled=false on every server");
  }
  return absl::OkStatus();
}

absl::StatusOr<Roster> TargetOf(const Roster& current, const Change& change, bool standalone_enabled) {
  SYNOD_ASSIGN_OR_RETURN(const Roster target, Merge(current, change));
  SYNOD_RETURN_IF_ERROR(CheckTarget(current, target, standalone_enabled));
  return ParseRoster(FormatRoster(target));
}

Plan Refusal(Error error, std::string message) { return {error, std::move(message), {}}; }

}  // namespace

Plan PlanChange(const Roster& current, const Change& change, const Conditions& conditions) {
  if (!conditions.enabled) {
    return Refusal(Error::kReconfigDisabled,
                   "membership changes are disabled; set reconfigEnabled=true on every server and restart them one at "
                   "a time");
  }
  if (current.empty()) {
    return Refusal(Error::kUnimplemented,
                   "a standalone server has no peer address; add its own line to its configuration file, such as "
                   "server.1=HOST:2888:3888;2181, and restart it");
  }
  if (conditions.in_progress)
    return Refusal(Error::kReconfigInProgress, "another membership change is in progress; try again when it has ended");
  if (change.from_version != -1 && change.from_version != conditions.version) {
    return Refusal(Error::kBadVersion, absl::StrCat("the membership has version ", absl::Hex(conditions.version),
                                                    ", not ", absl::Hex(change.from_version), "; read it again"));
  }
  absl::StatusOr<Roster> target = TargetOf(current, change, conditions.standalone_enabled);
  if (!target.ok()) return Refusal(Error::kBadArguments, std::string(target.status().message()));
  if (!conditions.authorized) {
    return Refusal(Error::kNoAuth,
                   "changing the membership requires an administrator; authenticate with the server's "
                   "dataDir/synod-admin.token or as one of adminUsers");
  }
  return {Error::kOk, "", *std::move(target)};
}

}  // namespace synod::roster
