// What the partition logs of a log directory share: the bound on open files, the free space, and the thread that
// removes what is no longer needed.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "broker/log/disk_space.h"
#include "broker/log/downgrade_guard.h"
#include "broker/log/evicting_file_system.h"
#include "broker/log/volume.h"
#include "coordinator/base/executor.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

class WriteAheadLog;

// Loop thread only. Outlives the logs that use it.
class LogFiles {
 public:
  // Partitions must not need a descriptor each. The cache of open files holds an eighth of the
  // process's limit, and at most this many.
  static constexpr size_t kMaxOpen = 20000;

  // `worker` removes files, which takes long when they are large; null: the caller's thread does. `guard` is that
  // of the file system, if it has one. All must outlive this object.
  explicit LogFiles(storage::FileSystem* file_system, Executor* worker = nullptr, size_t max_open = kMaxOpen,
                    StallGuard* guard = nullptr);
  LogFiles(const LogFiles&) = delete;

  // For any thread.
  storage::FileSystem* file_system() const { return file_system_; }
  // For the loop: closes cached files when descriptors run out.
  storage::FileSystem* loop_file_system() { return &loop_file_system_; }
  DiskSpace* space() { return &space_; }
  const DiskSpace& space() const { return space_; }
  size_t max_open() const { return max_open_; }
  Executor* worker() const { return worker_; }
  StallGuard* guard() const { return guard_; }
  // Null: the directory has none.
  WriteAheadLog* wal() const { return wal_; }
  void set_wal(WriteAheadLog* wal) { wal_ = wal; }
  // See WriteAheadLog::Release.
  absl::Status ReleaseFromWal(const std::string& partition_directory);
  // Records that wait to be sent from their file keep it open, so each holds one of these. Null: too many do.
  std::shared_ptr<const void> TakeSendSlot() const {
    return static_cast<size_t>(send_slots_.use_count()) <= max_open_ / 2 ? send_slots_ : nullptr;
  }
  // How often descriptors ran out.
  uint64_t descriptor_shortages() const { return descriptor_shortages_; }
  // Measures the free space, sets the pace of removals, and repeats those that found no free descriptor. Call about
  // once a second.
  void Poll();
  // Call before a transactional batch or a marker is stored there: see DowngradeGuard::Raise.
  absl::Status PreventDowngrade(const std::string& partition_directory) {
    return downgrade_guard_.Raise(&loop_file_system_, partition_directory);
  }
  // A number that no other call in this process returned: names a file here, or a directory on its way out.
  uint64_t NewId() { return ++last_id_; }

  // The file known as `id`, opened for reading and writing at `path()` if it is not open.
  absl::StatusOr<std::shared_ptr<storage::File>> Get(uint64_t id, absl::FunctionRef<std::string()> path);
  // Null: it is not open.
  std::shared_ptr<storage::File> Find(uint64_t id) const;
  // A file just created.
  void Put(uint64_t id, std::shared_ptr<storage::File> file);
  // Closes it, unless somebody still holds it.
  void Drop(uint64_t id);
  // Closes every cached file that nobody else holds.
  void DropAll();
  // Descriptors have run out: counts and logs that, and calls DropAll.
  void OnOutOfDescriptors();

  // A partition directory goes; its name is free when this returns. What a stop left of it has a name that IsDiscarded
  // knows, which is no topic's.
  absl::Status Discard(const std::string& directory);
  // The same for one that is kept as `target`. The loop syncs nothing: the worker does that afterwards.
  absl::Status DiscardInto(const std::string& directory, const std::string& target);
  std::string NewDiscardedPath(const std::string& parent);
  static bool IsDiscarded(std::string_view name) { return !name.empty() && name[0] == '~'; }
  // A file or a whole directory goes, soon. What cannot be removed is met again by the next start, and removed then.
  void RemoveLater(std::string path);

 private:
  struct Open {
    uint64_t id;
    std::shared_ptr<storage::File> file;
  };
  struct Removal {
    enum class State : uint8_t { kRunning, kDone, kToRepeat };
    std::string path;
    int polls = 0;                               // since it was asked for
    std::atomic<State> state = State::kRunning;  // set by the worker
  };
  void StartRemoval(const std::shared_ptr<Removal>& removal);

  storage::FileSystem* const file_system_;
  EvictingFileSystem loop_file_system_;
  DiskSpace space_;
  DowngradeGuard downgrade_guard_;
  Executor* const worker_;
  StallGuard* const guard_;
  WriteAheadLog* wal_ = nullptr;
  const size_t max_open_;
  const std::shared_ptr<const void> send_slots_ = std::make_shared<char>();
  uint64_t last_id_ = 0;
  uint64_t descriptor_shortages_ = 0;
  std::list<std::shared_ptr<Removal>> removals_;
  std::list<Open> recent_;  // the last used first
  absl::flat_hash_map<uint64_t, std::list<Open>::iterator> by_id_;
};

// Removes a file, or a directory with all that it holds. OK if there is none.
absl::Status RemoveTree(storage::FileSystem* file_system, const std::string& path);

// Creates or overwrites a file, without a sync. After a shortage the file is absent.
absl::Status WriteFile(storage::FileSystem* file_system, const std::string& path, std::string_view bytes);

// Opens, syncs and closes a file; any thread. OK if it has been removed. The only shortage is that of a descriptor,
// before the sync.
absl::Status SyncPath(storage::FileSystem* file_system, const std::string& path);

// Replaces the file `path` by one that holds `bytes`: it is either the old or the new one whenever the power fails.
// `durable`: the new one from the return on. After a shortage it is the old one.
absl::Status ReplaceFile(storage::FileSystem* file_system, const std::string& path, std::string_view bytes,
                         bool durable);

}  // namespace synod::broker::log
