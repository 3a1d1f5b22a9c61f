#include "broker/log/wal/write_ahead_log.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/log_state.h"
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

std::string_view ReplicaNameOf(std::string_view path) { return path.substr(path.rfind('/') + 1); }

std::string SegmentPathOf(const std::string& replica, int64_t base_offset) {
  return absl::StrCat(replica, "/", Segment{.base_offset = base_offset}.LogName());
}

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
  replicas_[replica] = {ring_.current(), entry.segment};
  return true;
}

void WriteAheadLog::Commit(absl::AnyInvocable<void(bool)> done) {
  committing_ = true;
  auto finish = scope_.Bind([this, done = std::move(done)](const absl::Status& status) mutable {
    committing_ = false;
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

std::vector<std::string> WriteAheadLog::SegmentsToFlush() const {
  std::vector<std::string> paths;
  for (const auto& [path, replica] : replicas_) {  // order-free: sorted below
    if (NeedsFlush(replica)) paths.push_back(SegmentPathOf(path, replica.segment));
  }
  std::ranges::sort(paths);
  return paths;
}

std::function<absl::Status()> WriteAheadLog::SyncOf(std::string path) const {
  return [files = parts_.files->file_system(), log_dir = parts_.log_dir, path = std::move(path)] {
    if (path == log_dir) return AsDirectorySyncResult(files->SyncDirectory(log_dir));
    SYNOD_RETURN_IF_ERROR(SyncPath(files, path));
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
  to_flush_.insert(to_flush_.begin(), parts_.log_dir);
  FlushNext();
}

void WriteAheadLog::FlushNext() {
  if (to_flush_.empty() && flushing_ == 0) {
    ring_.OnFlushed(flush_before_);
    return MaybeFlush();
  }
  for (; !to_flush_.empty() && flushing_ < (to_flush_.size() == 1 ? 1 : kFlushesAtOnce); to_flush_.pop_back()) {
    ++flushing_;
    parts_.runner->Run(SyncOf(to_flush_.back()),
                       scope_.Bind([this, path = to_flush_.back()](const absl::Status& status) {
                         if (status.ok()) {
                           ++flushed_segments_;
                           --flushing_;
                           return FlushNext();
                         }
                         if (!IsShortage(status)) return parts_.on_fatal(status);
                         parts_.files->OnOutOfDescriptors();
                         parts_.loop->PostAfter(kShortagePause, scope_.Bind([this, path] {
                           to_flush_.push_back(path);
                           --flushing_;
                           FlushNext();
                         }));
                       }));
  }
}

// ---- releases ----

void WriteAheadLog::OnDeleted(const std::string& replica) {
  if (const auto found = replicas_.find(replica); found != replicas_.end()) found->second.deleted = true;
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
    result = SyncOf(parts_.log_dir)();
  } else {
    released.push_back(replica);
    if (NeedsFlush(found->second)) result = SyncOf(SegmentPathOf(replica, found->second.segment))();
  }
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
  for (const std::string& path : SegmentsToFlush()) SYNOD_RETURN_IF_ERROR(SyncOf(path)());
  SYNOD_RETURN_IF_ERROR(SyncOf(parts_.log_dir)());
  SYNOD_RETURN_IF_ERROR(status());
  Abandon();
  return DeleteWriteAheadLog(parts_.files->loop_file_system(), parts_.log_dir);
}

void WriteAheadLog::CheckInvariants() const {
  ring_.CheckInvariants();
  SYNOD_CHECK(frame_bytes_ == 0 && flushing_ <= kFlushesAtOnce && flush_before_ <= ring_.current());
  SYNOD_CHECK_EQ(flushing_ > 0, flush_before_ > ring_.flushed());
}

}  // namespace synod::broker::log
