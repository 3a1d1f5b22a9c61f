#include "broker/share/state_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "tests/support/memory_ensemble.h"

namespace synod::broker::share {
namespace {

using cluster::WriteResult;

// Its znodes have one byte, and it has no room for more. The znode "/changed" has another version.
class FullStore final : public cluster::Store {
 public:
  explicit FullStore(Executor* loop) : loop_(loop) {}
  void Commit(std::vector<cluster::Write> writes, absl::AnyInvocable<void(cluster::WriteOutcome)> done) override {
    cluster::WriteOutcome outcome{.versions = std::vector<int32_t>(writes.size())};
    for (size_t i = 0; i < writes.size(); ++i) {
      if (writes[i].path == "/changed") outcome = {WriteResult::kConflict, static_cast<int32_t>(i)};
      if (writes[i].data.size() > 1) outcome = {.result = WriteResult::kNotDone, .no_room = true};
    }
    loop_->Post([done = std::move(done), outcome]() mutable { done(outcome); });
  }
  void Read(std::vector<std::string>, absl::AnyInvocable<void(Values)>) override { ADD_FAILURE(); }
  void List(std::string, bool, absl::AnyInvocable<void(Children)>) override { ADD_FAILURE(); }

 private:
  Executor* const loop_;
};

class StateQueueTest : public ::testing::Test {
 protected:
  void Add(const std::string& path, const std::string& data) {
    queue_.Write({[=] { return cluster::Write::Set(path, data, 0); },
                  [this, path](WriteResult result, int32_t) { results_[path] = result; }, 1});
  }

  sim::TestExecutor loop_;
  sim::ExecutorClock clock_{&loop_};
  FullStore store_{&loop_};
  StateQueue queue_{&store_, &clock_, &loop_, absl::Milliseconds(5)};
  std::map<std::string, WriteResult> results_;
};

TEST_F(StateQueueTest, AWriteThatConflictsOrDoesNotFitFailsAlone) {
  Add("/a", "1");
  Add("/changed", "1");
  Add("/grows", "12");
  Add("/z", "1");
  loop_.RunUntil([&] { return results_.size() == 4; });
  using ::testing::Pair;
  EXPECT_THAT(results_, ::testing::ElementsAre(Pair("/a", WriteResult::kDone), Pair("/changed", WriteResult::kConflict),
                                               Pair("/grows", WriteResult::kNotDone), Pair("/z", WriteResult::kDone)));
}

TEST_F(StateQueueTest, ItWritesFiveThousandZnodesASecond) {
  const absl::Duration begun = loop_.now();
  for (int i = 0; i <= 5000; ++i) Add("/" + std::to_string(i), "1");
  loop_.RunUntil([&] { return results_.size() == 5001; });
  EXPECT_EQ(loop_.now() - begun, absl::Seconds(1));
}

}  // namespace
}  // namespace synod::broker::share
