// `export --zookeeper-snapshot`: writes a data directory that ZooKeeper starts from (docs/migration_back.md).
#pragma once

#include <string>

#include "coordinator/cli/environment.h"

namespace synod::cli {

// Reads the state from the backup file `backup`, or from the ensemble if that is empty. `root` is the command's PATH.
// Returns the exit code.
int ExportZooKeeperSnapshot(Environment& env, const std::string& root, const std::string& data_dir,
                            const std::string& backup);

}  // namespace synod::cli
