// What the controller's duties write with, for one time in office. Every transaction begins with the check of
// /controller_epoch, so that nothing written in the name of an epoch takes effect after the next one began (B3).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/store.h"
#include "broker/controller/seat.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::controller {

// Loop thread only.
class Mandate {
 public:
  // `fenced` runs once, from the executor, when a write finds that the epoch is over. Both pointers must outlive it.
  Mandate(cluster::Store* store, Executor* executor, const Appointment& appointment, std::function<void()> fenced);

  int32_t epoch() const { return appointment_.epoch; }
  // As Store::Commit with at most kMaxWrites writes; WriteOutcome::failed and versions count from the first of
  // `writes`. `done` is not called when the time in office is over.
  void Commit(std::vector<cluster::Write> writes, absl::AnyInvocable<void(const cluster::WriteOutcome&)> done);
  // As Store::List with data. `done` is not called when the time in office is over.
  void List(std::string path, absl::AnyInvocable<void(const cluster::Store::Children&)> done);
  // Executor::PostAfter, unless the time in office is over by then.
  void After(absl::Duration delay, Task task);

  static constexpr size_t kMaxWrites = cluster::Store::kMaxWrites - 1;

 private:
  cluster::Store* const store_;
  Executor* const executor_;
  const Appointment appointment_;
  std::function<void()> fenced_;
  bool in_office_ = true;
  TaskScope scope_;
};

// How long a duty waits before it tries again what the ensemble did not do, or did without telling.
inline constexpr absl::Duration kRetryDelay = absl::Milliseconds(100);

}  // namespace synod::broker::controller
