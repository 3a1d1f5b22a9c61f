#include "broker/replication/quarantine/recovery_reporter.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "broker/cluster/features.h"
#include "broker/cluster/log_comparison.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kReporterDelay = absl::Milliseconds(20);
constexpr absl::Duration kReporterRetry = absl::Milliseconds(200);
constexpr size_t kReporterWrites = 200;
// Keeps a report below Store::kMaxBytes. The rest follows when these partitions are recovered.
constexpr size_t kPartitionsPerReport = 1400;

}  // namespace

void RecoveryReporter::OnImage(const cluster::ImageDelta& delta) {
  const cluster::ClusterImage& image = *parts_.image;
  for (const std::string& topic : delta.recoveries) Examine(topic);
  for (const std::string& topic : delta.topics) {
    if (!image.trusted({topic, INT32_MAX}) || image.history().reports.contains(topic)) Examine(topic);
  }
  for (const TopicPartition& name : delta.partitions) {
    newest_state_zxid_ = std::max(newest_state_zxid_, image.untrusted_since(name));
    if (!IsRevoking(name)) revoked_.erase(name);
    if (!image.trusted(name) || image.history().reports.contains(name.topic) || IsAskedToCompare(name))
      Examine(name.topic);
  }
  if (!delta.features && delta.brokers.empty()) return;
  const bool compares_logs = cluster::IsInForce(image, cluster::kLogComparisonFeature);
  const cluster::BrokerInfo* const self = image.broker(parts_.self);
  const int64_t compares_as = compares_logs && self != nullptr ? self->registration.czxid : 0;
  if (std::exchange(compares_as_, compares_as) != compares_as) ExamineAll();
}

void RecoveryReporter::ExamineAll() {
  for (const auto& [name, topic] : parts_.image->topics()) Examine(name);
  ExamineReported();
}

void RecoveryReporter::ExamineReported() {
  for (const auto& [name, reports] : parts_.image->history().reports) {
    if (reports.contains(parts_.self)) Examine(name);
  }
}

void RecoveryReporter::Revoke(const TopicPartition& name, const cluster::PartitionState& state) {
  revoked_[name] = {parts_.image->topic(name.topic)->id, state, parts_.image->zxid() >= newest_state_zxid_};
  Schedule(kReporterDelay);
}

bool RecoveryReporter::IsRevoking(const TopicPartition& name) const {
  const auto revoked = revoked_.find(name);
  if (revoked == revoked_.end()) return false;
  const cluster::PartitionInfo* info = parts_.image->partition(name);
  if (info == nullptr || !info->state.has_value() || !parts_.image->trusted(name)) return false;
  const Revocation& revocation = revoked->second;
  return parts_.image->topic(name.topic)->id == revocation.topic &&
         (revocation.certain || *info->state == revocation.state);
}

void RecoveryReporter::Examine(const std::string& topic) {
  due_.insert(topic);
  Schedule(kReporterDelay);
}

void RecoveryReporter::Schedule(absl::Duration delay) {
  if (std::exchange(busy_, true)) return;
  parts_.loop->PostAfter(delay, scope_.Bind([this] {
    busy_ = false;
    Write();
  }));
}

std::optional<cluster::RecoveryReport> RecoveryReporter::WantedReport(const std::string& name, bool* unsynced) const {
  const cluster::TopicInfo* topic = parts_.image->topic(name);
  if (topic == nullptr || topic->deleting) return std::nullopt;
  cluster::RecoveryReport report;
  report.czxid = parts_.registration->czxid;
  bool needed = false;
  // The journal also knows the partitions that were added in the lost history.
  const int32_t last = std::max(static_cast<int32_t>(topic->partitions.size()) - 1,
                                parts_.directories->journal().LastPartition(topic->id));
  for (TopicPartition partition{name, 0}; partition.partition <= last; ++partition.partition) {
    const bool trusted = parts_.image->trusted(partition);
    if (trusted && !IsAskedToCompare(partition)) continue;
    needed = true;
    if (report.partitions.size() == kPartitionsPerReport) {
      report.limit = partition.partition;
      break;
    }
    report.zxid = std::max(report.zxid, parts_.image->untrusted_since(partition));
    cluster::ReplicaReport replica;
    if (!trusted) replica.entry = parts_.directories->journal().Latest({topic->id, partition.partition});
    *unsynced |= !parts_.describe(partition, topic->id, &replica);
    // A log that is not open may still exist. One that is missing is marked in the state (B10).
    if (trusted && replica.end_offset < 0) replica.damaged = true;
    if (trusted) replica.stored_start = {};
    if (!trusted) replica.earlier_epochs.clear();
    if (replica != cluster::ReplicaReport()) report.partitions[partition.partition] = std::move(replica);
  }
  return needed ? std::optional(std::move(report)) : std::nullopt;
}

bool RecoveryReporter::IsAskedToCompare(const TopicPartition& name) const {
  const cluster::BrokerInfo* const self = parts_.image->broker(parts_.self);
  return self != nullptr && cluster::AwaitsComparison(*parts_.image, name) &&
         cluster::ReportsItsLog(*parts_.image->partition(name), *self);
}

bool RecoveryReporter::HasUntrustedPartition(const std::string& topic) const {
  const cluster::TopicInfo* const info = parts_.image->topic(topic);
  if (info == nullptr) return false;
  const int32_t last = std::max(static_cast<int32_t>(info->partitions.size()) - 1,
                                parts_.directories->journal().LastPartition(info->id));
  for (TopicPartition partition{topic, 0}; partition.partition <= last; ++partition.partition) {
    if (!parts_.image->trusted(partition)) return true;
  }
  return false;
}

void RecoveryReporter::Write() {
  if (!parts_.ready(/*all_logs=*/false) || parts_.image->zxid() < written_zxid_) return Schedule(kReporterRetry);
  std::erase_if(revoked_, [this](const auto& revoked) { return !IsRevoking(revoked.first); });
  std::vector<cluster::Write> writes;
  for (const auto& [name, revocation] : revoked_) {
    if (writes.size() == kReporterWrites) break;
    cluster::PartitionState untrusted = *parts_.image->partition(name)->state;
    untrusted.history = cluster::kRevokedHistory;
    writes.push_back(cluster::Write::Set(cluster::PartitionStatePath(name), cluster::EncodePartitionState(untrusted),
                                         untrusted.version));
  }
  // A topic stays due until the image shows the report that is wanted.
  size_t bytes = 0;
  bool awaits_sync = false;
  // Of an untrusted partition, a report also says that the broker has no log. A comparison must not wait for that.
  const bool knows_all_logs = parts_.ready(/*all_logs=*/true);
  for (auto name = due_.begin(); revoked_.empty() && name != due_.end() && writes.size() < kReporterWrites;) {
    if (!knows_all_logs && HasUntrustedPartition(*name)) {
      ++name;
      continue;
    }
    bool unsynced = false;
    const std::optional<cluster::RecoveryReport> wanted = WantedReport(*name, &unsynced);
    if (unsynced) {
      awaits_sync = true;
      ++name;
      continue;
    }
    const cluster::RecoveryReport* known = parts_.image->history().ReportOf(*name, parts_.self);
    if (known == nullptr ? !wanted.has_value() : wanted == *known) {
      name = due_.erase(name);
      continue;
    }
    const std::string path = cluster::RecoveryReportPath(parts_.self, *name++);
    cluster::Write write = wanted.has_value() ? cluster::Write::Put(path, cluster::EncodeRecoveryReport(*wanted))
                                              : cluster::Write::DeleteTree(path);
    write.make_parents = wanted.has_value();
    bytes += write.data.size();
    if (!writes.empty() && bytes > cluster::Store::kMaxBytes) break;
    writes.push_back(std::move(write));
  }
  if (writes.empty() && !due_.empty()) return Schedule(awaits_sync ? kReporterDelay : kReporterRetry);
  if (writes.empty()) return;
  busy_ = true;
  parts_.store->Commit(std::move(writes), scope_.Bind([this](const cluster::WriteOutcome& outcome) {
    busy_ = false;
    written_zxid_ = outcome.zxid;
    Schedule(outcome.result == cluster::WriteResult::kDone ? kReporterDelay : kReporterRetry);
  }));
}

}  // namespace synod::broker::replication
