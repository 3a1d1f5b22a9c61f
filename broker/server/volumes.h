// The real disks behind log.dirs: a guarded file system and threads for each (B23).
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "broker/disk/guarded_file_system.h"
#include "broker/log/volume.h"
#include "broker/server/config.h"
#include "broker/server/directory_set.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/stall_tracker.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/runtime/files/sync_pool.h"
#include "coordinator/runtime/process/worker_thread.h"

namespace synod::broker::server {

// 128 random bits, written as Kafka writes ids: for a new log directory or cluster.
std::string FreshId();

// Loop thread only. It outlives the node.
class Volumes {
 public:
  // Returns the errors of DirectorySet::Open. One of several disks that does not respond counts as unreadable.
  absl::Status Open(const BrokerConfig& config, std::function<std::string()> fresh_id, Executor* loop,
                    StallTracker* sync_stalls);

  DirectorySet* directories() { return directories_.get(); }
  // The paths that Open could lock, in the order of log.dirs.
  std::vector<std::string> UsablePaths() const;
  // For the node: DirectorySet::first, then the others in the order of log.dirs.
  std::vector<log::Volume> List();

  // From now on the guards bound the calling thread's waits for a disk.
  void BindLoopThread();
  // Call before the node is destroyed. Like the destructor, it waits for running tasks: if a disk hangs, the time limit
  // of process/signals.h ends the process.
  void StopWorkers();

 private:
  struct Disk {
    explicit Disk(storage::FileSystem* posix) : files(posix) {}

    std::string path;
    log::WalOptions wal;
    disk::GuardedFileSystem files;
    std::unique_ptr<storage::SyncPool> syncs;
    process::WorkerThread worker;
    process::WorkerThread reads;
  };

  storage::PosixFileSystem posix_;
  std::unique_ptr<DirectorySet> directories_;
  std::deque<Disk> disks_;
};

}  // namespace synod::broker::server
