// Lets the HTTP threads read state that belongs to the event loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "coordinator/base/executor.h"

namespace synod::http {

// What a response says when a call returns nullopt.
inline constexpr char kLoopNotResponding[] = "the event loop is not responding";

// Runs functions on the loop and waits up to two seconds for their results. A function may still run after its call has
// timed out, so it must not refer to the caller's stack. Any thread but the loop's.
class LoopCaller {
 public:
  explicit LoopCaller(Executor* loop);

  // Returns what `function()` returns on the loop, or nullopt after a timeout or Close.
  template <typename Function>
  auto Call(Function function) const {
    return CallAsync<decltype(function())>([function = std::move(function)](const auto& done) { done(function()); });
  }

  // Like Call, but `start(done)` may call `done(result)` later, at most once.
  template <typename Result, typename Function>
  std::optional<Result> CallAsync(Function start, absl::Duration timeout = absl::Seconds(2)) const {
    const auto slot = std::make_shared<std::optional<Result>>();
    const bool finished = PostAndWait(timeout, [slot, start = std::move(start)](const std::function<void()>& finish) {
      start([slot, finish](Result result) {
        slot->emplace(std::move(result));
        finish();
      });
    });
    if (!finished) return std::nullopt;
    return std::move(*slot);
  }

  // Runs `function` on the loop without waiting for it, unless Close is called first.
  void Post(std::function<void()> function) const;

  // Wakes the waiting callers. No function starts afterwards, even if it is already queued on the loop. Idempotent.
  void Close();

 private:
  struct State;
  bool PostAndWait(absl::Duration timeout, std::function<void(const std::function<void()>& finish)> start) const;

  Executor* const loop_;
  const std::shared_ptr<State> state_;  // shared with queued tasks, which may outlive this object
};

}  // namespace synod::http
