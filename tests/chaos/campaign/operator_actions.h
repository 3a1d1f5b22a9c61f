// Membership changes and backups that an operator starts while other faults occur.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tests/chaos/campaign/tool_run.h"
#include "tests/support/real_cluster.h"

namespace synod::testing {

// The commands run in the background, and a fault may make them fail. One membership change and one backup can be
// unfinished at a time. One thread, that of the cluster.
class OperatorActions {
 public:
  // `cluster` must outlive this, and have a spare server.
  explicit OperatorActions(RealCluster* cluster) : cluster_(cluster) {}

  absl::Status AddSpare();
  void Remove(int id);
  void Demote(int id);
  void Backup();

  bool changing() const { return change_.has_value(); }
  bool backing_up() const { return backup_.has_value(); }

  // Completes the change, checks the roster, and undoes the change. Checks the backup, or takes it again if it failed.
  // REQUIRES: all servers run and reach each other.
  absl::Status Finish();

 private:
  enum class Listed { kAbsent, kParticipant, kObserver };
  struct Step {
    std::vector<std::string> command;
    Listed result = Listed::kAbsent;
  };

  void Begin(int id, Step change, Step undo);
  absl::Status Complete(const Step& step);
  absl::Status FinishChange();
  absl::Status FinishBackup();
  std::string backup_file() const { return cluster_->directory() + "/under-faults.backup"; }

  RealCluster* const cluster_;
  std::optional<ToolRun> change_, backup_;
  int server_ = 0;  // of the change
  Step step_, undo_;
};

}  // namespace synod::testing
