// The counter by which the ensemble recognizes an earlier copy of a log directory (B40).
//
// Each value is first synced on the disk, as the name of an empty file, and only then written to the ensemble. So a
// crash or a restored ensemble leaves the disk ahead, and only a disk that went back in time is behind.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "broker/cluster/store.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

class LogDirectory;

// The lowest counter among the names of a log directory, or 0. It has several if an old copy was written over it.
int64_t CounterAmong(const std::vector<std::string>& names);

// Loop thread only.
class DiskCounter {
 public:
  // Both must outlive it.
  DiskCounter(LogDirectory* directory, cluster::Store* store) : directory_(*directory), store_(*store) {}
  DiskCounter(const DiskCounter&) = delete;

  // The highest value that the ensemble is known to have had. REQUIRES: the image is complete.
  int64_t published() const;
  // REQUIRES: that, and the directory is open.
  bool IsBehind() const;
  // Does nothing while busy(). A failure is not retried. REQUIRES: as above.
  void Raise();
  bool busy() const { return busy_; }
  // The last Raise has reached the ensemble.
  bool raised() const { return raised_; }

 private:
  std::optional<int64_t> InImage() const;
  void Publish(int64_t value);

  LogDirectory& directory_;
  cluster::Store& store_;
  int64_t acknowledged_ = 0;  // the image may not have it yet
  int64_t attempted_ = 0;
  bool busy_ = false;
  bool raised_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
