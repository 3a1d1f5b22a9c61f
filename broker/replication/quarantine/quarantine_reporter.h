// Tells the ensemble what the broker's log directories keep in quarantine (B9).
#pragma once

#include <cstdint>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/replication/directories/log_directories.h"

namespace synod::broker::replication {

// Loop thread only. One write at a time.
class QuarantineReporter {
 public:
  // None is null; all outlive the object.
  struct Parts {
    BrokerId self;
    Executor* loop = nullptr;
    cluster::Store* store = nullptr;
    const cluster::ClusterImage* image = nullptr;
    const LogDirectories* directories = nullptr;
    const Registration* registration = nullptr;
  };
  explicit QuarantineReporter(const Parts& parts) : parts_(parts) {}

  // Brings the reports up to date, if they may differ. Call it after each step of a complete image; `image_changed`: a
  // report in the image may have changed.
  void Report(bool image_changed);

 private:
  cluster::QuarantineReports WantedReports() const;
  void WriteReports();

  const Parts parts_;
  bool report_due_ = true;
  bool reporting_ = false;
  int64_t reported_zxid_ = 0;  // the image shows the last write from here on
  TaskScope scope_;
};

}  // namespace synod::broker::replication
