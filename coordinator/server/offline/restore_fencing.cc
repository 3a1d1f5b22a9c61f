#include "coordinator/server/offline/restore_fencing.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/roster/roster.h"

namespace synod::server {
namespace {

// Their peer addresses. The roster has the newer addresses; the configuration has the voters of an unfinished change.
std::map<ServerId, std::string> OldVoters(const RestoreSource& source) {
  std::map<ServerId, std::string> voters;
  for (const consensus::Member& member : source.configuration.members) {
    if (member.role == consensus::MemberRole::kVoter) voters[member.identity.server] = member.address;
  }
  const auto lines = roster::ParseRoster(source.machine->Setting(statemachine::kMembershipSetting).value_or(""));
  if (!lines.ok()) return voters;
  for (const auto& [number, line] : *lines) {
    const ServerId server = ServerWithNumber(number);
    if (!line.observer || voters.contains(server)) voters[server] = roster::PeerAddress(line);
  }
  return voters;
}

absl::Status CheckProbe(const PeerProbe& probe, const RestoreOptions& options, const RestoreSource& source) {
  if (!probe.reachable) return absl::OkStatus();
  const auto refuse = [&](const std::string& what) {
    return absl::FailedPreconditionError(
        absl::StrCat("server ", ServerNumber(probe.server), " at ", Printable(probe.address), " ", what));
  };
  if (probe.refused)
    return refuse("is running and may have a quorum, but cannot be asked: " + probe.error + "; stop it first");
  if (!probe.has_quorum.has_value()) return refuse("runs an older release and may have a quorum; stop it first");
  if (*probe.has_quorum) {
    return refuse(options.backup.empty()
                      ? "has a quorum, so there is nothing to recover; start this server, or use --rejoin if its data "
                        "is bad; to replace their history by this server's, stop all coordinators first"
                      : "has a quorum; stop that ensemble first, or use --clone with other servers for a drill");
  }
  if (!options.backup.empty()) return absl::OkStatus();
  if (probe.ensemble == source.ensemble && probe.last && *probe.last > source.last) {
    return refuse(absl::StrCat("has a newer log (term ", probe.last->term.value(), ", index ",
                               probe.last->index.value(), "); stop it and use --recover there"));
  }
  if (probe.lineage.IdOr(probe.ensemble) == source.lineage.IdOr(source.ensemble) &&
      probe.lineage.floor > source.lineage.floor) {
    return refuse("belongs to an ensemble that has already replaced this one; use --rejoin here");
  }
  return absl::OkStatus();
}

// During an election no server reports a quorum.
absl::Status CheckRunningMajority(const RestoreSource& source, const std::vector<PeerProbe>& probes) {
  const std::map<ServerId, std::string> voters = OldVoters(source);
  std::map<EnsembleId, std::set<uint32_t>> running;
  for (const PeerProbe& probe : probes) {
    if (probe.ensemble != EnsembleId(0) && !probe.lineage.superseded() && voters.contains(probe.server))
      running[probe.ensemble].insert(ServerNumber(probe.server));
  }
  for (const auto& [ensemble, servers] : running) {
    if (servers.size() <= voters.size() / 2) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "a majority of the old voters is running (server ", absl::StrJoin(servers, ", server "),
        "), so their ensemble has a quorum as soon as they elect a leader; if they cannot, stop them first"));
  }
  return absl::OkStatus();
}

// The new ensemble serves once a majority of its voters has joined, and those have left the old one (M7).
absl::Status CheckOldMajority(const ServerConfig& config, const RestoreSource& source) {
  std::set<std::string> old_voters;
  for (const auto& [server, address] : OldVoters(source)) old_voters.insert(address);
  size_t voters = 0;
  size_t kept = 0;
  size_t new_peers = 0;  // voters besides this server that were not voters before
  bool self_kept = false;
  for (const node::Seed& seed : config.seeds) {
    if (seed.role != consensus::MemberRole::kVoter) continue;
    ++voters;
    const bool was_voter = old_voters.contains(seed.address);
    kept += was_voter ? 1 : 0;
    if (seed.server == config.id) {
      self_kept = was_voter;
    } else if (!was_voter) {
      ++new_peers;
    }
  }
  const size_t peers_needed = voters / 2;
  const size_t taken = (self_kept ? 1 : 0) + peers_needed - std::min(peers_needed, new_peers);
  if (kept == old_voters.size() && old_voters.size() - taken <= old_voters.size() / 2) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the voters of the configuration file differ from the old ones (", Printable(absl::StrJoin(old_voters, ", ")),
      "), so old servers that cannot be reached from here could go on serving beside the new ensemble; shut them "
      "down, and confirm that with --old-servers-stopped"));
}

}  // namespace

absl::StatusOr<std::vector<PeerProbe>> ProbeOldAndNewServers(const ServerConfig& config, const RestoreOptions& options,
                                                             const RestoreSource& source) {
  SYNOD_ASSIGN_OR_RETURN(std::vector<PeerProbe> probes, ProbePeers(config));
  if (options.clone) return probes;
  ServerConfig unlisted = config;
  unlisted.seeds.clear();
  unlisted.id = ServerId();  // so that this server's id is also asked at its old address
  for (const auto& [server, address] : OldVoters(source)) {
    const auto same = [&wanted = address](const node::Seed& seed) { return seed.address == wanted; };
    if (!address.empty() && std::none_of(config.seeds.begin(), config.seeds.end(), same))
      unlisted.seeds.push_back({server, consensus::MemberRole::kVoter, address});
  }
  SYNOD_ASSIGN_OR_RETURN(std::vector<PeerProbe> old_servers, ProbePeers(unlisted));
  for (PeerProbe& probe : old_servers) {
    // What refuses the probe may be the old server, unless the operator knows better.
    const bool is_old = probe.refused ? !options.old_servers_stopped
                                      : probe.lineage.IdOr(probe.ensemble) == source.lineage.IdOr(source.ensemble);
    if (is_old) probes.push_back(std::move(probe));
  }
  return probes;
}

absl::Status CheckOldEnsemble(const ServerConfig& config, const RestoreOptions& options, const RestoreSource& source,
                              const std::vector<PeerProbe>& probes) {
  for (const PeerProbe& probe : probes) SYNOD_RETURN_IF_ERROR(CheckProbe(probe, options, source));
  if (options.clone) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(CheckRunningMajority(source, probes));
  return options.old_servers_stopped ? absl::OkStatus() : CheckOldMajority(config, source);
}

}  // namespace synod::server
