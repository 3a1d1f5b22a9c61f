#include "coordinator/runtime/http/loop_caller.h"

#include <condition_variable>
#include <mutex>

namespace synod::http {

struct LoopCaller::State {
  // The mutex guards `closed` and the `finished` flag of every call.
  void Set(bool* flag) {
    const std::lock_guard lock(mutex);
    *flag = true;
    changed.notify_all();
  }
  bool IsClosed() {
    const std::lock_guard lock(mutex);
    return closed;
  }

  std::mutex mutex;
  std::condition_variable changed;
  bool closed = false;
};

LoopCaller::LoopCaller(Executor* loop) : loop_(loop), state_(std::make_shared<State>()) {}

void LoopCaller::Close() { state_->Set(&state_->closed); }

void LoopCaller::Post(std::function<void()> function) const {
  loop_->Post([state = state_, function = std::move(function)] {
    if (!state->IsClosed()) function();
  });
}

bool LoopCaller::PostAndWait(absl::Duration timeout, std::function<void(const std::function<void()>&)> start) const {
  const auto finished = std::make_shared<bool>(false);
  loop_->Post([state = state_, finished, start = std::move(start)] {
    if (!state->IsClosed()) start([state, finished] { state->Set(finished.get()); });
  });
  std::unique_lock lock(state_->mutex);
  state_->changed.wait_for(lock, absl::ToChronoNanoseconds(timeout), [&] { return *finished || state_->closed; });
  return *finished;
}

}  // namespace synod::http
