#include "tests/sim/brokers/election_checker.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::sim {

using broker::BrokerId;
using broker::TopicPartition;
using broker::replication::Partition;

namespace {

// An election that was decided before a broker registered may be stored up to this much later.
constexpr absl::Duration kElectionInFlight = absl::Milliseconds(200);
// No run writes so many. A flipped base offset must not make the checker exhaust the memory.
constexpr int64_t kMostRecords = 1'000'000;

// Logs that have the same leader epoch at an offset are equal up to it.
int64_t CommonEnd(const broker::log::PartitionLog& log, const std::vector<broker::LeaderEpoch>& committed) {
  int64_t end = std::min<int64_t>(log.end_offset(), std::ssize(committed));
  while (end > log.start_offset() && log.EpochAt(end - 1) != committed[static_cast<size_t>(end - 1)]) --end;
  return end;
}

}  // namespace

ElectionChecker::ElectionChecker(const RunParts& parts, const ClusterFacts* facts) : parts_(parts), facts_(*facts) {
  parts.below->Observe([this](const std::vector<broker::cluster::ZnodeChange>&) {
    for (const auto& [partition, state] : parts_.judge->states().states()) {
      if (state.leader != broker::kNoBroker && histories_[partition].elected != state.leader_epoch)
        SeeElection(partition, state);
      histories_[partition].unused = state.unused;
    }
  });
}

void ElectionChecker::SeeElection(const TopicPartition& partition, const StateJudge::PartitionState& state) {
  History& history = histories_[partition];
  PartitionFacts facts = facts_.BeforeLastState(partition);
  facts.acknowledged_end = std::ssize(history.committed);
  const std::vector<BrokerId> ids = facts_.BrokersOf(partition);
  bool lacks_counted = false;
  for (size_t i = 0; i < ids.size(); ++i) {
    ReplicaFacts& replica = facts.replicas[i];
    const Partition* const open = parts_.broker(ids[i]).Find(partition);
    const bool damaged = open != nullptr && open->log()->damaged_from() >= 0;
    // One that has just registered need not have been considered, but its outdated log may have been.
    const bool considered = ids[i] == state.leader || facts_.RegisteredFor(ids[i]) > kElectionInFlight;
    replica.running = considered || (open != nullptr && replica.disk != ReplicaFacts::Disk::kIntact);
    if (considered && open != nullptr && !damaged) replica.end = CommonEnd(*open->log(), history.committed);
    lacks_counted |= replica.counted && open == nullptr;
  }
  const Obligation obligation = ObligationOf(facts);
  history.elected = state.leader_epoch;
  const bool forced = facts_.forced(partition) && state.unclean_epoch == state.leader_epoch;
  const auto is_empty = [](const ReplicaFacts& replica) { return replica.disk == ReplicaFacts::Disk::kEmpty; };
  history.emptied = (ids.size() == 1 || history.unused) && std::ranges::all_of(facts.replicas, is_empty);
  history.keeps_unforced = history.emptied ? 0 : obligation.keeps;
  history.keeps = forced ? obligation.keeps_if_forced : history.keeps_unforced;
  if (!forced && !history.emptied && ids.size() > 1 && lacks_counted && !facts_.HasWaited(partition))
    history.keeps = facts.acknowledged_end;
  if (state.unclean_epoch == state.leader_epoch)
    ++(*parts_.counts)[forced ? "unclean elections" : "elections without an absent replica"];
}

void ElectionChecker::Look() {
  for (const auto& [partition, state] : parts_.judge->states().states()) {
    const Partition* const leader =
        state.leader == broker::kNoBroker ? nullptr : parts_.broker(state.leader).Find(partition);
    if (leader == nullptr || leader->role() != Partition::Role::kLeader || leader->epoch() != state.leader_epoch)
      continue;
    History& history = histories_[partition];
    if (std::exchange(history.judged, state.leader_epoch) != state.leader_epoch) JudgeLeader(*leader, &history);
    if (leader->high_watermark() <= std::ssize(history.committed)) continue;
    if (leader->high_watermark() > kMostRecords)
      return parts_.loop->Fail(
          absl::StrCat(partition.ToString(), " has the high watermark ", leader->high_watermark()));
    while (std::ssize(history.committed) < leader->high_watermark())
      history.committed.push_back(leader->log()->EpochAt(std::ssize(history.committed)));
    for (const BrokerId id : leader->leadership()->state().isr) history.held[id] = leader->high_watermark();
  }
}

void ElectionChecker::JudgeLeader(const Partition& leader, History* history) {
  const int64_t end = CommonEnd(*leader.log(), history->committed);
  // A holder takes over before anything else was committed, so the records that seemed lost are back.
  const auto earlier = lost_.find(leader.name());
  if (earlier != lost_.end() && earlier->second.holders.contains(leader.leader()) &&
      earlier->second.from == std::ssize(history->committed) && leader.log()->end_offset() > end) {
    earlier->second.holders.clear();
  }
  if (end == std::ssize(history->committed)) return;
  const std::string what = absl::StrCat(leader.name().ToString(), ": broker ", leader.leader().value(), " leads with ",
                                        end, " of ", history->committed.size(), " committed records");
  if (end < history->keeps) return parts_.loop->Fail(absl::StrCat(what, ", but ", history->keeps, " must be kept"));
  if (end < parts_.truth->acknowledged_end(leader.name()) && !facts_.MayLoseAcknowledgedRecords(leader.name()))
    return parts_.loop->Fail(what + ", although no fault or command allows the loss of acknowledged ones");
  parts_.loop->Say(what);
  const bool outdated = facts_.MustBeRecognized(leader.leader()) && facts_.BrokersOf(leader.name()).size() == 1;
  Lost& lost = lost_[leader.name()] = {end, end < history->keeps_unforced, history->emptied, outdated, {}};
  ++(*parts_.counts)[lost.forced ? "losses by an unclean election" : "losses by an outdated or empty log"];
  for (auto& [id, held] : history->held) {
    if (held > end && !parts_.broker(id).tampered()) lost.holders[id] = held;
    held = std::min(held, end);
  }
  history->committed.resize(static_cast<size_t>(end));
  parts_.truth->GiveUp(leader.name(), end);
}

}  // namespace synod::sim
