#include "broker/replication/replica_syncs.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/replication/partition.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kJournalPoll = absl::Milliseconds(1);

// Whether the offsets [from, to) are proven to hold one batch, or nothing but damage.
bool HasAtMostOneBatch(log::PartitionLog* log, int64_t from, int64_t to) {
  std::string batch;
  absl::Status read = log->Read(from, to, 1, /*at_least_one=*/true, &batch).status();
  // Only a start that has found an unknown epoch waits here. The index and the batch may each be missing.
  for (int loads = 0; absl::IsUnavailable(read) && loads < 4; ++loads) {
    log->LoadMissing(0)();
    read = log->Read(from, to, 1, /*at_least_one=*/true, &batch).status();
  }
  if (read.ok()) return log->last_read_end() >= to;
  return absl::IsDataLoss(read) && log->SkipUnreadable(from) >= to;
}

}  // namespace

LeaderEpoch ReplicaSyncs::JournaledEpoch() const {
  return partition_->directory()->journal()->Synced({partition_->topic_id(), partition_->name().partition}).epoch;
}

bool ReplicaSyncs::LastEpochIsUnsynced() const {
  const LeaderEpoch last = partition_->log()->last_epoch();
  if (last <= checkpointed_epochs_.second) return false;
  if (journaled_in_ != partition_->directory() || journaled_epoch_ < last) {
    journaled_in_ = partition_->directory();
    journaled_epoch_ = JournaledEpoch();
  }
  if (last <= journaled_epoch_) return false;
  return last <=
         partition_->directory()->journal()->Latest({partition_->topic_id(), partition_->name().partition}).epoch;
}

bool ReplicaSyncs::AwaitsJournal() const { return LastEpochIsUnsynced() && !partition_->IsSynced(); }

int64_t ReplicaSyncs::DurableOffset() const {
  const log::PartitionLog& log = *partition_->log();
  // Without an entry in the journal, recovery accepts any epoch.
  if (held_.empty() || !LastEpochIsUnsynced() || JournaledEpoch() == kNoEpoch) return log.synced_offset();
  const int64_t epoch_start = log.EndOfEpoch(LeaderEpoch(log.last_epoch().value() - 1)).end_offset;
  return std::min(log.synced_offset(), std::max(epoch_start, log.start_offset()));
}

void ReplicaSyncs::Sync(absl::AnyInvocable<void()> done) {
  if (!AwaitsJournal()) return partition_->directory()->syncs()->Sync(partition_->log(), std::move(done));
  held_.push_back(std::move(done));
  if (held_.size() == 1) SyncAfterJournal();
}

void ReplicaSyncs::SyncAfterJournal() {
  LogDirectory* const directory = partition_->directory();
  if (!directory->is_open()) return;
  if (AwaitsJournal()) return directory->loop()->PostAfter(kJournalPoll, scope_.Bind([this] { SyncAfterJournal(); }));
  for (absl::AnyInvocable<void()>& done : std::exchange(held_, {})) partition_->Sync(std::move(done));
}

bool ReplicaSyncs::CatchUp() {
  if (partition_->IsSynced()) return true;
  if (!std::exchange(catching_up_, true)) partition_->Sync([this] { catching_up_ = false; });
  return false;
}

void ReplicaSyncs::SyncStart() {
  if (partition_->log()->synced_start_offset() == partition_->log()->start_offset()) return;
  // The first sync writes the checkpoint, and the second makes its name durable.
  partition_->Sync([this] { partition_->Sync([this] { on_start_synced_(); }); });
}

bool ReplicaSyncs::RequestCheckpoint(size_t* epoch_checkpoints) {
  log::PartitionLog* const log = partition_->log();
  if (log->synced_start_offset() < log->start_offset()) SyncStart();
  const std::pair epochs(partition_->epoch(), log->last_epoch());
  if (epochs == checkpointed_epochs_ || epochs.second == kNoEpoch || AwaitsJournal()) return false;
  if (*epoch_checkpoints == 0) return false;
  checkpointed_epochs_ = epochs;
  log->WantCheckpoint();
  if (!log->checkpoint_due()) return false;
  --*epoch_checkpoints;
  return true;
}

std::optional<int64_t> FindUnknownEpoch(const Partition& partition, bool altered, EventLog* events) {
  log::PartitionLog* const log = partition.log();
  const LeaderEpoch last = log->last_epoch();
  const LeaderEpoch known =
      partition.directory()->journal()->Latest({partition.topic_id(), partition.name().partition}).epoch;
  if (known == kNoEpoch) return std::nullopt;
  // The batch that becomes the last one is judged too. Otherwise it would be reported now, and cut by the next start.
  int64_t from = log->end_offset();
  for (LeaderEpoch epoch = last; epoch > known && from > log->start_offset(); epoch = log->EpochAt(from - 1)) {
    const int64_t begin = log->EndOfEpoch(LeaderEpoch(epoch.value() - 1)).end_offset;
    // A second batch confirms the epoch. A checkpoint is weaker evidence: a recovery that finds other damage writes
    // one.
    if (begin >= from || (begin < log->synced_offset() && !(altered && epoch == last))) break;
    if (!HasAtMostOneBatch(log, begin, from)) break;
    from = begin;
  }
  if (from == log->end_offset()) return std::nullopt;
  events->Add({partition.name().ToString(), "truncating the log (its last batch has an unknown leader epoch)",
               absl::StrCat("to offset ", from, "; the batch has leader epoch ", last.value(),
                            ", and the journal ends with ", known.value()),
               true});
  return from;
}

}  // namespace synod::broker::replication
