// Replicas that the cluster does not list and that nobody deleted (B9). Each is kept as quarantine/TOPIC_ID/NAME in the
// log directory and reported in the ensemble, until its topic id returns or gets a tombstone.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/log/log_files.h"
#include "broker/log/partition_log.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "broker/replication/replica_journal.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::replication {

// Loop thread only. Errors are those of the file system.
class Quarantine {
 public:
  using Log = cluster::QuarantineReport::Log;
  using Contents = std::map<std::pair<TopicId, TopicPartition>, Log>;
  // None is null; all outlive the object.
  struct Parts {
    const BrokerOptions* options = nullptr;
    const Clock* clock = nullptr;
    Executor* loop = nullptr;
    log::LogFiles* log_files = nullptr;
    cluster::Store* store = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const ReplicaJournal* journal = nullptr;
  };
  explicit Quarantine(const Parts& parts) : parts_(parts), files_(parts.log_files->loop_file_system()) {}
  Quarantine(const Quarantine&) = delete;

  static Log Summarize(const log::PartitionLog& log);

  // Finds what earlier runs left. Once, before anything else.
  absl::Status Load();
  // Moves the replica's directory here. An empty `id`: its files name no topic, and it gets an id of its own. Without
  // `summary` the log is opened to make one.
  absl::Status Add(const TopicPartition& name, TopicId id, std::optional<Log> summary);
  // Moves it here under an id of its own, so that it never returns by itself (K12).
  absl::Status SetAside(const TopicPartition& name);
  bool Has(const TopicPartition& name, const TopicId& id) const;
  // Moves it back. REQUIRES: Has, and the log directory has nothing under its name.
  absl::Status Restore(const TopicPartition& name, const TopicId& id);
  // Erases the replicas of every topic id that has a tombstone.
  absl::Status EraseDeleted();
  // Reads the logs again that a full disk or a lack of descriptors kept from being read.
  void RetryUnread();
  // Brings this broker's reports in the ensemble up to date, if they may differ. Call it after each step of a complete
  // image; `image_changed`: a report in the image may have changed.
  void Report(const std::string& log_dir_id, bool image_changed);

  const Contents& contents() const { return contents_; }

 private:
  std::string FolderOf(const TopicId& id) const;
  Log ReadSummary(const TopicPartition& name, const TopicId& id);
  // Reads a replica's entry of contents_ from its directory.
  void LoadReplica(const TopicPartition& name, const TopicId& id);
  TopicId MakeUpId(const std::string& topic) const;
  cluster::QuarantineReports WantedReports() const;
  void WriteReports();

  const Parts parts_;
  storage::FileSystem* const files_;
  Contents contents_;
  std::set<Contents::key_type> unread_;  // for RetryUnread
  int64_t loaded_ms_ = 0;
  std::string log_dir_id_;
  bool report_due_ = true;
  bool reporting_ = false;
  int64_t reported_zxid_ = 0;  // the image shows the last write from here on
  TaskScope scope_;
};

// Moves every replica that names its topic to quarantine. For a log directory without meta.properties: it may have
// belonged to another broker id, so a state that does not list this broker is no reason to erase anything in it.
absl::Status QuarantineAllReplicas(storage::FileSystem* files, const std::string& log_dir);

}  // namespace synod::broker::replication
