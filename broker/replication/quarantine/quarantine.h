// Replicas that the cluster does not list and that nobody deleted (B9). Each is kept as quarantine/TOPIC_ID/NAME in the
// log directory and reported in the ensemble, until its topic id returns or gets a tombstone.
// Records that a replica truncated are kept in the same way, as a topic of their own, but for a limited time (B28).
// So are the replicas of a deleted topic, while its tombstone says so (B30).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/log/log_files.h"
#include "broker/log/partition_log.h"
#include "broker/model/ids.h"
#include "coordinator/base/clock.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::replication {

// Loop thread only. Errors are those of the file system.
class Quarantine {
 public:
  using Log = cluster::QuarantineReport::Log;
  using Contents = std::map<std::pair<TopicId, TopicPartition>, Log>;
  // Truncated records on their way here.
  struct Truncated {
    TopicPartition name;
    TopicId id;
    int64_t time_ms = 0;
    std::string folder;  // takes the directory `name`; Load removes it
  };
  // None is null; all outlive the object.
  struct Parts {
    BrokerId self;
    std::string log_dir;
    const Clock* clock = nullptr;
    log::LogFiles* log_files = nullptr;
    const cluster::ClusterImage* image = nullptr;
  };
  explicit Quarantine(const Parts& parts) : parts_(parts), files_(parts.log_files->loop_file_system()) {}
  Quarantine(const Quarantine&) = delete;

  static Log Summarize(const log::PartitionLog& log);

  // Finds what earlier runs left. Before anything else, and when the directory is opened again.
  absl::Status Load();
  // Moves the replica's directory here. An empty `id`: its files name no topic, and it gets an id of its own. Without
  // `summary` the log is opened to make one.
  absl::Status Add(const TopicPartition& name, TopicId id, std::optional<Log> summary);
  // Moves it here under an id of its own, so that it never returns by itself (K12).
  absl::Status SetAside(const TopicPartition& name);
  bool Has(const TopicPartition& name, const TopicId& id) const;
  // Moves it back. REQUIRES: Has, and the log directory has nothing under its name.
  absl::Status Restore(const TopicPartition& name, const TopicId& id);
  // Erases the replicas of every topic id that has a tombstone, unless they are to be kept.
  absl::Status EraseDeleted();
  // Erases all replicas of one topic id.
  absl::Status Erase(const TopicId& id, const char* reason);
  // Reads the logs again that a shortage or a read error kept from being read.
  void RetryUnread();
  // Whether the contents may have changed since the last call.
  bool TakeChanged() { return std::exchange(changed_, false); }

  // ---- deleted topics ----
  // As Add, but the loop waits for no sync.
  absl::Status AddDeleted(const TopicPartition& name, const TopicId& id, std::optional<Log> summary);
  // Durably gives a replica of contents() another topic id and name.
  absl::Status Relabel(const Contents::key_type& from, const Contents::key_type& to);

  // ---- truncated records ----
  Truncated PlanTruncated(const TopicPartition& source);
  // Durably notes the time in the folder. Any thread.
  static absl::Status MarkTruncated(storage::FileSystem* files, const Truncated& entry);
  // Gives the complete folder its final name, which is durable after a sync of root().
  absl::Status AddTruncated(const Truncated& entry, const Log& summary);
  // Erases those that are older than `retention` and were not adopted. Only with a complete image.
  absl::Status EraseExpired(absl::Duration retention);
  // Those of contents(), with the time at which they were set aside.
  const std::map<Contents::key_type, int64_t>& truncated() const { return truncated_; }
  // Whether one of those is from a log of this name that ended at `end_offset` or later.
  bool HasTruncated(const TopicPartition& source, int64_t end_offset) const;

  const Contents& contents() const { return contents_; }
  std::string root() const;

 private:
  std::string FolderOf(const TopicId& id) const;
  Log ReadSummary(const TopicPartition& name, const TopicId& id);
  // Reads a replica's entry of contents_ from its directory.
  void LoadReplica(const TopicPartition& name, const TopicId& id);
  void Forget(const Contents::key_type& key);
  TopicId MakeUpId(const std::string& topic) const;

  const Parts parts_;
  storage::FileSystem* const files_;
  Contents contents_;
  std::map<Contents::key_type, int64_t> truncated_;
  int64_t last_truncated_ms_ = 0;
  std::set<Contents::key_type> unread_;  // for RetryUnread
  int64_t loaded_ms_ = 0;
  bool changed_ = false;
};

// Moves every replica that names its topic to quarantine. For a log directory without meta.properties: it may have
// belonged to another broker id, so a state that does not list this broker is no reason to erase anything in it.
absl::Status QuarantineAllReplicas(storage::FileSystem* files, const std::string& log_dir);

}  // namespace synod::broker::replication
