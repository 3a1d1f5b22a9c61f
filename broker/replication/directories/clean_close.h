// Closes the logs of a broker that ends in order, so that its next start need not recover them.
#pragma once

#include <functional>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/model/deadlines.h"
#include "broker/replication/directories/log_directories.h"
#include "broker/replication/partition.h"

namespace synod::broker::replication {

// Slow and offline directories are left to the next start's recovery (B23). Loop thread only.
class CleanClose {
 public:
  // None is null; all outlive the object.
  struct Parts {
    Deadlines* deadlines = nullptr;
    const LogDirectories* directories = nullptr;
    std::function<void(const std::function<void(Partition*)>&)> for_each;
    std::function<bool()> none_postponed;  // a postponed log may still need recovery
    const cluster::ClusterImage* image = nullptr;
  };
  explicit CleanClose(Parts parts) : parts_(std::move(parts)) {}

  // Once. `done` gets the first error.
  void Start(absl::AnyInvocable<void(absl::Status)> done);
  // The replica is synced or has gone offline. Does nothing before Start.
  void StopWaitingFor(const Partition* partition);

 private:
  absl::Status CloseLogs();

  const Parts parts_;
  absl::flat_hash_set<const Partition*> closing_;
  absl::AnyInvocable<void(absl::Status)> on_closed_;
};

}  // namespace synod::broker::replication
