#include "broker/replication/directories/offline_replicas.h"

#include <algorithm>
#include <utility>

#include "broker/replication/log_damage.h"
#include "coordinator/base/check.h"

namespace synod::broker::replication {

void OfflineReplicas::OnClosed(const Partition& partition) {
  const TopicPartition& name = partition.name();
  const LeaderEpoch epoch = std::max(partition.epoch(), LastClosed(name, partition.topic_id()).epoch);
  closed_[name] = {partition.topic_id(), epoch, partition.high_watermark(), partition.MayHaveReported(),
                   partition.broken()};
  Add(name, partition.topic_id());
}

void OfflineReplicas::OnOpened(const TopicPartition& name) {
  if (const auto closed = closed_.find(name); closed != closed_.end())
    closed->second = {closed->second.id, closed->second.epoch};
}

OfflineReplicas::Closed OfflineReplicas::LastClosed(const TopicPartition& name, const TopicId& id) const {
  const auto closed = closed_.find(name);
  return closed != closed_.end() && closed->second.id == id ? closed->second : Closed();
}

bool OfflineReplicas::ClosedInThisEpoch(const TopicPartition& name) const {
  const cluster::PartitionInfo* const info = parts_.image->partition(name);
  return info != nullptr && info->state.has_value() && parts_.image->trusted(name) &&
         info->state->leader_epoch == LastClosed(name, parts_.image->topic(name.topic)->id).epoch;
}

void OfflineReplicas::Add(const TopicPartition& name, const TopicId& id) {
  if (std::exchange(offline_[name], id) != id) ReportSoon();
}

void OfflineReplicas::Remove(const TopicPartition& name) {
  if (offline_.erase(name) > 0) ReportSoon();
}

cluster::DiskReport OfflineReplicas::Report() const {
  cluster::DiskReport report;
  for (const auto& directory : *parts_.directories) {
    if (!directory->is_open() || directory->slow()) report.directories[directory->path()] = directory->state();
    if (directory->is_open() && directory->log_files()->space()->full()) report.directories[directory->path()] = "full";
    report.sync_ms = std::max(report.sync_ms, directory->reported_sync_ms());
  }
  for (const auto& [name, id] : offline_) report.offline[id].insert(name.partition);
  parts_.hosted->ForEach([&report](const Partition* partition) {
    if (partition->directory()->slow()) report.slow[partition->topic_id()].insert(partition->name().partition);
  });
  report.gaps = gaps_;
  report.shortages = shortages_;
  parts_.peers->AddUnreachableTo(&report);
  return report;
}

void OfflineReplicas::CheckDamage() {
  cluster::DiskReport::Gaps found;
  parts_.hosted->ForEach([&found](const Partition* partition) {
    // Any other replica with a bad segment leaves the in-sync set, and is repaired.
    if (partition->damage().has_bad_segment() && partition->leadership() != nullptr &&
        !partition->leadership()->CanResign()) {
      const std::optional<log::UnreadableSegment> segment = partition->log()->unreadable_segment();
      if (segment.has_value() && ++found.replicas == 1)
        found = {1, partition->name(), segment->base_offset, segment->end_offset, {}, /*read_error=*/true};
      return;
    }
    if (partition->log()->damage().empty()) return;
    const std::vector<Gap> gaps = partition->damage().repair().Gaps();
    if (gaps.empty() || ++found.replicas > 1) return;
    found = {1, partition->name(), gaps.front().range.from, gaps.front().range.to, gaps.front().unheard};
  });
  if (std::exchange(gaps_, found) != found) ReportSoon();
}

void OfflineReplicas::CheckShortages() {
  if (!parts_.shortages) return;
  const cluster::DiskReport::Shortages found = parts_.shortages();
  if (std::exchange(shortages_, found) != found) ReportSoon();
}

void OfflineReplicas::ReportSoon() {
  if (!parts_.on_report || std::exchange(report_due_, true)) return;
  parts_.loop->PostAfter(absl::Milliseconds(50), scope_.Bind([this] {
    report_due_ = false;
    parts_.on_report(Report());
  }));
}

void OfflineReplicas::CheckInvariants() const {
  for (const auto& [name, closed] : closed_)
    SYNOD_CHECK(!closed.must_exist() || parts_.hosted->Find(name) == nullptr)
        << name.ToString() << " is closed and hosted";
}

}  // namespace synod::broker::replication
