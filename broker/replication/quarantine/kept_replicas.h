// Looks after the replicas of deleted topics that are kept in quarantine (B30): gives them up when their disk runs
// short, and gives them their new topic id after `synod topic undelete`.
#pragma once

#include <cstddef>
#include <functional>

#include "absl/status/status.h"
#include "broker/cluster/cluster_image.h"
#include "broker/replication/directories/log_directories.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Loop thread only, and only with a complete image.
class KeptReplicas {
 public:
  // In one log directory.
  static constexpr size_t kReplicasMax = 20'000;

  // None is null; all outlive the object.
  struct Parts {
    Executor* loop = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const LogDirectories* directories = nullptr;
    std::function<void(LogDirectory*, const absl::Status&)> on_error;
  };
  explicit KeptReplicas(Parts parts) : parts_(std::move(parts)) {}

  // Call after the free space was measured.
  void FreeSpace();
  // Each replica takes several syncs, so it does a few now and the rest in later turns.
  void Relabel();

 private:
  absl::Status FreeSpaceIn(LogDirectory* directory);

  const Parts parts_;
  bool relabel_due_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
