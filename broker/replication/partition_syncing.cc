// When a replica syncs its log, and what it stores besides the records (B33, B34).
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/replication/partition.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kJournalPoll = absl::Milliseconds(1);

}  // namespace

bool Partition::AwaitsJournal() const {
  const LeaderEpoch last = log_->last_epoch();
  if (last <= checkpointed_epochs_.second || IsSynced()) return false;
  const ReplicaJournal& journal = *directory_->journal();
  const ReplicaJournal::Key key{topic_id(), name_.partition};
  return journal.Synced(key).epoch < last && last <= journal.Latest(key).epoch;
}

void Partition::Sync(absl::AnyInvocable<void()> done) {
  if (!Intact()) return;
  if (!AwaitsJournal()) return directory_->syncs()->Sync(log_.get(), std::move(done));
  held_syncs_.push_back(std::move(done));
  if (held_syncs_.size() == 1) SyncAfterJournal();
}

void Partition::SyncAfterJournal() {
  if (!directory_->is_open()) return;
  if (AwaitsJournal()) return directory_->loop()->PostAfter(kJournalPoll, scope_.Bind([this] { SyncAfterJournal(); }));
  for (absl::AnyInvocable<void()>& done : std::exchange(held_syncs_, {})) Sync(std::move(done));
}

void Partition::CutUnknownEpoch() {
  const LeaderEpoch last = log_->last_epoch();
  const LeaderEpoch known = directory_->journal()->Latest({topic_id(), name_.partition}).epoch;
  if (known == kNoEpoch || last <= known) return;
  const int64_t from = log_->EndOfEpoch(LeaderEpoch(last.value() - 1)).end_offset;
  // A checkpoint confirms the epoch, and so does a second batch.
  if (from < log_->synced_offset()) return;
  std::string batch;
  const absl::StatusOr<size_t> read = log_->Read(from, log_->end_offset(), 1, /*at_least_one=*/true, &batch);
  if (read.ok() && log_->last_read_end() < log_->end_offset()) return;
  surroundings_->events->Add({name_.ToString(), "truncating the log (its last batch has an unknown leader epoch)",
                              absl::StrCat("to offset ", from, "; the batch has leader epoch ", last.value(),
                                           ", and the journal ends with ", known.value()),
                              true});
  TruncateTo(from);
}

void Partition::SyncStart() {
  const int64_t start = log_->start_offset();
  if (log_->synced_start_offset() == start) return;
  // The first sync writes the checkpoint, and the second makes its name durable.
  Sync([this] {
    Sync([this] {
      if (role_ == Role::kFollower) surroundings_->on_moved(this);
      if (role_ == Role::kLeader) Settle();
    });
  });
}

void Partition::CheckpointIfDue() {
  if (log_->synced_start_offset() < log_->start_offset()) SyncStart();
  const std::pair epochs(epoch_, log_->last_epoch());
  if (epochs == checkpointed_epochs_ || epochs.second == kNoEpoch || AwaitsJournal()) return;
  checkpointed_epochs_ = epochs;
  log_->WantCheckpoint();
  if (log_->checkpoint_due()) Sync([this] { OnSynced(); });
}

}  // namespace synod::broker::replication
