#include "broker/replication/directories/outdated_replicas.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/cluster/losses.h"
#include "broker/replication/loss_reports.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kLastRaiseWithin = absl::Milliseconds(500);
constexpr absl::Duration kLastRaisePoll = absl::Milliseconds(2);

}  // namespace

bool OutdatedReplicas::IsExamined(const Disk& disk) const {
  return disk.directory->is_open() && std::cmp_equal(disk.examined_after, disk.directory->failures());
}

void OutdatedReplicas::Examine() {
  if (!parts_.progress->complete()) return;
  if (disks_.empty()) {
    for (const auto& directory : *parts_.directories) disks_.emplace_back(directory.get(), parts_.store);
  }
  for (Disk& disk : disks_) {
    if (!disk.directory->is_open() || IsExamined(disk)) continue;
    disk.examined_after = static_cast<int64_t>(disk.directory->failures());
    disk.raised_at = -absl::InfiniteDuration();
    if (!disk.counter.IsBehind()) continue;
    SLOG_ERROR(
        "log directory {} is an earlier copy: its counter is {}, but the ensemble has {}. Its replicas lead only where "
        "no current one can. See \"Outdated broker disk\" in docs/runbooks.md",
        disk.directory->path(), disk.directory->contents()->counter, disk.counter.published());
    AddReplicasOf(&disk);
  }
}

// Also the replicas that no directory has, because they may have been created after the copy.
void OutdatedReplicas::AddReplicasOf(Disk* disk) {
  for (const auto& [topic_name, topic] : parts_.image->topics()) {
    for (TopicPartition name{topic_name, 0}; name.partition < std::ssize(topic.partitions); ++name.partition) {
      const cluster::PartitionInfo& info = topic.partitions[static_cast<size_t>(name.partition)];
      if (!ListsBroker(info, parts_.self) || !info.state.has_value() || info.state->unused) continue;
      const auto has_it = [&name](const auto& directory) { return directory->contents()->replicas.contains(name); };
      if (!has_it(disk->directory) && std::ranges::any_of(*parts_.directories, has_it)) continue;
      std::string event = absl::StrCat(disk->directory->volume().id(), "/", disk->counter.published(), "/",
                                       topic.id.ToString(), "/", name.partition);
      if (parts_.reporter->Remembers(cluster::LossId("settled", event))) continue;
      outdated_[{topic.id, name.partition}] = {name, disk, std::move(event)};
    }
  }
}

void OutdatedReplicas::OnState(const Partition& partition, const cluster::PartitionState& state) {
  const auto found = outdated_.find({partition.topic_id(), partition.name().partition});
  if (found == outdated_.end() || partition.role() == Partition::Role::kNone) return;
  const auto member = state.registrations.find(parts_.self);
  if (member == state.registrations.end() || member->second != parts_.progress->registration()) return;
  const Replica replica = outdated_.extract(found).mapped();
  // The first leader of a partition lacks nothing: it was created while the directory was offline.
  const cluster::TopicInfo& topic = *parts_.image->topic(replica.name.topic);
  const bool is_new = state.leader_epoch == topic.FirstEpoch(replica.name.partition);
  // A comparison leaves an outdated leader alone in the ISR. So this one had caught up, and missed the state that said
  // so.
  const bool was_in_sync = state.isr.size() > 1 && cluster::IsInForce(*parts_.image, cluster::kLogComparisonFeature);
  // While others are eligible, the controller elects an outdated log only if it has every committed record (B31).
  if (partition.role() == Partition::Role::kLeader && state.eligible.empty() && !is_new && !was_in_sync)
    ReportOutdatedDisk(partition, replica.event);
  parts_.reporter->Remember(cluster::LossId("settled", replica.event));
  replica.disk->reports_version = parts_.reporter->version();
}

uint64_t OutdatedReplicas::EndsIn(const LogDirectory* directory) const {
  uint64_t sum = 0;
  parts_.hosted->ForEachIn(directory, [&sum](const std::shared_ptr<Partition>& partition) {
    sum += static_cast<uint64_t>(partition->log()->end_offset());
  });
  return sum;
}

void OutdatedReplicas::RaiseCounters(absl::Duration interval) {
  if (!parts_.progress->complete() || parts_.image->cluster_id_lost()) return;
  Examine();
  std::erase_if(outdated_, [this](const auto& entry) {
    const cluster::PartitionInfo* const info = parts_.image->partition(entry.second.name);
    return info == nullptr || parts_.image->topic(entry.second.name.topic)->id != entry.first.first ||
           !ListsBroker(*info, parts_.self);
  });
  const absl::Duration now = parts_.clock->Monotonic();
  for (Disk& disk : disks_) {
    if (!IsExamined(disk) || !disk.directory->responsive() || disk.counter.busy()) continue;
    if (now - disk.raised_at < interval || !parts_.reporter->IsDurable(disk.reports_version) ||
        std::ranges::any_of(outdated_, [&disk](const auto& entry) { return entry.second.disk == &disk; })) {
      continue;
    }
    const uint64_t ends = EndsIn(disk.directory);
    if (ends == disk.ends && disk.counter.raised() && disk.raised_at != -absl::InfiniteDuration()) continue;
    disk.ends = ends;
    disk.raised_at = now;
    disk.counter.Raise();
  }
}

void OutdatedReplicas::Finish(absl::AnyInvocable<void()> done) {
  RaiseCounters(absl::ZeroDuration());
  AwaitCounters(parts_.clock->Monotonic() + kLastRaiseWithin, std::move(done));
}

void OutdatedReplicas::AwaitCounters(absl::Duration deadline, absl::AnyInvocable<void()> done) {
  const auto busy = [](const Disk& disk) { return disk.counter.busy(); };
  if (std::ranges::none_of(disks_, busy) || parts_.clock->Monotonic() >= deadline) return done();
  parts_.loop->PostAfter(kLastRaisePoll, scope_.Bind([this, deadline, done = std::move(done)]() mutable {
    AwaitCounters(deadline, std::move(done));
  }));
}

}  // namespace synod::broker::replication
