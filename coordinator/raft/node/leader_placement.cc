#include "coordinator/raft/node/leader_placement.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"
#include "coordinator/raft/consensus/quorum.h"

namespace synod::node {
namespace {

constexpr size_t kSyncsKept = 9;
// A disk is slow if its syncs take this long, and so many times as long as those of a majority.
constexpr uint32_t kSlowSyncMs = 50;
constexpr uint64_t kSlowFactor = 5;
// A successor must be well clear of both, or it could be found slow and hand back.
constexpr uint32_t kDoubtfulSyncMs = kSlowSyncMs / 2;
constexpr uint64_t kDoubtfulFactor = 2;
// Quicker syncs decide nothing, so they cause no reports.
constexpr uint32_t kQuickSyncMs = kSlowSyncMs / kSlowFactor;
// In units of Options::patience.
constexpr int kChecksPerPatience = 10;
constexpr int kPatienceForPriority = 3;
constexpr int kPatienceForIdleDisk = 6;

}  // namespace

void LeaderPlacement::OnSynced(absl::Duration took, absl::Duration now) {
  if (syncs_.size() == kSyncsKept) syncs_.pop_front();
  syncs_.push_back(took);
  if (took >= absl::Milliseconds(kSlowSyncMs)) slow_sync_at_ = now;
}

uint32_t LeaderPlacement::MedianSyncMs() const {
  std::vector<absl::Duration> sorted(syncs_.begin(), syncs_.end());
  if (sorted.empty()) return 0;
  std::ranges::sort(sorted);
  const auto median =
      static_cast<uint32_t>(absl::ToInt64Milliseconds(std::min(sorted[(sorted.size() - 1) / 2], absl::Hours(1))));
  return median < kQuickSyncMs ? 0 : median;
}

// One burst of slow syncs on an idle ensemble is not enough, and says nothing about the disk a minute later.
uint32_t LeaderPlacement::SlowSyncMs(absl::Duration now) const {
  const bool stays_slow = slower_since_.has_value() && slow_sync_at_ - *slower_since_ >= options_.patience;
  return stays_slow && now - slow_sync_at_ < kPatienceForIdleDisk * options_.patience ? reported_.sync_ms : 0;
}

void LeaderPlacement::OnPeerUp(ServerId peer) {
  others_[peer].fit_since.reset();
  if (reported_ != interfaces::Fitness()) transport_->Send(peer, reported_);
}

void LeaderPlacement::Report(const interfaces::Fitness& fitness) {
  if (std::exchange(reported_, fitness) == fitness) return;
  for (const auto& [peer, hello] : peers_->connected()) transport_->Send(peer, reported_);
}

void LeaderPlacement::OnTransferRequested(Term term) {
  interfaces::Fitness fitness = reported_;
  fitness.requested_term = term + 1;
  Report(fitness);
}

uint32_t LeaderPlacement::Survey(const consensus::Configuration& configuration, absl::Duration now) {
  const uint32_t own_ms = MedianSyncMs();
  uint32_t missed = 0;
  size_t quicker = 0;
  for (const consensus::Member& member : configuration.members) {
    const ServerId server = member.identity.server;
    if (member.role != consensus::MemberRole::kVoter || server == self_) continue;
    if (!peers_->connected().contains(server)) {
      ++missed;
    } else if (own_ms >= kSlowSyncMs && own_ms >= kSlowFactor * others_[server].fitness.sync_ms) {
      ++quicker;
    }
  }
  if (quicker < consensus::Majority(configuration.VoterCount())) {
    slower_since_.reset();
  } else if (!slower_since_.has_value()) {
    slower_since_ = now;
  }
  return missed;
}

void LeaderPlacement::WatchFollowers(const consensus::CoreStatus& status, uint32_t voters_missed, absl::Duration now) {
  for (auto& [server, other] : others_) {
    const auto caught_up = [&, server = server](const consensus::PeerProgress& peer) {
      return peer.identity.server == server && peer.role == consensus::MemberRole::kVoter && peer.recently_active &&
             peer.match >= checked_commit_;
    };
    const interfaces::Fitness& fitness = other.fitness;
    const bool slower = fitness.sync_ms >= kDoubtfulSyncMs && fitness.sync_ms >= kDoubtfulFactor * reported_.sync_ms;
    if (std::ranges::none_of(status.peers, caught_up) || slower || fitness.voters_missed > voters_missed) {
      other.fit_since.reset();
    } else if (!other.fit_since.has_value()) {
      other.fit_since = now;
    }
  }
  checked_commit_ = status.commit;
}

ServerId LeaderPlacement::BestSuccessor(absl::Duration since) const {
  ServerId best;
  for (const auto& [server, other] : others_) {
    if (!other.fit_since.has_value() || *other.fit_since > since) continue;
    if (best == ServerId(0) || other.fitness.priority > others_.at(best).fitness.priority) best = server;
  }
  return best;
}

void LeaderPlacement::Tick(consensus::Core& core, bool able, absl::Duration now) {
  const bool leads = core.role() == consensus::Role::kLeader;
  for (auto& [server, other] : others_) {
    if (leads && other.fitness.requested_term == core.term()) requested_term_ = core.term();
    if (!leads) other.fit_since.reset();
  }
  if (now < next_check_) return;
  next_check_ = now + options_.patience / kChecksPerPatience;
  const uint32_t voters_missed = Survey(core.configuration(), now);
  const consensus::CoreStatus status = core.Status();
  const bool transfers = status.transfer_target != ServerId(0);
  // A server that leads on has failed to transfer.
  Report({able ? options_.priority : 0, MedianSyncMs(), voters_missed,
          leads && !transfers ? Term(0) : reported_.requested_term});
  if (!leads || transfers) return;

  WatchFollowers(status, voters_missed, now);
  const bool slow = SlowSyncMs(now) > 0;
  const ServerId target = BestSuccessor(now - (slow ? 1 : kPatienceForPriority) * options_.patience);
  if (target == ServerId(0)) return;
  const uint32_t priority = others_.at(target).fitness.priority;
  if (!slow && (priority <= options_.priority || requested_term_ == core.term())) return;
  if (core.TransferLeadership(target) != consensus::ProposeResult::kAccepted) return;
  others_.at(target).fit_since.reset();  // if the transfer fails, the next one waits again
  if (slow) {
    SLOG_WARN(
        "handing the leadership to server {}, because log syncs take {} ms here; check the disk that holds the log",
        ServerNumber(target), reported_.sync_ms);
  } else {
    SLOG_INFO("handing the leadership to server {}, whose leaderPriority {} is above this server's {}",
              ServerNumber(target), priority, options_.priority);
  }
}

}  // namespace synod::node
