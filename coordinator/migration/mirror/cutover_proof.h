// Judges the evidence that the cut-over collects (Z6). Pure. Each vote belongs to the server at the same index.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkobserver/servers.h"
#include "coordinator/migration/zkobserver/votes.h"

namespace synod::mirror {

using SourceServers = std::vector<zkobserver::SourceServer>;
using Votes = std::vector<zkobserver::Vote>;

struct SourceRoles {
  SourceServers all;           // the leader first, without those that are assumed to be stopped
  SourceServers followers;     // those of `all` that vote
  SourceServers other_voters;  // all voters but the leader, with those that are assumed to be stopped
  bool operator==(const SourceRoles&) const = default;
};

// Every voter answers, and leads or follows in `epoch`; only then does its later silence mean something. The servers
// in `assumed_stopped` must not answer. Unavailable: this may hold later.
absl::StatusOr<SourceRoles> FindRoles(const SourceServers& servers, const Votes& votes, int64_t epoch,
                                      const std::vector<int64_t>& assumed_stopped);

// The next three return FailedPrecondition, with the servers.
absl::Status CheckNoneAnswers(const SourceServers& followers, const Votes& votes);
// Only a leader listens on its quorum port.
absl::Status CheckNoneLeads(const SourceServers& followers, const Votes& quorum_ports);
absl::Status CheckStopped(const SourceServers& servers, const Votes& election_ports);

// The highest zxid that a client can have seen: a new leader reports its epoch before its first transaction.
int64_t HighestZxid(int64_t last_commit, int64_t epoch);
// Aborted: the leader of `epoch` has proposed something other than `last_commit` last.
absl::Status CheckNothingOpen(int64_t proposed, int64_t last_commit, int64_t epoch);

// `ids` has each directory's myid, or -1 if it has none. FailedPrecondition: they are not of a majority of the voters.
absl::Status CheckMajority(const SourceServers& servers, const std::vector<int64_t>& ids);

}  // namespace synod::mirror
