#include "broker/controller/recovery_rule.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include "broker/cluster/log_comparison.h"
#include "broker/cluster/mixed_cluster.h"
#include "broker/cluster/wait_reasons.h"

namespace synod::broker::controller {
namespace {

template <typename Predicate>
void KeepIfAny(std::vector<BrokerId>* brokers, Predicate keep) {
  if (std::ranges::any_of(*brokers, keep)) std::erase_if(*brokers, [&keep](BrokerId id) { return !keep(id); });
}

// One decision.
class RecoveryRule {
 public:
  RecoveryRule(const cluster::PartitionInfo& restored, const ReplicaReports& reports, const Brokers& brokers,
               const std::vector<BrokerId>& without)
      : restored_(restored), reports_(reports), brokers_(brokers), without_(without) {
    for (const auto& [id, report] : reports_) {
      if (report == nullptr) continue;
      const cluster::JournalEntry& entry = report->entry;
      if (entry.epoch > newest_.epoch || (entry.epoch == newest_.epoch && entry.leader == id)) newest_ = entry;
      logged_epoch_ = std::max(logged_epoch_, report->last_epoch);
      has_records_ = has_records_ || report->end_offset > 0;
    }
    if (restored_.state.has_value()) restored_epoch_ = restored_.state->leader_epoch;
  }

  RecoveryDecision Decide(LeaderEpoch floor) {
    RequireReports();
    if (!decision_.waits_for.empty()) return decision_;
    RequireLogs();
    if (!decision_.waits_for.empty()) return decision_;
    cluster::PartitionInfo next = restored_;
    if (newest_.epoch != kNoEpoch && newest_.epoch >= restored_epoch_)
      next = {newest_.replicas, newest_.adding, newest_.removing, std::nullopt};
    const BrokerId leader = ChooseLeader(next.replicas);
    if (leader == kNoBroker) {
      for (const BrokerId id : next.replicas) decision_.waits_for[id] = cluster::wait_reason::kOfflineAndLast;
      return decision_;
    }
    next.state = StateUnder(leader, next.replicas, floor);
    decision_.partition = std::move(next);
    return decision_;
  }

 private:
  // False if the last leader is in no journal: it ran an older release, or crashed before it committed anything.
  bool JournalIsCurrent() const { return newest_.epoch != kNoEpoch && newest_.epoch >= logged_epoch_; }
  bool RestoredStateCounts() const { return !JournalIsCurrent() || restored_epoch_ >= newest_.epoch; }

  const cluster::ReplicaReport& ReportOf(BrokerId id) const {
    const auto report = reports_.find(id);
    return report == reports_.end() || report->second == nullptr ? nothing_ : *report->second;
  }
  bool HasSoundRecords(BrokerId id) const { return ReportOf(id).end_offset > 0 && !ReportOf(id).damaged; }
  std::pair<LeaderEpoch, int64_t> EndOf(BrokerId id) const {
    return {ReportOf(id).last_epoch, std::max<int64_t>(ReportOf(id).end_offset, 0)};
  }

  void WaitFor(BrokerId id, std::string_view reason) {
    if (!Contains(without_, id)) {
      decision_.waits_for.emplace(id, reason);
    } else if (!Contains(decision_.left_out, id)) {
      decision_.left_out.push_back(id);
    }
  }

  void RequireReports() {
    std::set<BrokerId> needed;
    for (const auto& [id, broker] : brokers_) needed.insert(id);
    for (const auto& [id, report] : reports_) {
      if (report != nullptr && report->entry.epoch == newest_.epoch)
        needed.insert(report->entry.witnesses.begin(), report->entry.witnesses.end());
    }
    if (RestoredStateCounts()) {
      needed.insert(restored_.replicas.begin(), restored_.replicas.end());
      if (restored_.state.has_value()) needed.insert(restored_.state->isr.begin(), restored_.state->isr.end());
    }
    for (const BrokerId id : needed) {
      if (!reports_.contains(id))
        WaitFor(id, brokers_.contains(id) ? cluster::wait_reason::kNotReported : cluster::wait_reason::kOffline);
    }
  }

  // A broker that lost its journal may have led a later epoch, of which nobody else knows.
  bool WasWiped(BrokerId id) const {
    // It may have created an empty log since.
    if (ReportOf(id).entry.epoch != kNoEpoch || ReportOf(id).end_offset > 0) return false;
    if (reports_.at(id) == nullptr && has_records_ && Contains(newest_.in_sync, id)) return true;
    if (!RestoredStateCounts() || !restored_.state.has_value() || restored_.state->unused) return false;
    const auto member = restored_.state->registrations.find(id);
    return member != restored_.state->registrations.end() &&
           member->second.log_dir_id != brokers_.at(id).registration.log_dir_id;
  }

  // It is the sole member of a state that is as recent as any journal, and no log reaches where it was left alone
  // (B26).
  bool AllEndBeforeThePositionOf(BrokerId id) const {
    if (!restored_.state.has_value() || restored_.state->isr != std::vector{id}) return false;
    const int64_t position = restored_.state->alone_at.offset;
    return position > 0 && restored_epoch_ >= std::max(newest_.epoch, logged_epoch_) &&
           std::ranges::all_of(reports_, [&](const auto& log) { return ReportOf(log.first).end_offset < position; });
  }

  void RequireLogs() {
    const bool sound_copy = std::any_of(reports_.begin(), reports_.end(),
                                        [this](const auto& report) { return HasSoundRecords(report.first); });
    for (const auto& [id, ignored] : reports_) {
      const cluster::ReplicaReport& report = ReportOf(id);
      const bool led_last = JournalIsCurrent() && id == newest_.leader;
      if (WasWiped(id)) {
        WaitFor(id, cluster::wait_reason::kLostData);
      } else if (report.damaged && report.end_offset < 0) {
        WaitFor(id, cluster::wait_reason::kUnreadable);
      } else if (report.damaged && sound_copy && (led_last || !JournalIsCurrent())) {
        WaitFor(id, cluster::wait_reason::kDamaged);
      } else if (led_last && has_records_ && report.end_offset <= 0) {
        WaitFor(id, cluster::wait_reason::kLostAsLeader);
      } else if (AllEndBeforeThePositionOf(id)) {
        WaitFor(id, cluster::wait_reason::kOutdated);
      }
    }
  }

  BrokerId ChooseLeader(const std::vector<BrokerId>& replicas) const {
    if (JournalIsCurrent() && reports_.contains(newest_.leader) && !Contains(decision_.left_out, newest_.leader) &&
        !ReportOf(newest_.leader).outdated) {
      return newest_.leader;
    }
    std::vector<BrokerId> candidates = replicas;
    for (const auto& [id, report] : reports_) {
      if (HasSoundRecords(id)) candidates.push_back(id);
    }
    std::erase_if(candidates, [this](BrokerId id) { return !reports_.contains(id); });
    KeepIfAny(&candidates, [this](BrokerId id) { return HasSoundRecords(id); });
    cluster::ReportedLogs logs;
    for (const BrokerId id : candidates) logs[id] = &ReportOf(id);
    logs = cluster::MostRecent(logs);
    // Where no replica has a record, one without a log is as good as an empty one.
    KeepIfAny(&candidates, [&](BrokerId id) { return logs.contains(id) && ReportOf(id).end_offset > 0; });
    KeepIfAny(&candidates, [this](BrokerId id) { return !ReportOf(id).outdated; });
    return candidates.empty() ? kNoBroker : candidates.front();
  }

  // The restored state may lack deletions, and a rewind. nullopt: the leader agrees on a first value (B39).
  std::optional<AgreedStart> LatestStart(const std::vector<BrokerId>& brokers) const {
    StoredStart latest;
    for (const BrokerId id : brokers) {
      if (latest.IsOlderThan(ReportOf(id).stored_start)) latest = ReportOf(id).stored_start;
    }
    return latest.epoch == kNoEpoch ? std::nullopt : std::optional(latest.start);
  }

  // Replicas whose logs end where the leader's does have the same records, and are in sync at once. In a mixed cluster
  // they must also have its deletions.
  cluster::PartitionState StateUnder(BrokerId leader, std::vector<BrokerId> replicas, LeaderEpoch floor) const {
    const LeaderEpoch reported = std::max(newest_.epoch, logged_epoch_);
    const int64_t above = int64_t{std::max(reported, restored_epoch_).value()} + cluster::kRecoveryEpochGap;
    cluster::PartitionState state;
    state.leader = leader;
    state.leader_epoch = LeaderEpoch(static_cast<int32_t>(std::clamp<int64_t>(above, floor.value(), INT32_MAX)));
    if (!Contains(replicas, leader)) replicas.push_back(leader);
    for (const BrokerId id : replicas) {
      const bool same = reports_.contains(id) && !Contains(decision_.left_out, id) && !ReportOf(id).damaged &&
                        EndOf(id) == EndOf(leader) && !cluster::MayHaveMissedDeletion(ReportOf(id), ReportOf(leader));
      if (id != leader && !same) continue;
      state.isr.push_back(id);
      state.registrations[id] = brokers_.at(id).registration;
    }
    // With a position, its log is compared after a restart, in case its disk is then an old one (B26).
    if (state.isr.size() == 1 && replicas.size() > 1 && HasSoundRecords(leader))
      state.alone_at = {ReportOf(leader).last_epoch, ReportOf(leader).end_offset};
    state.recovered.epoch = state.leader_epoch;
    for (const auto& [id, report] : reports_) {
      // A log that is a whole gap behind missed an earlier recovery, which may have left it out.
      const LeaderEpoch own = std::max(ReportOf(id).entry.epoch, ReportOf(id).last_epoch);
      const bool recent = report != nullptr && int64_t{reported.value()} - own.value() < cluster::kRecoveryEpochGap / 2;
      if (Contains(state.isr, id) || (recent && !Contains(decision_.left_out, id)))
        state.recovered.brokers.push_back(id);
    }
    state.start = LatestStart(state.recovered.brokers);
    return state;
  }

  const cluster::PartitionInfo& restored_;
  const ReplicaReports& reports_;
  const Brokers& brokers_;
  const std::vector<BrokerId>& without_;
  const cluster::ReplicaReport nothing_{};
  cluster::JournalEntry newest_;  // its leader's own copy, if that was reported
  LeaderEpoch logged_epoch_ = kNoEpoch;
  LeaderEpoch restored_epoch_ = kNoEpoch;
  bool has_records_ = false;
  RecoveryDecision decision_;
};

}  // namespace

ReplicaReports ReportsOn(const cluster::ClusterImage& image, const TopicPartition& name) {
  ReplicaReports reports;
  const int64_t since = image.untrusted_since(name);
  for (const auto& [id, broker] : image.brokers()) {
    const cluster::RecoveryReport* report = image.history().ReportOf(name.topic, id);
    if (report == nullptr || report->czxid != broker.registration.czxid || report->zxid < since ||
        name.partition >= report->limit) {
      continue;
    }
    const auto replica = report->partitions.find(name.partition);
    reports[id] = replica == report->partitions.end() ? nullptr : &replica->second;
  }
  return reports;
}

std::vector<BrokerId> GivenUpFor(const cluster::ClusterImage& image, const std::string& topic) {
  const auto status = image.history().statuses.find(topic);
  const bool counts = status != image.history().statuses.end() && status->second.history == image.history_of(topic);
  return counts ? status->second.without : std::vector<BrokerId>();
}

std::vector<BrokerId> GivenUpFor(const cluster::ClusterImage& image, const TopicPartition& name) {
  std::vector<BrokerId> brokers = GivenUpFor(image, name.topic);
  std::erase_if(brokers, [&](BrokerId id) {
    const auto& partitions = image.history().statuses.at(name.topic).without_for;
    return partitions.contains(id) && !partitions.at(id).contains(name.partition);
  });
  return brokers;
}

RecoveryDecision DecideRecovery(const cluster::PartitionInfo& restored, const ReplicaReports& reports,
                                const Brokers& brokers, const std::vector<BrokerId>& without, LeaderEpoch floor) {
  return RecoveryRule(restored, reports, brokers, without).Decide(floor);
}

cluster::Cleanup SaferCleanup(const cluster::Cleanup& a, const cluster::Cleanup& b) {
  const auto longer = [](int64_t x, int64_t y) { return x < 0 || y < 0 ? int64_t{-1} : std::max(x, y); };
  cluster::Cleanup safer;
  safer.retention_ms = longer(a.retention_ms, b.retention_ms);
  safer.retention_bytes = longer(a.retention_bytes, b.retention_bytes);
  safer.compact = a.compact && b.compact;
  if (safer.compact) {
    safer.min_compaction_lag_ms = std::max(a.min_compaction_lag_ms, b.min_compaction_lag_ms);
    safer.delete_retention_ms = std::max(a.delete_retention_ms, b.delete_retention_ms);
  }
  return safer;
}

}  // namespace synod::broker::controller
