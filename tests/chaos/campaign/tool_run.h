// One run of `synod` or of an offline mode of `synod-coordinator`, as an operator would type it.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tests/support/real_cluster.h"
#include "tests/support/server_process.h"

namespace synod::testing {

// Starts in the constructor, and is killed by the destructor. Its output stays in the cluster's directory. One thread,
// that of the cluster.
class ToolRun {
 public:
  ToolRun(const RealCluster& cluster, const std::string& program, const std::vector<std::string>& arguments);
  // `synod` with all servers of the cluster, as its administrator.
  ToolRun(const RealCluster& cluster, std::vector<std::string> arguments);

  // Returns the output after exit code 0. FailedPrecondition: another exit code. Internal: it crashed or hangs.
  absl::StatusOr<std::string> Wait();

 private:
  const std::string command_;
  ServerProcess process_;
};

// Repeats an idempotent `synod` command while it is refused, as it may be just after a fault.
absl::StatusOr<std::string> RunUntilAccepted(const RealCluster& cluster, const std::vector<std::string>& arguments);

}  // namespace synod::testing
