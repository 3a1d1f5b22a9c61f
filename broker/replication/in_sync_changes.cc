#include "broker/replication/in_sync_changes.h"

#include <algorithm>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kRetryInterval = absl::Seconds(1);  // when the ensemble could not be reached
constexpr size_t kMaxChanges = 500;                          // of one write

}  // namespace

InSyncChanges::InSyncChanges(cluster::Store* store, const cluster::ClusterImage* image, Executor* loop,
                             absl::Duration interval, std::function<Partition*(const TopicPartition&)> find)
    : store_(store), image_(image), loop_(loop), interval_(interval), find_(std::move(find)) {}

void InSyncChanges::Add(const TopicPartition& partition) {
  wanted_.insert(partition);
  const Partition* const replica = find_(partition);
  const Leadership* const leadership = replica == nullptr ? nullptr : replica->leadership();
  const bool delays_producers = leadership != nullptr && (leadership->state().unused || leadership->hands_over() ||
                                                          !leadership->state().eligible.empty());
  const bool sooner = delays_producers && !std::exchange(urgent_, true) && !failing_;
  if (!writing_ && (!scheduled_ || sooner)) ScheduleNext();
}

void InSyncChanges::ScheduleNext() {
  if (!wanted_.empty()) Schedule(urgent_ ? absl::ZeroDuration() : interval_);
}

void InSyncChanges::Schedule(absl::Duration delay) {
  scheduled_ = true;
  loop_->PostAfter(delay, scope_.Bind([this, number = ++schedules_] {
    if (number != schedules_) return;
    scheduled_ = false;
    Begin();
  }));
}

void InSyncChanges::Begin() {
  if (stopped_) return;
  std::vector<Change> changes;
  while (!wanted_.empty() && changes.size() < kMaxChanges) {
    TopicPartition name = *wanted_.begin();
    wanted_.erase(wanted_.begin());
    Partition* partition = find_(name);
    if (partition == nullptr) continue;
    std::optional<cluster::PartitionState> state = partition->BeginInSyncChange();
    if (!state.has_value()) continue;
    cluster::Write write =
        cluster::Write::Set(cluster::PartitionStatePath(name), cluster::EncodePartitionState(*state), state->version);
    const bool grows = write.data.size() > cluster::EncodePartitionState(partition->leadership()->state()).size();
    changes.push_back(
        {std::move(name), partition->topic_id(), partition->epoch(), state->version, std::move(write), grows});
  }
  // What did not fit has waited for the interval already.
  urgent_ = !wanted_.empty();
  if (!changes.empty()) Send(std::move(changes));
}

void InSyncChanges::Send(std::vector<Change> changes) {
  std::erase_if(changes, [this](const Change& change) { return Find(change) == nullptr; });
  writing_ = !changes.empty();
  if (!writing_) return ScheduleNext();
  // What was asked for meanwhile is scheduled when this write is over.
  scheduled_ = false;
  ++schedules_;
  std::vector<cluster::Write> writes;
  writes.reserve(changes.size() + 1);
  // Without it a topic that was deleted and created again would be taken for the one before: versions begin anew.
  writes.push_back(cluster::Write::Check(std::string(cluster::kEpochFloorPath), image_->epoch_floor_version()));
  if (image_->epoch_floor_version() < 0) writes.clear();
  for (const Change& change : changes) writes.push_back(change.write);
  const size_t checks = writes.size() - changes.size();
  store_->Commit(std::move(writes),
                 scope_.Bind([this, checks, changes = std::move(changes)](cluster::WriteOutcome outcome) mutable {
                   OnOutcome(std::move(changes), checks, outcome);
                 }));
}

void InSyncChanges::SendLater(std::vector<Change> changes, absl::Duration delay) {
  loop_->PostAfter(delay, scope_.Bind([this, changes = std::move(changes)]() mutable { Send(std::move(changes)); }));
}

void InSyncChanges::OnOutcome(std::vector<Change> changes, size_t checks, const cluster::WriteOutcome& outcome) {
  using cluster::WriteResult;
  switch (outcome.result) {
    case WriteResult::kConflict: {
      const size_t failed = static_cast<size_t>(outcome.failed) - checks;
      // A topic was deleted meanwhile: once the image has it, the rest is sent again.
      if (failed >= changes.size()) return SendLater(std::move(changes), interval_);
      // That state has moved on, as the image will tell. Of the others nothing was done.
      changes.erase(changes.begin() + static_cast<ptrdiff_t>(failed));
      return Send(std::move(changes));
    }
    case WriteResult::kMayBeDone:
      // Members of both sets count until it is known. The same write again settles it: it is done now, or the version
      // has moved on.
      for (Change& change : changes) change.maybe_done = true;
      return SendLater(std::move(changes), kRetryInterval);
    case WriteResult::kNotDone: {
      if (changes.front().maybe_done) return SendLater(std::move(changes), kRetryInterval);
      SLOG_WARN_LIMITED("cannot write the ISR changes of {} partitions, retrying: {}", changes.size(), outcome.message);
      // An ensemble at its memory limit still takes the changes that add nothing.
      const bool by_growth = outcome.no_room && std::ranges::any_of(changes, &Change::grows);
      std::erase_if(changes, [&](const Change& change) {
        if (by_growth && !change.grows) return false;
        if (Partition* partition = Find(change)) partition->OnInSyncChangeNotDone(change.expected_version);
        return true;
      });
      if (!changes.empty()) return Send(std::move(changes));
      break;
    }
    case WriteResult::kDone:
      for (size_t i = 0; i < changes.size(); ++i) {
        Partition* partition = Find(changes[i]);
        if (partition == nullptr) continue;
        partition->OnInSyncChangeDone(changes[i].expected_version, outcome.versions[checks + i]);
      }
      break;
  }
  writing_ = false;
  failing_ = outcome.result != WriteResult::kDone;
  if (!failing_) return ScheduleNext();
  if (!wanted_.empty()) Schedule(kRetryInterval);
}

Partition* InSyncChanges::Find(const Change& change) const {
  Partition* partition = find_(change.partition);
  if (partition == nullptr || partition->topic_id() != change.topic_id || partition->epoch() != change.epoch) {
    return nullptr;
  }
  return partition;
}

}  // namespace synod::broker::replication
