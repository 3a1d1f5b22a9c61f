#include "coordinator/base/task_scope.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <utility>

#include "coordinator/base/executor.h"

namespace synod {
namespace {

TEST(TaskScope, ForwardsMoveOnlyArgumentsWhileItExists) {
  const TaskScope scope;
  int received = 0;
  auto callback = scope.Bind([&](std::unique_ptr<int> value) { received = *value; });
  callback(std::make_unique<int>(7));
  EXPECT_EQ(received, 7);
}

TEST(TaskScope, DestructionCancelsCallbacksAndTheirCopies) {
  auto scope = std::make_unique<TaskScope>();
  int calls = 0;
  const std::function<void()> callback = scope->Bind([&] { ++calls; });
  Task copy = callback;
  const TaskScope::Token token = scope->token();
  copy();
  EXPECT_FALSE(token.cancelled());
  scope.reset();
  callback();
  copy();
  EXPECT_EQ(calls, 1);
  EXPECT_TRUE(token.cancelled());
}

TEST(TaskScope, CancelAlsoCoversCallbacksBoundLater) {
  TaskScope scope;
  int calls = 0;
  Task before = scope.Bind([&] { ++calls; });
  scope.Cancel();
  Task after = scope.Bind([&] { ++calls; });
  before();
  after();
  EXPECT_EQ(calls, 0);
}

}  // namespace
}  // namespace synod
