// What this broker knows of its partitions' leaders and replicas, kept on its own disk so that it survives a restore of
// the ensemble (K10, docs/internals/formats/replica_journal.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/recovery_records.h"
#include "broker/cluster/rollback_mark.h"
#include "broker/model/ids.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/files/file.h"
#include "coordinator/runtime/files/sync_runner.h"

namespace synod::broker::replication {

// Loop thread only. All changes of one turn of the loop, or made during a sync, share one write and one sync on the
// runner. The file stays open and has space allocated ahead, so a full disk or a lack of descriptors rarely matters;
// if it does, the write is repeated later (B12).
class ReplicaJournal {
 public:
  using Key = std::pair<TopicId, int32_t>;

  // None is null; all outlive the object.
  struct Parts {
    storage::FileSystem* files = nullptr;
    storage::SyncRunner* runner = nullptr;
    Executor* loop = nullptr;
    std::function<void(const Key&)> on_synced;
    std::function<void(absl::Status)> on_fatal;
  };

  ReplicaJournal(Parts parts, const std::string& log_dir);
  ReplicaJournal(const ReplicaJournal&) = delete;

  // Once, before anything else. A missing file is an empty journal, and damaged lines are skipped.
  absl::Status Load();
  // Takes over the entries that are newer in another log directory's journal.
  void Merge(const ReplicaJournal& other);
  // Releases the file. The entries can still be read.
  void Close() {
    scope_.Cancel();
    file_.reset();
  }

  // The latest entry, and the latest one that this process has synced. An entry with kNoEpoch: there is none.
  const cluster::JournalEntry& Latest(const Key& key) const;
  const cluster::JournalEntry& Synced(const Key& key) const;
  // The number of the topic's highest partition that has an entry; -1: none has.
  int32_t LastPartition(const TopicId& topic) const;

  // Records a trusted state. One without a leader, or older than the entry, is ignored.
  void Note(const Key& key, const cluster::PartitionInfo& info, const cluster::Cleanup& cleanup);
  // Removes the entries of deleted topics.
  void ForgetDeleted(const cluster::ClusterImage& image);

  // The latest rollback mark (K15), and the latest one that this process has synced.
  const cluster::RollbackMark& mark() const { return mark_; }
  const cluster::RollbackMark& synced_mark() const { return synced_mark_; }
  // `on_synced` replaces that of the last call, and runs each time a mark has been synced.
  void NoteMark(const cluster::RollbackMark& mark, std::function<void(const cluster::RollbackMark&)> on_synced);

 private:
  class File;
  struct Slot {
    cluster::JournalEntry latest;
    cluster::JournalEntry synced;
  };
  using Batch = std::vector<std::pair<Key, cluster::JournalEntry>>;

  void FlushAfter(absl::Duration delay);
  void Flush();
  void OnFlushed(const Batch& batch, const cluster::RollbackMark& mark, const absl::Status& status);

  const Parts parts_;
  std::shared_ptr<File> file_;  // the runner's while flushing_
  const cluster::JournalEntry none_{};
  std::map<Key, Slot> slots_;
  std::set<Key> unsynced_;
  cluster::RollbackMark mark_;
  cluster::RollbackMark synced_mark_;
  std::function<void(const cluster::RollbackMark&)> on_mark_synced_;
  size_t lines_ = 0;  // in the file
  bool flushing_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
