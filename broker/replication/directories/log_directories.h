// All log directories of a broker: where a replica is, and where a new one belongs (B24).
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/replication/directories/log_directory.h"

namespace synod::broker::replication {

// Loop thread only.
class LogDirectories {
 public:
  LogDirectories(const LogDirectory::Parts& parts, const std::vector<log::Volume>& volumes);

  // An error: none could be opened.
  absl::Status Start();
  // After one was opened: brings the journals up to date, and completes moves that were interrupted while switching.
  void Reconcile();

  auto begin() const { return all_.begin(); }
  auto end() const { return all_.end(); }
  size_t size() const { return all_.size(); }
  size_t open_count() const;
  bool all_open() const { return open_count() == all_.size(); }
  // Null: it is not in log.dirs.
  LogDirectory* Find(std::string path) const;
  // Every open directory has the whole journal.
  const ReplicaJournal& journal() const;
  Quarantine::Contents quarantined() const;

  // The directory that has the replica, or else the one to create it in. Null: it is, or may be, in an offline one.
  // `is_new`: it cannot be in one that was never opened. The only error is a shortage.
  absl::StatusOr<LogDirectory*> Locate(const TopicPartition& name, const TopicId& id, bool is_new);
  // For a replica that is not here yet.
  void Prefer(const TopicPartition& name, LogDirectory* directory) { preferred_[name] = directory; }
  // Whether the directory may get a replica now. Before the first one outside the first directory, this keeps older
  // releases from starting on that alone.
  bool Admit(LogDirectory* directory);

 private:
  void PreventDowngrade();
  LogDirectory* Place(const TopicPartition& name);

  const cluster::ClusterImage* const image_;
  std::vector<std::unique_ptr<LogDirectory>> all_;
  std::map<TopicPartition, LogDirectory*> preferred_;
};

}  // namespace synod::broker::replication
