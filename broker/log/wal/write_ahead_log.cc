#include "broker/log/wal/write_ahead_log.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/shortage.h"
#include "broker/log/wal/wal_replay.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

constexpr uint64_t kWalBatchBytesMax = 64 << 10;
constexpr uint64_t kReplicaNameBytesMax = 255;
// A flush waits for this much of each replica on average, if the files can hold that.
constexpr uint64_t kFlushBytesPerReplica = 256 << 10;
// Leaves threads and the disk's queue to the syncs that producers wait for.
constexpr int kFlushesAtOnce = 4;
// Of kept replicas. The loop waits for them.
constexpr int kOtherSyncsPerRelease = 8;

std::string_view ReplicaNameOf(std::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

WriteAheadLog::WriteAheadLog(const WalRing::Parts& parts, const SyncLatch* latch)
    : parts_(parts), latch_(latch), ring_(parts) {}

absl::Status WriteAheadLog::status() const {
  if (!abandoned_ && !latch_->failed()) return absl::OkStatus();
  return absl::InternalError(parts_.log_dir + ": an earlier write or sync has failed");
}

// ---- frames ----

uint64_t WriteAheadLog::max_batch_bytes() const { return std::min(kWalBatchBytesMax, parts_.options.file_bytes / 2); }

bool WriteAheadLog::HasRoom(uint64_t batch_bytes) {
  SYNOD_CHECK(!committing_);
  const uint64_t wanted = batch_bytes + kWalEntryBytesMax + kReplicaNameBytesMax;
  if (frame_bytes_ == 0) {
    frame_room_ = ring_.MakeRoom(wanted);
    MaybeFlush();
  }
  return frame_bytes_ + wanted <= frame_room_;
}

bool WriteAheadLog::Add(const std::string& replica, WalEntry entry, storage::File* segment, uint64_t batch_bytes) {
  entry.replica = ReplicaNameOf(replica);
  head_.Clear();
  entry.EncodeHead(batch_bytes, &head_);
  SYNOD_CHECK_LE(frame_bytes_ + head_.size() + batch_bytes, frame_room_);
  char* const batches = std::ranges::copy(head_.bytes(), frame_.get() + frame_bytes_).out;
  if (segment->ReadFromMemory(entry.position, batch_bytes, batches).value_or(0) != batch_bytes) return false;
  frame_bytes_ += head_.size() + batch_bytes;
  Replica& known = replicas_[replica];
  known = {.file = ring_.current(),
           .segment = entry.segment,
           .topic_id = entry.topic_id,
           .replayed_segment = std::min(known.replayed_segment, entry.segment)};
  const bool released = !superseded_.empty() && superseded_.front().first == replica;
  if (released || known.replayed_segment != entry.segment) superseded_.emplace_back(replica, entry.segment);
  return true;
}

bool WriteAheadLog::AddRelease() {
  if (!wants_release()) return false;
  SYNOD_CHECK_EQ(frame_bytes_, 0U);
  HasRoom(0);  // a release may exceed the room
  const auto found = replicas_.find(std::exchange(to_release_, {}));
  if (found == replicas_.end() || found->second.deleted || NeedsFlush(found->second)) return false;
  head_.Clear();
  WalEntry{.replica = ReplicaNameOf(found->first)}.EncodeHead(0, &head_);
  std::ranges::copy(head_.bytes(), frame_.get());
  frame_bytes_ = head_.size();
  superseded_.emplace_back(found->first, INT64_MAX);
  return true;
}

void WriteAheadLog::Commit(absl::AnyInvocable<void(bool)> done) {
  committing_ = true;
  auto finish = scope_.Bind([this, done = std::move(done)](const absl::Status& status) mutable {
    committing_ = false;
    for (const auto& [replica, segment] : std::exchange(superseded_, {})) {
      if (status.ok() && replicas_.contains(replica)) replicas_.at(replica).replayed_segment = segment;
    }
    status.ok() || IsShortage(status) ? done(status.ok()) : parts_.on_fatal(status);
  });
  const bool empty = frame_bytes_ == 0;
  const absl::Status written =
      empty ? absl::OkStatus() : ring_.Write({frame_, {frame_.get(), std::exchange(frame_bytes_, 0)}});
  if (empty || !written.ok())
    return parts_.loop->Post([finish = std::move(finish), written]() mutable { finish(written); });
  parts_.runner->Run([file = ring_.file()] { return AsFatal(file->Sync()); }, std::move(finish));
}

// ---- flushing ----

void WriteAheadLog::OnFlushed(const std::string& replica) {
  if (const auto found = replicas_.find(replica); found != replicas_.end()) found->second.segment = -1;
}

std::vector<WriteAheadLog::Sync> WriteAheadLog::SegmentsToFlush() const {
  std::vector<std::string> paths;
  for (const auto& [path, replica] : replicas_) {  // order-free: sorted below
    if (NeedsFlush(replica)) paths.push_back(path);
  }
  std::ranges::sort(paths);
  std::vector<Sync> syncs(paths.size());
  std::ranges::transform(paths, syncs.begin(), std::bind_front(&WriteAheadLog::SegmentSync, this));
  return syncs;
}

WriteAheadLog::Sync WriteAheadLog::DirectorySync() const {
  return [files = parts_.files->file_system(), log_dir = parts_.log_dir] {
    return AsDirectorySyncResult(files->SyncDirectory(log_dir));
  };
}

WriteAheadLog::Sync WriteAheadLog::SegmentSync(const std::string& replica) const {
  const auto found = replicas_.find(replica);
  if (found == replicas_.end() || !NeedsFlush(found->second)) return absl::OkStatus;
  return [files = parts_.files->file_system(), log_dir = parts_.log_dir, replica, last = found->second] {
    for (const std::string& path : SegmentPathsOf(log_dir, {ReplicaNameOf(replica), last.topic_id, last.segment})) {
      SYNOD_RETURN_IF_ERROR(SyncPath(files, path));
      if (files->Exists(path)) break;
    }
    // A missing segment counts as deleted, but an unmounted disk has none at all.
    if (files->IsDirectory(log_dir + kWalFolder)) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(log_dir, kWalFolder, " is missing: mount its disk"));
  };
}

void WriteAheadLog::MaybeFlush() {
  const uint64_t wanted = ring_.stuck() ? 1 : 1 + replicas_.size() * kFlushBytesPerReplica / parts_.options.file_bytes;
  if (flush_before_ > ring_.flushed() || ring_.current() < ring_.flushed() + std::min(wanted, ring_.max_files() / 2))
    return;
  absl::erase_if(replicas_, [this](const auto& entry) { return entry.second.file < ring_.first(); });
  flush_before_ = ring_.current();
  to_flush_ = SegmentsToFlush();
  // Last and alone: a replica that was skipped because it had been deleted must not return after a power failure.
  to_flush_.insert(to_flush_.begin(), DirectorySync());
  FlushNext();
}

void WriteAheadLog::FlushNext() {
  if (to_flush_.empty() && flushing_ == 0) {
    ring_.OnFlushed(flush_before_);
    return MaybeFlush();
  }
  for (; !to_flush_.empty() && flushing_ < (to_flush_.size() == 1 ? 1 : kFlushesAtOnce); to_flush_.pop_back()) {
    ++flushing_;
    parts_.runner->Run(to_flush_.back(), scope_.Bind([this, sync = to_flush_.back()](const absl::Status& status) {
      if (status.ok()) {
        ++flushed_segments_;
        --flushing_;
        return FlushNext();
      }
      RetryOrFail(status, [this, sync] {
        to_flush_.push_back(sync);
        --flushing_;
        FlushNext();
      });
    }));
  }
}

void WriteAheadLog::RetryOrFail(const absl::Status& status, absl::AnyInvocable<void()> retry) {
  if (!IsShortage(status)) return parts_.on_fatal(status);
  parts_.files->OnOutOfDescriptors();
  parts_.loop->PostAfter(kShortagePause, scope_.Bind(std::move(retry)));
}

// ---- releases ----

void WriteAheadLog::OnDeleted(const std::string& replica) {
  if (const auto found = replicas_.find(replica); found != replicas_.end()) found->second.deleted = true;
  OnFlushed(replica);  // there is nothing left to sync
}

void WriteAheadLog::OnKept(const std::string& replica, absl::AnyInvocable<void()> then) {
  if (abandoned_ || !replicas_.contains(replica)) return then();
  replicas_.at(replica).deleted = true;
  kept_.emplace_back(replica, std::move(then));
  if (kept_.size() == 1) FlushNextKept();
}

void WriteAheadLog::FlushNextKept() {
  // After a release, the name may belong to another replica.
  const auto found = replicas_.find(kept_.front().first);
  const bool deleted = found != replicas_.end() && found->second.deleted;
  if (deleted) found->second.flushing = true;
  auto finish = scope_.Bind([this](const absl::Status& status) {
    if (!status.ok()) return RetryOrFail(status, [this] { FlushNextKept(); });
    auto [replica, then] = std::move(kept_.front());
    kept_.pop_front();
    if (replicas_.contains(replica) && replicas_.at(replica).flushing) OnFlushed(replica);
    if (!kept_.empty()) FlushNextKept();
    then();
  });
  parts_.runner->Run(deleted ? SegmentSync(found->first) : absl::OkStatus, std::move(finish));
}

bool WriteAheadLog::MayReplayBelow(const std::string& replica, int64_t offset) const {
  const auto found = replicas_.find(replica);
  return found != replicas_.end() && found->second.file >= ring_.first() && found->second.replayed_segment < offset;
}

void WriteAheadLog::ReleaseSoon(const std::string& replica) {
  to_release_ = replica;
  parts_.on_progress();
}

absl::Status WriteAheadLog::Release(const std::string& replica) {
  const auto found = replicas_.find(replica);
  if (found == replicas_.end() || found->second.file < ring_.first()) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(status());
  std::vector<std::string> released;
  absl::Status result;
  if (found->second.deleted) {
    // All at once, so that a topic that is created again does not cost a sync for each partition.
    for (const auto& [path, other] : replicas_) {  // order-free: sorted below
      if (other.deleted) released.push_back(path);
    }
    std::ranges::sort(released);
    int unsynced = 0;
    std::erase_if(released, [&](const std::string& path) {
      return path != replica && NeedsFlush(replicas_.at(path)) && ++unsynced > kOtherSyncsPerRelease;
    });
    result = DirectorySync()();
  } else {
    released.push_back(replica);
  }
  for (size_t i = 0; i < released.size() && result.ok(); ++i) result = SegmentSync(released[i])();
  if (result.ok()) result = WriteReleases(released);
  if (storage::IsOutOfDescriptors(result)) parts_.files->OnOutOfDescriptors();
  if (!result.ok() && !IsShortage(result)) parts_.on_fatal(result);
  return result;
}

absl::Status WriteAheadLog::WriteReleases(const std::vector<std::string>& replicas) {
  if (std::exchange(committing_, false)) SYNOD_RETURN_IF_ERROR(AsFatal(ring_.file()->Sync()));
  SYNOD_RETURN_IF_ERROR(status());
  ByteWriter entries;
  for (const std::string& path : replicas) WalEntry{.replica = ReplicaNameOf(path)}.EncodeHead(0, &entries);
  SYNOD_RETURN_IF_ERROR(ring_.Write(entries.bytes()));
  SYNOD_RETURN_IF_ERROR(AsFatal(ring_.file()->Sync()));
  SYNOD_RETURN_IF_ERROR(status());
  for (const std::string& path : replicas) replicas_.erase(path);
  return absl::OkStatus();
}

// ---- the end ----

void WriteAheadLog::Abandon() {
  abandoned_ = true;
  scope_.Cancel();
  ring_.Close();
}

absl::Status WriteAheadLog::Close() {
  for (const Sync& sync : SegmentsToFlush()) SYNOD_RETURN_IF_ERROR(sync());
  SYNOD_RETURN_IF_ERROR(DirectorySync()());
  SYNOD_RETURN_IF_ERROR(status());
  Abandon();
  for (auto& [replica, then] : std::exchange(kept_, {})) then();
  return DeleteWriteAheadLog(parts_.files->loop_file_system(), parts_.log_dir);
}

void WriteAheadLog::CheckInvariants() const {
  ring_.CheckInvariants();
  SYNOD_CHECK(frame_bytes_ == 0 && flushing_ <= kFlushesAtOnce && flush_before_ <= ring_.current());
  SYNOD_CHECK_EQ(flushing_ > 0, flush_before_ > ring_.flushed());
}

}  // namespace synod::broker::log
