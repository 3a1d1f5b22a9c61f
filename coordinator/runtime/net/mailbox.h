// Batches the tasks that one loop has for another, so that a turn wakes the other thread at most once.
#pragma once

#include <utility>
#include <vector>

#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::net {

// Thread of `from` only. Tasks run on `to` in the order of Add.
class Mailbox {
 public:
  // Both loops must live until Close.
  Mailbox(process::Loop* from, process::Loop* to) : from_(from), to_(to) {}

  void Add(Task task) {
    if (to_ == nullptr) return;
    if (tasks_.empty()) from_->AfterEndOfTurn(scope_.Bind([this] { Send(); }));
    tasks_.push_back(std::move(task));
  }

  // Sends what it holds. Later tasks are dropped.
  void Close() {
    if (to_ != nullptr) Send();
    to_ = nullptr;
  }

 private:
  void Send() {
    if (tasks_.empty()) return;
    const size_t count = tasks_.size();
    to_->Post([tasks = std::exchange(tasks_, {})]() mutable {
      for (Task& task : tasks) task();
    });
    tasks_.reserve(count);
  }

  process::Loop* const from_;
  process::Loop* to_;
  std::vector<Task> tasks_;
  TaskScope scope_;
};

}  // namespace synod::net
