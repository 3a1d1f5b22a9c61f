// Answers that wait for the cluster image to show something: that a new topic is led, that a deleted one is gone.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::handlers {

// Loop thread only. Nothing polls: a condition is looked at when the image changes what it is about.
class ImageWaits {
 public:
  explicit ImageWaits(Executor* executor) : executor_(executor) {}

  // Calls `done` once: with true as soon as `reached` holds, which may be inside this call, or with false after
  // `timeout`. `reached` looks at the image; it is asked again when a change touches `topic` (its partitions, its
  // settings), or at every change if `topic` is empty.
  void Until(const std::string& topic, absl::Duration timeout, std::function<bool()> reached,
             absl::AnyInvocable<void(bool)> done);
  // Ends an entry of a request well as soon as `reached` holds. Whoever asks has a limit of his own (Within): after
  // kNobodyWaits it ends with REQUEST_TIMED_OUT.
  void EndWhen(const std::string& topic, std::function<bool()> reached, Done done);
  static constexpr absl::Duration kNobodyWaits = absl::Minutes(10);
  // After every change of the image.
  void OnImage(const cluster::ImageDelta& delta);
  size_t size() const { return waits_.size(); }

 private:
  struct Wait {
    std::function<bool()> reached;
    absl::AnyInvocable<void(bool)> done;
  };
  using Key = std::pair<std::string, uint64_t>;  // topic, number in the order of the calls

  void Look(const std::string& topic);

  Executor* const executor_;
  std::map<Key, Wait> waits_;
  uint64_t next_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker::handlers
