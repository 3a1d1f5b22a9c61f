// The writes of one consumer group. The ensemble always has a prefix of them, so a release is never stored later than
// the grant that follows it (G2).
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "broker/cluster/store.h"
#include "broker/slots/write_queue.h"

namespace synod::broker::group {

// WriteQueue::Add under the group's claim. It keeps the group alive until `done` has run.
using GroupWriter =
    std::function<void(std::vector<cluster::Write> writes, slots::WriteQueue::Done done, size_t removes)>;

// Loop thread only. One batch is in the write queue at a time, and none follows one that failed.
class Journal {
 public:
  // `on_batch` runs after the callbacks of a batch, or before them if it failed.
  Journal(GroupWriter writer, std::function<void(ErrorCode, bool wrote)> on_batch)
      : writer_(std::move(writer)), on_batch_(std::move(on_batch)) {}

  void Append(cluster::Write write, size_t removes = 0) { waiting_.push_back({std::move(write), removes, nullptr}); }
  // `done` runs when all that was appended is durable, possibly inside this call.
  void WhenDurable(slots::WriteQueue::Done done);
  // The same, and the broker still owned the group after this call.
  void WhenConfirmed(slots::WriteQueue::Done done);
  // Sends what was appended.
  void Flush();
  // Answers everybody with `error`, now and later, and sends no more.
  void Fail(ErrorCode error);

  bool idle() const { return !busy_ && waiting_.empty(); }

  void CheckInvariants() const;

 private:
  struct Item {
    std::optional<cluster::Write> write;
    size_t removes = 0;
    slots::WriteQueue::Done done;
  };

  void Finish(ErrorCode error, bool wrote);

  const GroupWriter writer_;
  const std::function<void(ErrorCode, bool)> on_batch_;
  std::deque<Item> waiting_;
  std::vector<slots::WriteQueue::Done> sent_;
  bool busy_ = false;
  ErrorCode failure_ = ErrorCode::kNone;
};

}  // namespace synod::broker::group
