// The quotas of `synod import --from-zookeeper`. They are stored in /zookeeper, outside any chroot.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coordinator/cli/environment.h"
#include "coordinator/cli/migration/zookeeper_import.h"

namespace synod::cli {

struct ImportedQuotas {
  uint64_t copied = 0;
  std::vector<std::string> warnings;  // about those that could not be read or set
};

// Copies the limits of every quota in the source's subtree to its place below `into`. An existing quota is replaced
// only with OnExisting::kSet. Fails only if an ensemble is unavailable; returns the exit code after a message.
int ImportQuotas(Environment& env, const ZooKeeperImportOptions& options, const std::string& into, ImportedQuotas* out);

}  // namespace synod::cli
