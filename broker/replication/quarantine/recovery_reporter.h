// Tells the controller what this broker has of partitions that are untrusted (K11) or await a comparison of their logs
// (B26), and revokes states that its journal contradicts.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/recovery_records.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"
#include "broker/replication/directories/log_directories.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Loop thread only. One write at a time.
class RecoveryReporter {
 public:
  // None is null; all outlive the object.
  struct Parts {
    BrokerId self;
    Executor* loop = nullptr;
    cluster::Store* store = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const LogDirectories* directories = nullptr;
    const Registration* registration = nullptr;
    // Whether every untrusted partition of the image is stopped, and, with `all_logs`, `describe` knows every log.
    std::function<bool(bool all_logs)> ready;
    // Fills in the log's part of a report. False: the log must be synced first.
    std::function<bool(const TopicPartition&, const TopicId&, cluster::ReplicaReport*)> describe;
  };

  explicit RecoveryReporter(Parts parts) : parts_(std::move(parts)) {}
  RecoveryReporter(const RecoveryReporter&) = delete;

  void OnImage(const cluster::ImageDelta& delta);
  // Examines every topic, or those that have a report.
  void ExamineAll();
  void ExamineReported();
  // Makes the partition's present state untrusted for all brokers, or the one that an election derives from it first.
  void Revoke(const TopicPartition& name, const cluster::PartitionState& state);
  // The present state is, or derives from, one that this broker is revoking.
  bool IsRevoking(const TopicPartition& name) const;

 private:
  struct Revocation {
    TopicId topic;
    cluster::PartitionState state;
    bool certain = false;  // false: the image may merely lag, so a later state is not suspect
  };

  void Examine(const std::string& topic);
  void Schedule(absl::Duration delay);
  // nullopt: none is needed. If it sets `unsynced`, the result is incomplete.
  std::optional<cluster::RecoveryReport> WantedReport(const std::string& name, bool* unsynced) const;
  bool IsAskedToCompare(const TopicPartition& name) const;
  bool HasUntrustedPartition(const std::string& topic) const;
  void Write();

  const Parts parts_;
  std::set<std::string> due_;
  std::map<TopicPartition, Revocation> revoked_;
  int64_t newest_state_zxid_ = 0;  // of all states that images have shown; it can be ahead of an image's own zxid
  int64_t written_zxid_ = 0;
  bool busy_ = false;
  int64_t compares_as_ = 0;  // its czxid in the last image; 0: none, or the feature was not in force
  TaskScope scope_;
};

}  // namespace synod::broker::replication
