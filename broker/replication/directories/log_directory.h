// One entry of log.dirs: what its replicas share, and whether it is online, slow or offline (B23).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/losses.h"
#include "broker/log/group_commit.h"
#include "broker/log/log_files.h"
#include "broker/log/volume.h"
#include "broker/model/options.h"
#include "broker/replication/directories/disk_monitor.h"
#include "broker/replication/high_watermarks.h"
#include "broker/replication/quarantine/quarantine.h"
#include "broker/replication/quarantine/replica_journal.h"
#include "coordinator/base/clock.h"

namespace synod::broker::replication {

// Below a log directory (B25): unfinished copies of replicas, and complete ones that are changing places.
inline constexpr char kCopyFolder[] = "/moves/copy";
inline constexpr char kReadyFolder[] = "/moves/ready";
inline constexpr char kLossesFile[] = "/losses";  // of LossReporter

// Loop thread only.
class LogDirectory {
 public:
  // None is null; all outlive the object.
  struct Parts {
    const BrokerOptions* options = nullptr;
    const Clock* clock = nullptr;
    Executor* loop = nullptr;
    const cluster::ClusterImage* image = nullptr;
    std::function<void(const ReplicaJournal::Key&)> on_journal_synced;
    // Called inside Fail. False: the broker is ending instead.
    std::function<bool(const absl::Status&)> may_go_offline;
    // These have a turn of the loop to themselves.
    std::function<void(LogDirectory*)> on_offline;  // must close its logs
    std::function<void()> on_reopened;
    std::function<void()> on_speed_changed;
    cluster::LossSink* losses = nullptr;
  };
  // What was found when it was opened. Its users keep this up to date.
  struct Contents {
    bool known = false;                          // false: it has never been opened
    std::map<TopicPartition, TopicId> replicas;  // at least those that are there; an empty id was not read yet
    std::set<TopicPartition> copies;             // left in kCopyFolder
    std::set<TopicPartition> ready;              // in kReadyFolder
    HighWatermarks high_watermarks;
    HighWatermarks unacknowledged;       // Partition::unacknowledged_from at the last graceful stop
    std::string losses;                  // the text of kLossesFile, until it is taken
    std::set<std::string> corrupt_wals;  // names of the write-ahead logs that a replay has set aside
    int64_t counter = 0;                 // of DiskCounter
    bool clean = false;                  // its logs were closed in order
    bool all_opened = false;             // every log has been opened since
  };

  // Of its replicas, since the broker started (B44).
  struct Repairs {
    uint64_t count = 0;  // rounds that replaced damaged records
    uint64_t bytes = 0;  // fetched for them
  };

  // `count`: how many directories the broker has.
  LogDirectory(Parts parts, log::Volume volume, size_t count);
  LogDirectory(const LogDirectory&) = delete;

  // After an error it is offline, and opens when it can.
  absl::Status Start();
  // From now on it is not opened again, and its logs sync their own files.
  void Stop() {
    stopped_ = true;
    syncs_.StopSharing();
  }
  // A write or sync has failed. Nothing counts as synced any more, and nobody may write until it is open again.
  void Fail(const absl::Status& why);
  // For whoever acknowledges without a sync. False: the appends may not even survive the process, so sync after all.
  bool Flush() const { return volume_.guard == nullptr || volume_.guard->Flush(); }
  // Before a replica is created or given up: an unmounted disk looks empty, and its mount point takes writes.
  absl::Status CheckMounted() const;
  // The same for a replica that was not found, which an I/O error may be hiding.
  absl::Status CheckMissing(const TopicPartition& name);
  // All its logs were closed cleanly. The next start finds `unacknowledged` in its contents.
  absl::Status MarkClean(HighWatermarks unacknowledged);
  // By the stored high watermark of a replica that is not open yet.
  bool HadRecords(const TopicPartition& name, const TopicId& topic_id);
  // Whether the replica had records, and its directory has neither them nor a checkpoint that would show the loss.
  absl::StatusOr<bool> WasEmptied(const TopicPartition& name, const TopicId& topic_id);

  const std::string& path() const { return volume_.path; }
  std::string PathOf(const TopicPartition& name, const char* folder = "") const;
  const log::Volume& volume() const { return volume_; }
  bool is_open() const { return failure_.ok(); }
  bool slow() const { return is_open() && monitor_.slow(); }
  int32_t reported_sync_ms() const;  // for DiskReport::sync_ms
  // Open, and a call on the loop is not expected to wait.
  bool responsive() const { return is_open() && (volume_.guard == nullptr || !volume_.guard->busy()); }
  bool cordoned() const;
  const char* state() const;
  // Why it is not online.
  std::string problem() const;
  uint64_t failures() const { return failures_; }

  BrokerId broker() const { return parts_.options->id; }
  const cluster::ClusterImage& image() const { return *parts_.image; }
  cluster::LossSink* losses() const { return parts_.losses; }
  Executor* loop() const { return parts_.loop; }
  Repairs* repairs() { return &repairs_; }
  Contents* contents() { return &contents_; }
  log::LogFiles* log_files() { return &log_files_; }
  storage::FileSystem* files() { return log_files_.loop_file_system(); }
  storage::SyncRunner* runner() { return &monitor_; }
  log::GroupCommit* syncs() { return &syncs_; }
  ReplicaJournal* journal() { return journal_.get(); }
  Quarantine* quarantine() { return &quarantine_; }

 private:
  std::unique_ptr<ReplicaJournal> NewJournal();
  absl::Status Open();
  absl::Status StartWal();
  void Tick();
  void UpdateGuard();
  void Probe();
  void OnProbed(absl::Status status);

  const Parts parts_;
  const log::Volume volume_;
  const bool alone_;
  DiskMonitor monitor_;
  log::LogFiles log_files_;
  log::GroupCommit syncs_;
  std::unique_ptr<ReplicaJournal> journal_;
  Quarantine quarantine_;
  Contents contents_;
  Repairs repairs_;
  absl::Status failure_;
  uint64_t failures_ = 0;
  bool draining_ = false;  // the worker may still change files of the closed logs
  bool has_meta_properties_ = false;
  bool wal_postponed_ = false;
  bool probing_ = false;
  bool stopped_ = false;
  // By the monitor's time.
  absl::Duration failed_at_;
  absl::Duration reopen_at_;
  absl::Duration patient_until_;
  absl::Duration probe_time_;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
