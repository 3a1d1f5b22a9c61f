// Brings the stored decision of one transaction to all its participants.
#pragma once

#include <cstddef>

#include "broker/cluster/cluster_image.h"
#include "broker/transaction/record.h"
#include "broker/transaction/steps.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::transaction {

// Loop thread only. It tries until it is destroyed, which must happen as soon as the image shows another owner of the
// slot: a marker may name only a leader epoch that began before its transaction was finished (T5).
class Completion {
 public:
  // `done` runs once all have confirmed, never inside this call. It may destroy the object.
  Completion(const cluster::ClusterImage* image, StepChannel* channel, Executor* loop, const Record& record, Task done);

 private:
  void Send(Step step, int failures);
  void OnConfirmed();

  const cluster::ClusterImage* const image_;
  StepChannel* const channel_;
  Executor* const loop_;
  Task done_;
  size_t open_ = 1;
  TaskScope scope_;
};

}  // namespace synod::broker::transaction
