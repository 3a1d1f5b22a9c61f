#include "coordinator/cli/ensemble/membership_edit.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {
namespace {

absl::Status NotListed(uint32_t id, const roster::Roster& roster) {
  const std::string ids =
      absl::StrJoin(roster, ", ", [](std::string* out, const auto& entry) { absl::StrAppend(out, entry.first); });
  return absl::FailedPreconditionError(absl::StrCat("coordinator ", id, " is not a member; the members are ", ids));
}

roster::ServerLine CompletedFrom(const roster::ServerLine& listed, roster::ServerLine given) {
  given.observer = listed.observer;
  if (given.election_port == 0 && given.peer_port != listed.election_port) given.election_port = listed.election_port;
  if (given.client_port == 0) {
    given.client_host = listed.client_host == listed.host ? given.host : listed.client_host;
    given.client_port = listed.client_port;
  } else if (given.client_host.empty()) {
    given.client_host = "0.0.0.0";
  }
  return given;
}

}  // namespace

absl::StatusOr<std::vector<ServerArgument>> ParseServerArguments(const std::vector<std::string>& words) {
  std::vector<ServerArgument> servers;
  for (size_t i = 0; i < words.size(); ++i) {
    std::string text = absl::StrCat("server.", absl::StripPrefix(words[i], "server."));
    if (!absl::StrContains(text, '=')) {
      if (i + 1 == words.size()) {
        return absl::InvalidArgumentError(absl::StrCat(
            "\"", words[i], "\" must be a server ID followed by an address, such as 4 'host4:2888:3888;2181'"));
      }
      absl::StrAppend(&text, "=", words[++i]);
    }
    SYNOD_ASSIGN_OR_RETURN(const auto entry, roster::ParseEntry(text));
    if (entry.second.more_addresses || entry.second.secure_client || absl::StrContains(text, ',')) {
      return absl::InvalidArgumentError(
          absl::StrCat("\"", text,
                       "\": several addresses and secure client ports are not supported; for a coordinator with only "
                       "secureClientPort, give that as the client port"));
    }
    if (std::any_of(servers.begin(), servers.end(), [&](const ServerArgument& s) { return s.id == entry.first; }))
      return absl::InvalidArgumentError(absl::StrCat("coordinator ", entry.first, " is named twice"));
    const bool has_role = entry.second.observer || absl::StrContains(absl::AsciiStrToLower(text), ":participant");
    servers.push_back({entry.first, entry.second, has_role});
  }
  return servers;
}

absl::Status AddServer(const ServerArgument& server, roster::Roster* roster) {
  const auto [place, added] = roster->emplace(server.id, server.line);
  const roster::ServerLine& listed = place->second;
  if (added) return absl::OkStatus();
  if (CompletedFrom(listed, server.line) != listed) {
    return absl::FailedPreconditionError(absl::StrCat("coordinator ", server.id, " is already a member, as ",
                                                      roster::MembershipLine(server.id, listed),
                                                      "; choose another ID, or use `synod ensemble set-address`"));
  }
  // The opposite is accepted: a script that adds an observer and then promotes it must be able to run again.
  if (listed.observer && server.has_role && !server.line.observer) {
    return absl::FailedPreconditionError(absl::StrCat(
        "coordinator ", server.id, " is already an observer; use `synod ensemble promote ", server.id, "`"));
  }
  return absl::OkStatus();
}

absl::Status SetServerRole(uint32_t id, bool observer, roster::Roster* roster) {
  if (!roster->contains(id)) return NotListed(id, *roster);
  roster->at(id).observer = observer;
  return absl::OkStatus();
}

absl::Status SetServerAddress(const ServerArgument& server, roster::Roster* roster) {
  if (!roster->contains(server.id)) return NotListed(server.id, *roster);
  roster::ServerLine& listed = roster->at(server.id);
  if (server.has_role && server.line.observer != listed.observer) {
    return absl::FailedPreconditionError(absl::StrCat("set-address does not change the role of coordinator ", server.id,
                                                      "; use `synod ensemble promote` or `demote`"));
  }
  listed = CompletedFrom(listed, server.line);
  return absl::OkStatus();
}

absl::Status ReplaceServer(uint32_t old_id, const ServerArgument& server, roster::Roster* roster) {
  if (old_id == server.id) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the new coordinator needs its own ID. To give coordinator ", old_id,
        " a new disk, start it with an empty data directory; to move it, use `synod ensemble set-address`"));
  }
  const auto old = roster->extract(old_id);
  if (old.empty() && !roster->contains(server.id)) return NotListed(old_id, *roster);
  SYNOD_RETURN_IF_ERROR(AddServer(server, roster));
  if (!old.empty() && !server.has_role) roster->at(server.id).observer = old.mapped().observer;
  return absl::OkStatus();
}

}  // namespace synod::cli
