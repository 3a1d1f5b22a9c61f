// topic backup --list and --verify, which need no cluster.
#pragma once

#include "absl/status/status.h"
#include "broker/tools/cli/backup/store_options.h"

namespace synod::cli {

// The flags that go with the flag `list`.
void AddListFlags(CLI::App* verb, CLI::Option* list, StoreOptions* options);

absl::Status ListTopicBackup(Environment& env, const StoreOptions& options, stores::ObjectStore* store);
// It reports each damaged topic, and goes on with the others.
absl::Status VerifyTopicBackup(Environment& env, const StoreOptions& options, stores::ObjectStore* store);

}  // namespace synod::cli
