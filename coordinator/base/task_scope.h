// Cancels the callbacks of an object that is destroyed before they run.
#pragma once

#include <memory>
#include <utility>

namespace synod {

// A member of every object that hands out callbacks which use `this`:
//
//   loop_->PostAfter(delay, scope_.Bind([this] { Retry(); }));
//
// A bound callback does nothing once the scope is cancelled or destroyed. It may be copied, moved and destroyed on any
// thread, but must be called on the thread that destroys the owner: the scope does not wait for a running callback.
class TaskScope {
 public:
  // For a callback that must do something after cancellation, or whose owner may be destroyed while it runs.
  class Token {
   public:
    bool cancelled() const { return state_.expired(); }

   private:
    friend class TaskScope;
    explicit Token(const std::shared_ptr<char>& state) : state_(state) {}
    std::weak_ptr<char> state_;
  };

  TaskScope() = default;
  TaskScope(const TaskScope&) = delete;
  TaskScope& operator=(const TaskScope&) = delete;

  // Returns a callable that forwards its arguments to `function`, unless the scope is cancelled by then.
  template <typename Function>
  auto Bind(Function function) const {
    return [token = token(), function = std::move(function)](auto&&... arguments) mutable -> void {
      if (!token.cancelled()) function(std::forward<decltype(arguments)>(arguments)...);
    };
  }

  Token token() const { return Token(state_); }

  // Cancels all callbacks, including those bound later.
  void Cancel() { state_.reset(); }

 private:
  std::shared_ptr<char> state_ = std::make_shared<char>();
};

}  // namespace synod
