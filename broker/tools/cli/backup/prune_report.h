// topic backup --prune, and the line that says what any pruning has deleted.
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "broker/tools/backup/prune.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// Prunes while it draws a progress line, and reports what `pruning` counts when the pass has ended or failed.
// Cancelled: `pruning->stop` has returned true, and the pass can be continued.
absl::Status PruneAndReport(Environment& env, stores::ObjectStore* store, const stores::AgreedTime& now,
                            absl::Duration keep, topic_backup::Pruning* pruning);

struct PruneOptions {
  std::optional<absl::Duration> keep;  // by default, that of the newest point
  bool dry_run = false, trust_clock = false, servers_given = false;
};
// It needs no brokers.
absl::Status PruneTopicBackup(Environment& env, const PruneOptions& options, stores::ObjectStore* store);

}  // namespace synod::cli
