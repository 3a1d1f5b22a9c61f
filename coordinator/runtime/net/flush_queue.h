// Write batching: all output that one loop iteration produces for a connection leaves in one write.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::net {

// Collects connections, keeps them alive, and passes them to `flush` at the end of the loop iteration. A connection
// that is added during a flush belongs to the next iteration. Loop thread only.
//
// Invariant: unless the queue is stopped, a flush is registered with the loop exactly if `pending_` is not empty.
template <typename Connection>
class FlushQueue {
 public:
  using Batch = std::vector<std::shared_ptr<Connection>>;

  // `flush` must not destroy the queue.
  FlushQueue(process::Loop* loop, std::function<void(const Batch&)> flush) : loop_(loop), flush_(std::move(flush)) {}

  // Does not look for duplicates.
  void Add(std::shared_ptr<Connection> connection) {
    if (pending_.empty()) loop_->AtEndOfTurn(scope_.Bind([this] { Flush(); }));
    pending_.push_back(std::move(connection));
  }

  const Batch& pending() const { return pending_; }

  // Releases the pending connections. Nothing is flushed afterwards.
  void Stop() {
    scope_.Cancel();
    pending_.clear();
  }

 private:
  void Flush() {
    std::swap(pending_, flushing_);
    flush_(flushing_);
    flushing_.clear();
  }

  process::Loop* const loop_;
  const std::function<void(const Batch&)> flush_;
  Batch pending_;
  Batch flushing_;  // a member so that both vectors keep their capacity
  TaskScope scope_;
};

}  // namespace synod::net
