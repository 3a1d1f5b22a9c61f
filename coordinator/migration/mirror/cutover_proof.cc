#include "coordinator/migration/mirror/cutover_proof.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/migration/zkdata/txn.h"

namespace synod::mirror {
namespace {

using VoteState = zkobserver::Vote::State;

// `problem`, followed by the servers whose state is at least `from`.
absl::Status RefuseFrom(VoteState from, const SourceServers& servers, const Votes& votes, const char* problem) {
  std::vector<std::string> names;
  for (size_t i = 0; i < servers.size(); ++i) {
    if (votes[i].state >= from && votes[i].state != VoteState::kClosed) names.push_back(ServerName(servers[i]));
  }
  if (names.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(problem, ": ", absl::StrJoin(names, ", ")));
}

}  // namespace

absl::StatusOr<SourceRoles> FindRoles(const SourceServers& servers, const Votes& votes, int64_t epoch,
                                      const std::vector<int64_t>& assumed_stopped) {
  for (const int64_t id : assumed_stopped) {
    if (std::none_of(servers.begin(), servers.end(), [id](const auto& server) { return server.id == id; }))
      return absl::InvalidArgumentError(absl::StrCat("--assume-stopped ", id, ": ZooKeeper has no such server"));
  }
  SourceRoles roles;
  size_t leaders = 0;
  for (size_t i = 0; i < servers.size(); ++i) {
    const zkobserver::SourceServer& server = servers[i];
    const zkobserver::Vote& vote = votes[i];
    const std::string name = ServerName(server);
    const bool leads = server.voter && vote.state == VoteState::kLeading;
    if (server.voter && !leads) roles.other_voters.push_back(server);
    if (std::count(assumed_stopped.begin(), assumed_stopped.end(), server.id) > 0) {
      if (vote.answered() || vote.state == VoteState::kSilent)
        return absl::FailedPreconditionError(absl::StrCat(name, " is running, although --assume-stopped names it"));
      continue;
    }
    if (server.voter && !vote.answered()) {
      return absl::UnavailableError(absl::StrCat(
          name, " does not answer on its election port ", server.election_port,
          "; let this host reach it, or, if it is stopped and stays so, add --assume-stopped ", server.id));
    }
    if (server.voter && (vote.state == VoteState::kLooking || vote.epoch != epoch))
      return absl::UnavailableError(absl::StrCat(name, " is not in the leader's epoch ", epoch));
    leaders += leads ? 1 : 0;
    roles.all.insert(leads ? roles.all.begin() : roles.all.end(), server);
    if (server.voter && !leads) roles.followers.push_back(server);
  }
  if (leaders != 1) return absl::UnavailableError(absl::StrCat(leaders, " of the servers lead epoch ", epoch));
  if (roles.followers.empty()) {
    return absl::FailedPreconditionError(
        "the leader is the only voter, so nothing can keep it from committing; stop it and use --from-files");
  }
  return roles;
}

absl::Status CheckNoneAnswers(const SourceServers& followers, const Votes& votes) {
  return RefuseFrom(VoteState::kLooking, followers, votes, "not frozen, so ZooKeeper could still commit");
}

absl::Status CheckNoneLeads(const SourceServers& followers, const Votes& quorum_ports) {
  return RefuseFrom(VoteState::kSilent, followers, quorum_ports, "has become a leader meanwhile");
}

absl::Status CheckStopped(const SourceServers& servers, const Votes& election_ports) {
  return RefuseFrom(VoteState::kSilent, servers, election_ports, "still running or only frozen");
}

int64_t HighestZxid(int64_t last_commit, int64_t epoch) { return std::max(last_commit, zkobserver::EpochStart(epoch)); }

absl::Status CheckNothingOpen(int64_t proposed, int64_t last_commit, int64_t epoch) {
  if (proposed == HighestZxid(last_commit, epoch)) return absl::OkStatus();
  return absl::AbortedError(absl::StrCat("the leader has proposed zxid ", zkdata::ZxidText(proposed),
                                         ", but its last commit is ", zkdata::ZxidText(last_commit),
                                         ": a client still writes, or a session or znode has expired"));
}

absl::Status CheckMajority(const SourceServers& servers, const std::vector<int64_t>& ids) {
  for (const int64_t id : ids) {
    if (id < 0) continue;
    if (std::count(ids.begin(), ids.end(), id) > 1)
      return absl::FailedPreconditionError(absl::StrCat("two of the directories are those of server ", id));
    const auto is_it = [id](const auto& server) { return server.voter && (server.id == id || server.id < 0); };
    if (std::none_of(servers.begin(), servers.end(), is_it))
      return absl::FailedPreconditionError(absl::StrCat("a directory is that of server ", id, ", which is no voter"));
  }
  const auto voters = std::count_if(servers.begin(), servers.end(), [](const auto& server) { return server.voter; });
  if (std::ssize(ids) > voters / 2) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the last commits can be missing from ", ids.size(), " of ", voters,
                                                    " voters; give the directories of at least ", voters / 2 + 1));
}

}  // namespace synod::mirror
