#include "broker/replication/loss_detector.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/links/link_image.h"
#include "broker/cluster/losses.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/loss_reports.h"

namespace synod::broker::replication {
namespace {

std::string JudgedReplicaId(const std::string& wal, const Partition& partition) {
  return cluster::LossId("wal",
                         absl::StrCat(wal, "/", partition.topic_id().ToString(), "/", partition.name().partition));
}

}  // namespace

std::set<std::string> LossDetector::UnjudgedWals(LogDirectory* directory) const {
  std::set<std::string> ids;
  for (const std::string& name : directory->contents()->corrupt_wals) {
    std::string id = cluster::LossId("wal", name);
    if (!parts_.reporter->Remembers(id)) ids.insert(std::move(id));
  }
  return ids;
}

void LossDetector::NoteJudged(const Partition& partition) {
  // Of all directories, because it may move.
  for (const auto& directory : *parts_.directories) {
    for (const std::string& wal : UnjudgedWals(directory.get())) {
      const std::string id = JudgedReplicaId(wal, partition);
      if (!parts_.reporter->Remembers(id)) parts_.reporter->Remember(id);
    }
  }
}

LeaderEpoch LossDetector::JournaledEpoch(const TopicId& id, int32_t partition) const {
  return parts_.directories->journal().Latest({id, partition}).epoch;
}

void LossDetector::OnOpened(const Partition& partition, int64_t high_watermark) {
  const TopicId& id = partition.topic_id();
  if (const auto reported = started_again_.extract(partition.name()); reported && reported.mapped() == id) return;
  const log::PartitionLog& log = *partition.log();
  const LeaderEpoch epoch = std::max(log.last_epoch(), JournaledEpoch(id, partition.name().partition));
  const auto judged = [&](const std::string& wal) {
    return parts_.reporter->Remembers(JudgedReplicaId(wal, partition));
  };
  // Without an epoch, the replica is new.
  const bool corrupt_wal = epoch != kNoEpoch && !std::ranges::all_of(UnjudgedWals(partition.directory()), judged);
  // The stored high watermark may be from before `synod link rewind` shortened the log, and set those records aside.
  const bool may_be_rewound = log.rewind_state().rewound_in > 0 || parts_.image->links().topics().contains(id);
  if (may_be_rewound && log.end_offset() < high_watermark &&
      partition.directory()->quarantine()->HasTruncated(partition.name(), high_watermark))
    high_watermark = 0;
  if (log.end_offset() < high_watermark || log.damaged_from() >= 0 || corrupt_wal)
    suspects_.insert_or_assign(partition.name(), Suspect{id, {epoch, high_watermark}, corrupt_wal, log.end_offset()});
}

void LossDetector::OnState(const Partition& partition, const cluster::PartitionState& state) {
  const auto found = suspects_.find(partition.name());
  if (found == suspects_.end()) return NoteJudged(partition);
  // Nothing is committed beyond the stored position while a replica is eligible (B31).
  if (!state.eligible.empty() && state.alone_at.offset > 0 && partition.log()->end_offset() >= state.alone_at.offset &&
      partition.log()->last_epoch() >= state.alone_at.epoch)
    found->second.corrupt_wal = false;
  if (partition.role() == Partition::Role::kNone) return;
  // A restarted member stays in the set under its old registration while it catches up.
  const auto member = state.registrations.find(parts_.options->id);
  if (member == state.registrations.end() || member->second != parts_.progress->registration()) return;
  if (partition.role() == Partition::Role::kLeader && partition.log()->end_in_doubt() && state.isr.size() == 1 &&
      state.eligible.empty()) {
    return GiveUpDoubtfulEnd(partition);
  }
  // It resigns if a follower may have more. If none takes over, CheckDamage reports it.
  if (partition.damage().from() >= 0 || partition.log()->end_in_doubt()) return;
  const Suspect suspect = suspects_.extract(found).mapped();
  if (suspect.id != partition.topic_id()) return;
  // Otherwise the most recent of several logs was elected (B26).
  const bool uncompared = state.isr.size() == 1 || state.unclean_epoch == state.leader_epoch;
  if (partition.log()->end_offset() < suspect.known.offset) {
    ReportShortLog(partition, suspect.known);
  } else if (suspect.corrupt_wal && partition.role() == Partition::Role::kLeader && uncompared) {
    ReportCorruptWal(partition);
  }
  NoteJudged(partition);
}

void LossDetector::OnAllReplicasLost(const TopicPartition& name, const cluster::PartitionState& state) {
  const TopicId& id = parts_.image->topic(name.topic)->id;
  if (started_again_.contains(name) && started_again_.at(name) == id) return;
  int64_t committed = state.alone_at.offset;
  bool exact = false;  // its last high watermark is stored
  for (const auto& directory : *parts_.directories) {
    const HighWatermarks& marks = directory->contents()->high_watermarks;
    const auto mark = marks.find({id, name.partition});
    if (mark == marks.end()) continue;
    committed = std::max(committed, mark->second);
    exact = directory->contents()->clean;
  }
  if (const auto suspect = suspects_.extract(name); suspect && suspect.mapped().id == id)
    committed = std::max(committed, suspect.mapped().known.offset);
  // Several directories that are missing without a trace of a record were never synced. But a single member may have
  // committed records since its high watermark was stored, and a log directory that was given up took that along.
  // Nothing is committed before the epoch is in the journal (K10).
  const bool untraced = state.isr == std::vector{parts_.options->id} || parts_.options->log_dir_removed;
  if (committed == 0 && (exact || !untraced || JournaledEpoch(id, name.partition) == kNoEpoch)) return;
  if (parts_.hosted->Find(name) == nullptr) started_again_[name] = id;
  ReportReplicasLost(name, id, state.leader_epoch, committed > 0 ? committed : -1, parts_.reporter);
}

void LossDetector::Check() {
  CheckDamage();
  const auto gone = [this](const TopicPartition& name, const TopicId& id) {
    const cluster::PartitionInfo* const info = parts_.image->partition(name);
    return info == nullptr || parts_.image->topic(name.topic)->id != id || !ListsBroker(*info, parts_.options->id);
  };
  std::erase_if(suspects_, [&](const auto& entry) { return gone(entry.first, entry.second.id); });
  std::erase_if(started_again_, [&](const auto& entry) { return gone(entry.first, entry.second); });
  if (std::ranges::any_of(suspects_, [](const auto& entry) { return entry.second.corrupt_wal; })) return;
  for (const auto& directory : *parts_.directories) {
    const std::set<std::string> wals = UnjudgedWals(directory.get());
    const auto judged = [&](const auto& replica) {
      const TopicPartition& name = replica.first;
      const cluster::TopicInfo* const topic = parts_.image->topic(name.topic);
      return topic == nullptr || gone(name, topic->id) || parts_.hosted->Find(name) != nullptr;
    };
    if (wals.empty() || !std::ranges::all_of(directory->contents()->replicas, judged)) continue;
    for (const std::string& id : wals) parts_.reporter->Remember(id);
  }
}

bool LossDetector::AllReplicasRun(const TopicPartition& name) const {
  const cluster::PartitionInfo* const info = parts_.image->partition(name);
  return info != nullptr && info->offline.empty() &&
         std::ranges::all_of(info->replicas, [this](BrokerId id) { return parts_.image->broker(id) != nullptr; });
}

void LossDetector::GiveUpDoubtfulEnd(const Partition& partition) {
  const auto found = suspects_.extract(partition.name());
  const Suspect suspect = found ? found.mapped() : Suspect{.end_offset = partition.log()->end_offset()};
  partition.log()->SetEndInDoubt(false);
  // A corrupt file reads as this value, and would cause the same doubt at every start.
  if (const log::RewindState state = partition.log()->rewind_state();
      state.compacted_offset == log::RewindState::kUnknownOffset)
    partition.log()->SetRewindState(state).IgnoreError();
  // A link copies its records again. After a graceful stop the checkpoint had the true end.
  const bool may_lack = !partition.linked() && !partition.directory()->contents()->clean;
  if (may_lack || suspect.known.offset > suspect.end_offset)
    ReportDoubtfulEnd(partition, suspect.end_offset, suspect.known);
  NoteJudged(partition);
}

// A follower that has the records takes over within replica.lag.time.max.ms (B27). While one that may have them is
// down, nothing is known, and the partition is under-replicated.
void LossDetector::CheckDamage() {
  const absl::Duration now = parts_.clock->Monotonic();
  std::map<TopicPartition, absl::Duration> damaged;
  parts_.hosted->ForEach([&](const Partition* partition) {
    const TopicPartition& name = partition->name();
    const log::PartitionLog& log = *partition->log();
    if (partition->role() != Partition::Role::kLeader || log.damaged_from() < 0 || !AllReplicasRun(name)) return;
    const ReplicaRepair& repair = partition->damage().repair();
    for (const Gap& gap : repair.Gaps()) {
      if (repair.IsLost(gap)) ReportCorruptRecords(*partition, gap.range.from, gap.range.to);
    }
    const absl::Duration since = damaged[name] = damaged_since_.try_emplace(name, now).first->second;
    const bool sole = parts_.image->partition(name)->replicas.size() == 1;
    if (!sole && now - since < parts_.options->replica_lag_time_max) return;
    if (log.end_in_doubt()) GiveUpDoubtfulEnd(*partition);
    if (repair.IsInForce()) return;
    // A follower that has not reached this leader may have the records, and so may one that is about to take over.
    if (!partition->leadership()->AllHaveFetched() || partition->leadership()->CanResign()) return;
    for (const log::OffsetRange& range : log.damage()) ReportCorruptRecords(*partition, range.from, range.to);
    suspects_.erase(name);
  });
  damaged_since_ = std::move(damaged);
}

}  // namespace synod::broker::replication
