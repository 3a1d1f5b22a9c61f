// What the loop has asked of one disk, and the threads that do it. The inner part of GuardedFileSystem.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "broker/disk/disk_waiters.h"
#include "coordinator/base/owned_bytes.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::disk {

// A file of the base file system.
struct OpenFile {
  std::unique_ptr<storage::File> file;
  std::string path;
  std::string identity;   // the same for all descriptors of a file
  uint64_t failures = 0;  // DiskQueue::failures before it was opened
  // Its creation and its writes since then, while they are deferred. Until it is 0, only calls may use the file.
  std::atomic<uint32_t> deferred_calls = 0;
};

// Waking a thread costs more than a small write. So a write is left to the first thread that needs it, usually the one
// that syncs the file. The writer thread takes the rest. Calls have a second thread, so that files can be opened and
// read while a write hangs. They run in order. A change that the loop stops waiting for is *deferred*: other threads
// wait for it, and a third thread runs the queries that it does not concern.
// Any thread, unless noted. The mutex is never held during a call of the disk.
class DiskQueue {
 public:
  using Work = absl::AnyInvocable<absl::Status()>;
  // The queued writes that must precede a call: all, or those of `file` if they begin before byte `end`.
  struct After {
    bool all = false;
    std::shared_ptr<OpenFile> file = nullptr;
    uint64_t end = UINT64_MAX;
    std::string below = {};  // limits `all` to the files whose paths begin with this
  };

  DiskQueue(storage::FileSystem* base, uint64_t max_bytes) : base_(base), max_bytes_(max_bytes) {}

  // The calling thread is the loop until Stop, which completes all work.
  void Start();
  void Stop();
  bool on_loop() const { return loop_.load() == std::this_thread::get_id(); }

  // `work` must own what it uses, because the loop may abandon it. `path` is for the error message.
  absl::Status Call(const std::string& path, After after, Work work);
  // The same for work that changes nothing.
  absl::Status Query(const std::string& path, After after, Work work);
  // The same for work that creates, renames or removes `paths` after the queued writes in their directory, and may be
  // deferred. `created` is the file that it opens, or null.
  absl::Status Change(std::vector<std::string> paths, std::shared_ptr<OpenFile> created, Work work);
  // Copies the queued bytes of a range to their place in `out`, and returns how many bytes precede them.
  // Nothing: the range goes on after them.
  std::optional<size_t> CopyQueued(const OpenFile& file, uint64_t offset, size_t n, char* out) const;
  // 0 if the file has no queued writes.
  uint64_t QueuedEnd(const OpenFile& file) const;
  // A file that was open during a failure may lack writes, so it stays failed after Reset.
  absl::Status status(const OpenFile* file = nullptr) const;
  uint64_t failures() const;
  void CheckInvariants() const;

  // Loop thread only; see also StallGuard.
  // Writes `parts`, which it copies, and then `body`, which it keeps if that is large and has an owner.
  absl::Status Write(const std::shared_ptr<OpenFile>& file, uint64_t offset, absl::Span<const std::string_view> parts,
                     const OwnedBytes& body);
  // Whether a call may skip the queue: the disk works, and only a few files wait there to be closed.
  bool MayOvertake() const;
  void Close(std::shared_ptr<OpenFile> file);
  bool Flush(const After& writes);
  void SetTimeout(absl::Duration timeout) { timeout_ = timeout; }
  void SetWriteBehind(bool allowed) { write_behind_ = allowed; }
  bool busy() const;
  void Reset();

 private:
  using Lock = std::unique_lock<std::mutex>;
  struct Chunk {
    uint64_t offset;
    std::string copied;
    OwnedBytes kept;  // follows `copied`
    uint64_t number;  // among all writes
    uint64_t size() const { return copied.size() + kept.bytes.size(); }
    uint64_t end() const { return offset + size(); }
    std::array<std::string_view, 2> parts() const { return {copied, kept.bytes}; }
  };
  // The queued writes of a file: at least one, and each begins where the previous one ends.
  struct Backlog {
    std::shared_ptr<OpenFile> file;
    std::deque<Chunk> chunks;
    bool writing = false;
    absl::Status* result = nullptr;  // set while the loop waits for the only chunk
  };

  struct Job {
    Work work;
    std::vector<std::string> paths = {};
    bool closes = false;
    bool deferred = false;
    std::shared_ptr<OpenFile> file = nullptr;  // counts it in deferred_calls
    uint64_t bytes = 0;                        // of queued_bytes_
  };
  // A thread that runs jobs in order. The loop waits only for the last.
  struct Lane {
    std::deque<Job> jobs;    // the first stays while it runs
    bool lingering = false;  // it looks for jobs again soon without being woken
    absl::Status result;
    std::condition_variable wake;
    std::thread thread;
  };

  absl::Status Drain(const After& after);
  absl::Status Execute(const After& after, absl::FunctionRef<absl::Status()> work);
  bool HasAmpleSpace(const std::string& path, uint64_t bytes);
  void RunJobs(Lane* lane);
  void RunWrites();

  // These require the mutex. Those that take the lock release it meanwhile.
  Backlog* Find(const std::string& identity) const;
  bool IsQueued(const After& writes) const;
  absl::Status StatusOf(const OpenFile* file) const;
  void Fail(absl::Status why);
  void FailLate(const absl::Status& why);
  absl::Status Abandon(const std::string& path);
  void Enqueue(Lock& lock, Lane* lane, After after, Work work);
  absl::Status AwaitResult(Lock& lock, Lane* lane, const std::string& path);
  void DeferLast(std::vector<std::string> paths, std::shared_ptr<OpenFile> file, uint64_t bytes);
  bool IsDeferred(const std::string& path) const;
  absl::Status WriteDeferred(Lock& lock, const std::shared_ptr<OpenFile>& file, uint64_t offset, std::string bytes,
                             bool ample);
  void DrainFile(Lock& lock, const std::string& identity, uint64_t last);
  bool Await(Lock& lock, absl::Duration limit, absl::FunctionRef<bool()> done);
  bool AwaitWriter(Lock& lock, absl::Duration limit, absl::FunctionRef<bool()> done);
  bool AwaitUnlessStalled(Lock& lock, absl::Duration limit, const After& writes);

  storage::FileSystem* const base_;
  const uint64_t max_bytes_;
  std::atomic<std::thread::id> loop_{std::thread::id()};
  std::atomic<uint64_t> allowance_bytes_ = 0;  // may be queued before the free space is measured again
  std::atomic<bool> space_misjudged_ = false;  // a queued write found no space, for example because of a quota
  DiskWaiters waiters_;
  absl::Duration timeout_ = absl::InfiniteDuration();
  bool write_behind_ = false;
  uint64_t max_files_ = 0;  // each backlog holds a descriptor
  std::thread writer_;

  mutable std::mutex mutex_;  // guards the following
  std::condition_variable wake_writer_;
  std::condition_variable progress_;
  Lane calls_;
  Lane queries_;           // used while calls are deferred
  uint64_t deferred_ = 0;  // so far
  uint64_t deferred_done_ = 0;
  absl::flat_hash_map<std::string, std::unique_ptr<Backlog>> backlogs_;  // by identity
  uint64_t queued_bytes_ = 0;
  uint64_t writes_ = 0;
  absl::Status failure_;  // the latest
  uint64_t failures_ = 0;
  bool failed_ = false;
  bool stalled_ = false;  // the loop gave up waiting for a write, and the disk has not caught up
  bool urgent_ = false;   // the writer must not linger
  bool writer_idle_ = true;
  bool stopping_ = false;
};

}  // namespace synod::broker::disk
