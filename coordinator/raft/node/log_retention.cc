#include "coordinator/raft/node/log_retention.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"

namespace synod::node {
namespace {

// The next entry of each peer for which the log can still be of use.
std::map<ServerId, LogIndex> NextEntries(const LogRetention::Situation& now) {
  std::map<ServerId, LogIndex> next;
  for (const consensus::PeerProgress& peer : now.core.peers) {
    if (now.disk_low || peer.needs_snapshot || !std::ranges::binary_search(now.connected, peer.identity.server))
      continue;
    // The match is out of date until the peer has answered a new leader, or the first append after a snapshot.
    next[peer.identity.server] = peer.match + 1 >= now.core.first ? peer.match + 1 : peer.next;
  }
  for (const auto& [server, index] : now.transfers) next[server] = index + 1;
  std::erase_if(next, [&](const auto& entry) { return entry.second < now.core.first || entry.second > now.snapshot; });
  return next;
}

}  // namespace

LogIndex LogRetention::KeepFrom(const Situation& now) {
  std::map<ServerId, LogIndex> next = NextEntries(now);
  const auto slowest = [&next] { return std::ranges::min_element(next, {}, [](const auto& e) { return e.second; }); };
  const std::vector<ServerId> outrun = Outrun(now.core);
  snapshot_ = now.snapshot;
  given_up_ = {outrun.begin(), outrun.end()};
  ignored_.reset();
  if (kept_bytes_ > now.limit_bytes && !next.empty()) {
    ignored_ = *slowest();
    next.erase(slowest());
  }
  return next.empty() ? now.snapshot + 1 : slowest()->second;
}

void LogRetention::OnCompacted(LogIndex first, uint64_t log_bytes) {
  kept_bytes_ = log_bytes;
  // The log always keeps its newest entries, which are enough for a follower that is only a little behind.
  if (!ignored_.has_value() || ignored_->second >= first) return;
  given_up_.insert(ignored_->first);
  SLOG_WARN_LIMITED(
      "server {} has not caught up before the log reached its limit, so it needs a new snapshot; check its network "
      "and disk, or raise logRetainMb",
      ServerNumber(ignored_->first));
}

std::vector<ServerId> LogRetention::Outrun(const consensus::CoreStatus& core) const {
  std::vector<ServerId> outrun;
  for (const ServerId server : given_up_) {
    const auto is_it = [server](const consensus::PeerProgress& peer) { return peer.identity.server == server; };
    const auto caught_up = [&](const consensus::PeerProgress& peer) { return is_it(peer) && peer.match >= snapshot_; };
    if (std::ranges::any_of(core.peers, is_it) && std::ranges::none_of(core.peers, caught_up)) outrun.push_back(server);
  }
  return outrun;
}

}  // namespace synod::node
