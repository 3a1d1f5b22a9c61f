#include "broker/disk/disk_queue.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::disk {
namespace {

constexpr absl::Duration kWaitSlice = absl::Milliseconds(10);
// A write that takes longer is stalled.
constexpr absl::Duration kBriefWait = absl::Milliseconds(50);
// A file system may commit its journal several times before it reports that it is full.
constexpr absl::Duration kRefusalWait = absl::Seconds(1);
constexpr absl::Duration kDescriptorWait = absl::Seconds(5);
// How long the writer thread leaves writes to others.
constexpr std::chrono::milliseconds kLinger(100);
constexpr std::chrono::milliseconds kCloseLinger(1);
// With less free space the loop waits for each write, so that a full disk can refuse it (B12).
constexpr uint64_t kAmpleBytes = 1 << 30;
constexpr uint64_t kAllowanceBytes = 16 << 20;
constexpr uint64_t kChunkOverheadBytes = 64;
// A long backlog is written in steps, each of which makes room in the queue.
constexpr uint64_t kStepBytes = 4 << 20;

}  // namespace

void DiskQueue::Start() {
  SYNOD_CHECK(!writer_.joinable());
  max_files_ = base_->MaxOpenFiles() / 8;
  loop_ = std::this_thread::get_id();
  for (Lane* const lane : {&calls_, &queries_}) lane->thread = std::thread([this, lane] { RunJobs(lane); });
  writer_ = std::thread([this] { RunWrites(); });
}

void DiskQueue::Stop() {
  if (!writer_.joinable()) return;
  loop_ = std::thread::id();
  {
    const Lock lock(mutex_);
    stopping_ = true;
  }
  for (Lane* const lane : {&calls_, &queries_}) {
    lane->wake.notify_one();
    lane->thread.join();
  }
  wake_writer_.notify_one();
  writer_.join();
}

// ---- failures ----

absl::Status DiskQueue::StatusOf(const OpenFile* file) const {
  return failed_ || (file != nullptr && file->failures != failures_) ? failure_ : absl::OkStatus();
}

absl::Status DiskQueue::status(const OpenFile* file) const {
  const Lock lock(mutex_);
  return StatusOf(file);
}

uint64_t DiskQueue::failures() const {
  const Lock lock(mutex_);
  return failures_;
}

void DiskQueue::Fail(absl::Status why) {
  if (std::exchange(failed_, true)) return;
  failure_ = std::move(why);
  ++failures_;
}

// For a call that has already returned OK.
void DiskQueue::FailLate(const absl::Status& why) {
  if (absl::IsResourceExhausted(why)) space_misjudged_ = true;
  // With its own code, the log would take it for a refusal or for corrupt records.
  Fail(absl::InternalError(why.message()));
}

absl::Status DiskQueue::Abandon(const std::string& path) {
  Fail(absl::DeadlineExceededError(
      absl::StrCat(path, ": the disk did not respond within ", absl::ToInt64Milliseconds(timeout_), " ms")));
  return failure_;
}

bool DiskQueue::busy() const {
  Lock lock(mutex_);
  if (calls_.jobs.empty() && queries_.jobs.empty() && backlogs_.empty()) return false;
  if (failed_ || stalled_) return true;
  lock.unlock();
  return waiters_.AnyBlocked(kBriefWait);
}

void DiskQueue::Reset() {
  const Lock lock(mutex_);
  // A write may have failed since the caller asked busy(). Those after it must still be dropped.
  if (backlogs_.empty() && deferred_ == deferred_done_) failed_ = false;
}

// ---- how the loop waits ----

// Counts slices instead of reading a clock, so a process that was stopped loses at most one.
bool DiskQueue::Await(Lock& lock, absl::Duration limit, absl::FunctionRef<bool()> done) {
  while (limit > absl::ZeroDuration()) {
    if (progress_.wait_for(lock, absl::ToChronoMicroseconds(std::min(limit, kWaitSlice)), done)) return true;
    lock.unlock();
    if (waiters_.AnyBlocked(absl::ZeroDuration())) limit -= kWaitSlice;
    lock.lock();
  }
  return done();
}

bool DiskQueue::AwaitWriter(Lock& lock, absl::Duration limit, absl::FunctionRef<bool()> done) {
  if (done()) return true;
  urgent_ = true;
  lock.unlock();
  wake_writer_.notify_one();
  lock.lock();
  return Await(lock, limit, done);
}

bool DiskQueue::AwaitUnlessStalled(Lock& lock, absl::Duration limit, const After& writes) {
  const auto written = [&] { return !IsQueued(writes); };
  if (!stalled_ && !failed_) stalled_ = !AwaitWriter(lock, std::min(limit, timeout_), written);
  return written();
}

bool DiskQueue::Flush(const After& writes) {
  Lock lock(mutex_);
  if (writes.all ? deferred_ > deferred_done_ : writes.file->deferred_calls > 0) return false;
  return AwaitUnlessStalled(lock, kBriefWait, writes) && StatusOf(writes.file.get()).ok();
}

// ---- calls ----

absl::Status DiskQueue::Execute(const After& after, absl::FunctionRef<absl::Status()> work) {
  SYNOD_RETURN_IF_ERROR(Drain(after));
  absl::Status result = work();
  if (!storage::IsOutOfDescriptors(result)) return result;
  // Queued writes may hold the descriptors of closed files.
  SYNOD_RETURN_IF_ERROR(Drain({.all = true}));
  return work();
}

void DiskQueue::Enqueue(Lock& lock, Lane* lane, After after, Work work) {
  lane->jobs.push_back({[this, after = std::move(after), work = std::move(work)]() mutable {
    return Execute(after, [&] { return waiters_.Track([&] { return work(); }); });
  }});
  lock.unlock();
  lane->wake.notify_one();
  lock.lock();
}

absl::Status DiskQueue::AwaitResult(Lock& lock, Lane* lane, const std::string& path) {
  return Await(lock, timeout_, [lane] { return lane->jobs.empty(); }) ? lane->result : Abandon(path);
}

absl::Status DiskQueue::Call(const std::string& path, After after, Work work) {
  Lock lock(mutex_);
  // Without waiting for a write that hangs.
  SYNOD_RETURN_IF_ERROR(StatusOf(after.file.get()));
  if (!on_loop()) {
    progress_.wait(lock, [this, earlier = deferred_] { return deferred_done_ >= earlier; });
    lock.unlock();
    return Execute(after, [&] { return work(); });
  }
  Enqueue(lock, &calls_, std::move(after), std::move(work));
  return AwaitResult(lock, &calls_, path);
}

absl::Status DiskQueue::Query(const std::string& path, After after, Work work) {
  Lock lock(mutex_);
  if (!on_loop() || deferred_ == deferred_done_ || IsDeferred(path)) {
    lock.unlock();
    return Call(path, std::move(after), std::move(work));
  }
  SYNOD_RETURN_IF_ERROR(StatusOf(after.file.get()));
  Enqueue(lock, &queries_, std::move(after), std::move(work));
  return AwaitResult(lock, &queries_, path);
}

absl::Status DiskQueue::Change(std::vector<std::string> paths, std::shared_ptr<OpenFile> created, Work work) {
  const After after{.all = true, .below = paths.front().substr(0, paths.front().rfind('/') + 1)};
  // A nearly full disk must be able to refuse it (B12).
  if (!on_loop() || !write_behind_ || !HasAmpleSpace(paths.front(), kChunkOverheadBytes))
    return Call(paths.front(), after, std::move(work));
  Lock lock(mutex_);
  SYNOD_RETURN_IF_ERROR(StatusOf(nullptr));
  Enqueue(lock, &calls_, after, std::move(work));
  const absl::Duration limit = deferred_ == deferred_done_ ? kWaitSlice : absl::ZeroDuration();
  if (Await(lock, limit, [this] { return calls_.jobs.empty(); })) return calls_.result;
  DeferLast(std::move(paths), std::move(created), 0);
  return absl::OkStatus();
}

void DiskQueue::DeferLast(std::vector<std::string> paths, std::shared_ptr<OpenFile> file, uint64_t bytes) {
  if (file != nullptr) ++file->deferred_calls;
  ++deferred_;
  queued_bytes_ += bytes;
  Job& job = calls_.jobs.back();
  job.deferred = true;
  job.paths = std::move(paths);
  job.file = std::move(file);
  job.bytes = bytes;
}

// Whether a deferred call changes the file, or an entry of the directory.
bool DiskQueue::IsDeferred(const std::string& path) const {
  const auto concerns = [&path](const std::string& changed) {
    return changed.starts_with(path) && (changed.size() == path.size() || changed[path.size()] == '/');
  };
  return std::ranges::any_of(calls_.jobs, [&](const Job& job) { return std::ranges::any_of(job.paths, concerns); });
}

bool DiskQueue::MayOvertake() const {
  const Lock lock(mutex_);
  return !failed_ && deferred_ == deferred_done_ && calls_.jobs.size() < max_files_ / 8;
}

// The last close of a removed file writes to the disk. The loop's next call finds the descriptor free.
void DiskQueue::Close(std::shared_ptr<OpenFile> file) {
  {
    const Lock lock(mutex_);
    calls_.jobs.push_back({.work = [file = std::move(file)] { return absl::OkStatus(); }, .closes = true});
    if (calls_.lingering) return;
  }
  calls_.wake.notify_one();
}

void DiskQueue::RunJobs(Lane* lane) {
  while (true) {
    Lock lock(mutex_);
    const auto has_work = [&] { return stopping_ || !lane->jobs.empty(); };
    if (lane->lingering) lane->lingering = lane->wake.wait_for(lock, kCloseLinger, has_work);
    lane->wake.wait(lock, has_work);
    if (lane->jobs.empty()) return;
    Work work = std::exchange(lane->jobs.front().work, nullptr);
    lock.unlock();
    absl::Status result = work();
    // Nobody is left to repeat a deferred call, and its failure takes the directory offline.
    for (absl::Duration left = kDescriptorWait; storage::IsOutOfDescriptors(result); left -= kWaitSlice) {
      lock.lock();
      const bool repeat = lane->jobs.front().deferred && !stopping_ && left > absl::ZeroDuration();
      lock.unlock();
      if (!repeat) break;
      std::this_thread::sleep_for(absl::ToChronoMilliseconds(kWaitSlice));
      result = work();
    }
    waiters_.Release(std::move(work));
    lock.lock();
    Job job = std::move(lane->jobs.front());
    lane->jobs.pop_front();
    if (job.deferred) {
      if (!result.ok()) FailLate(result);
      if (job.file != nullptr) --job.file->deferred_calls;
      queued_bytes_ -= job.bytes;
      ++deferred_done_;
    }
    lane->lingering = job.closes;
    lane->result = std::move(result);
    lock.unlock();
    progress_.notify_all();
    if (job.file != nullptr) waiters_.Release(std::move(job.file));
  }
}

// ---- writes ----

DiskQueue::Backlog* DiskQueue::Find(const std::string& identity) const {
  const auto found = backlogs_.find(identity);
  return found == backlogs_.end() ? nullptr : found->second.get();
}

bool DiskQueue::IsQueued(const After& writes) const {
  if (writes.all) return !backlogs_.empty();
  const Backlog* const backlog = writes.file == nullptr ? nullptr : Find(writes.file->identity);
  return backlog != nullptr && backlog->chunks.front().offset < writes.end;
}

bool DiskQueue::HasAmpleSpace(const std::string& path, uint64_t bytes) {
  if (space_misjudged_) return false;
  uint64_t allowance = allowance_bytes_;
  if (allowance >= bytes && allowance_bytes_.compare_exchange_strong(allowance, allowance - bytes)) return true;
  const bool ample = base_->FreeSpace(storage::DirectoryOf(path)).value_or(0) >= kAmpleBytes + bytes;
  allowance_bytes_ = ample ? kAllowanceBytes : 0;
  return ample;
}

absl::Status DiskQueue::Write(const std::shared_ptr<OpenFile>& file, uint64_t offset,
                              absl::Span<const std::string_view> parts, const OwnedBytes& body) {
  size_t size = body.bytes.size();
  for (const std::string_view part : parts) size += part.size();
  if (size == 0) return status(file.get());
  const bool keeps = body.owner != nullptr && body.bytes.size() >= OwnedBytes::kMinKeptBytes;
  OwnedBytes kept = keeps ? body : OwnedBytes();
  std::string bytes;
  bytes.reserve(size - kept.bytes.size());
  for (const std::string_view part : parts) bytes.append(part);
  if (!keeps) bytes.append(body.bytes);
  const bool ample = HasAmpleSpace(file->path, size);

  Lock lock(mutex_);
  if (file->deferred_calls > 0) return WriteDeferred(lock, file, offset, std::move(bytes.append(kept.bytes)), ample);
  const auto fits = [&] {
    if (failed_ || backlogs_.empty()) return true;
    const Backlog* const backlog = Find(file->identity);
    return queued_bytes_ + size <= max_bytes_ &&
           (backlog == nullptr ? backlogs_.size() < max_files_ : backlog->chunks.back().end() == offset);
  };
  if (!AwaitWriter(lock, timeout_, fits)) return Abandon(file->path);
  const bool awaited = !ample && AwaitUnlessStalled(lock, kRefusalWait, {.file = file});
  SYNOD_RETURN_IF_ERROR(StatusOf(file.get()));
  std::unique_ptr<Backlog>& backlog = backlogs_[file->identity];
  if (backlog == nullptr) {
    backlog = std::make_unique<Backlog>();
    backlog->file = file;
  }
  backlog->chunks.push_back({offset, std::move(bytes), std::move(kept), ++writes_});
  queued_bytes_ += size + kChunkOverheadBytes;
  if (std::exchange(writer_idle_, false)) wake_writer_.notify_one();
  absl::Status result;
  if (awaited) {
    backlog->result = &result;
    if (!AwaitUnlessStalled(lock, kRefusalWait, {.file = file})) Find(file->identity)->result = nullptr;
  }
  return result;
}

absl::Status DiskQueue::WriteDeferred(Lock& lock, const std::shared_ptr<OpenFile>& file, uint64_t offset,
                                      std::string bytes, bool ample) {
  const uint64_t size = bytes.size() + kChunkOverheadBytes;
  const auto fits = [&] { return failed_ || calls_.jobs.empty() || queued_bytes_ + size <= max_bytes_; };
  if (!AwaitWriter(lock, timeout_, fits)) return Abandon(file->path);
  SYNOD_RETURN_IF_ERROR(StatusOf(file.get()));
  Enqueue(lock, &calls_, {.file = file},
          [file, offset, bytes = std::move(bytes)] { return file->file->WriteAt(offset, bytes); });
  if (calls_.jobs.empty() || !ample) return AwaitResult(lock, &calls_, file->path);
  DeferLast({file->path}, file, size);
  return absl::OkStatus();
}

// Writes the file's chunks up to number `last`, or waits for the thread that does. After a failure it drops them.
void DiskQueue::DrainFile(Lock& lock, const std::string& identity, uint64_t last) {
  while (Backlog* const backlog = Find(identity)) {
    std::deque<Chunk>& chunks = backlog->chunks;
    if (chunks.front().number > last) return;
    if (std::exchange(backlog->writing, true)) {
      progress_.wait(lock);
      continue;
    }
    const uint64_t offset = chunks.front().offset;
    std::vector<std::string_view> parts;
    size_t count = 0;
    for (; count < chunks.size() && chunks[count].offset - offset < kStepBytes; ++count) {
      for (const std::string_view part : chunks[count].parts()) {
        if (!part.empty()) parts.push_back(part);
      }
    }
    std::shared_ptr<OpenFile> file = backlog->file;
    absl::Status result = StatusOf(file.get());
    lock.unlock();
    if (result.ok()) result = waiters_.Track([&] { return file->file->Write(offset, parts); });
    lock.lock();
    if (backlog->result != nullptr) {
      *backlog->result = result;
    } else if (!result.ok()) {
      FailLate(result);
    }
    for (; count > 0; --count) {
      queued_bytes_ -= chunks.front().size() + kChunkOverheadBytes;
      chunks.pop_front();
    }
    backlog->writing = false;
    if (chunks.empty()) backlogs_.erase(identity);
    if (backlogs_.empty()) stalled_ = false;
    lock.unlock();
    progress_.notify_all();
    waiters_.Release(std::move(file));
    lock.lock();
  }
}

absl::Status DiskQueue::Drain(const After& after) {
  Lock lock(mutex_);
  const uint64_t last = writes_;
  if (after.all) {
    std::vector<std::string> identities;
    for (const auto& [identity, backlog] : backlogs_) {  // order-free: files are independent
      if (backlog->file->path.starts_with(after.below)) identities.push_back(identity);
    }
    for (const std::string& identity : identities) DrainFile(lock, identity, last);
  } else if (IsQueued(after)) {
    DrainFile(lock, after.file->identity, last);
  }
  return StatusOf(after.file.get());
}

void DiskQueue::RunWrites() {
  Lock lock(mutex_);
  while (!stopping_ || !backlogs_.empty()) {
    wake_writer_.wait(lock, [this] { return stopping_ || !writer_idle_; });
    const uint64_t writes = writes_;
    const bool woken = wake_writer_.wait_for(lock, kLinger, [this] { return stopping_ || urgent_; });
    urgent_ = false;
    lock.unlock();
    const auto began = std::chrono::steady_clock::now();
    Drain({.all = true}).IgnoreError();
    const bool quick = absl::FromChrono(std::chrono::steady_clock::now() - began) < kWaitSlice;
    lock.lock();
    if (woken) continue;
    if (quick && !urgent_) stalled_ = false;
    allowance_bytes_ = 0;  // others write to the disk too
    writer_idle_ = writes == writes_;
  }
}

std::optional<size_t> DiskQueue::CopyQueued(const OpenFile& file, uint64_t offset, size_t n, char* out) const {
  const Lock lock(mutex_);
  const Backlog* const backlog = Find(file.identity);
  if (backlog == nullptr) return n;
  const std::deque<Chunk>& chunks = backlog->chunks;
  const uint64_t end = offset + n;
  if (end > chunks.back().end()) return std::nullopt;
  auto chunk = std::partition_point(chunks.begin(), chunks.end(), [&](const Chunk& c) { return c.end() <= offset; });
  for (; chunk != chunks.end() && chunk->offset < end; ++chunk) {
    uint64_t at = chunk->offset;
    for (const std::string_view part : chunk->parts()) {
      const uint64_t from = std::max(offset, at);
      if (from < std::min(end, at + part.size())) part.copy(out + (from - offset), end - from, from - at);
      at += part.size();
    }
  }
  return std::clamp(chunks.front().offset, offset, end) - offset;
}

uint64_t DiskQueue::QueuedEnd(const OpenFile& file) const {
  const Lock lock(mutex_);
  const Backlog* const backlog = Find(file.identity);
  return backlog == nullptr ? 0 : backlog->chunks.back().end();
}

void DiskQueue::CheckInvariants() const {
  const Lock lock(mutex_);
  uint64_t bytes = 0;
  for (const auto& [identity, backlog] : backlogs_) {  // order-free: a sum
    SYNOD_CHECK(!backlog->chunks.empty() && backlog->file->identity == identity) << backlog->file->path;
    const Chunk* last = nullptr;
    for (const Chunk& chunk : backlog->chunks) {
      SYNOD_CHECK(last == nullptr || (last->end() == chunk.offset && last->number < chunk.number))
          << backlog->file->path;
      SYNOD_CHECK_LE(chunk.number, writes_);
      bytes += chunk.size() + kChunkOverheadBytes;
      last = &chunk;
    }
    SYNOD_CHECK(backlog->result == nullptr || backlog->chunks.size() == 1) << backlog->file->path;
  }
  uint64_t deferred = 0;
  for (const Job& job : calls_.jobs) {
    SYNOD_CHECK(job.file == nullptr || (job.deferred && job.file->deferred_calls > 0));
    deferred += job.deferred ? 1 : 0;
    bytes += job.bytes;
  }
  SYNOD_CHECK_EQ(deferred_ - deferred_done_, deferred);
  SYNOD_CHECK_EQ(queued_bytes_, bytes);
  SYNOD_CHECK(!failed_ || (failures_ > 0 && !failure_.ok()));
}

}  // namespace synod::broker::disk
