#include "broker/handlers/metadata/image_waits.h"

#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "tests/support/test_executor.h"

namespace synod::broker::handlers {
namespace {

using cluster::ImageDelta;

class ImageWaitsTest : public ::testing::Test {
 protected:
  // Waits for `there_`, and notes each answer.
  void Wait(const std::string& topic, absl::Duration timeout = absl::Seconds(1)) {
    waits_->Until(
        topic, timeout, [this] { return ++looks_, there_; }, [this](bool in_time) { answers_.push_back(in_time); });
  }
  void RunAll() {
    while (loop_.RunOne()) {
    }
  }
  sim::TestExecutor loop_;
  std::unique_ptr<ImageWaits> waits_ = std::make_unique<ImageWaits>(&loop_);
  bool there_ = false;
  int looks_ = 0;
  std::vector<bool> answers_;
};

TEST_F(ImageWaitsTest, AnswersAtOnceWhatIsThereAlready) {
  there_ = true;
  Wait("t");
  EXPECT_EQ(answers_, std::vector<bool>{true});
  EXPECT_EQ(waits_->size(), 0u);
}

TEST_F(ImageWaitsTest, LooksOnlyWhenTheTopicChanges) {
  Wait("t");
  EXPECT_EQ(looks_, 1);
  waits_->OnImage({.topics = {"other"}});
  EXPECT_EQ(looks_, 1);
  there_ = true;
  waits_->OnImage({.partitions = {{"t", 3}}});
  EXPECT_EQ(answers_, std::vector<bool>{true});
  RunAll();
  EXPECT_EQ(answers_.size(), 1u) << "the timer comes too late to say anything";
}

TEST_F(ImageWaitsTest, LeadersDependOnBrokersWhateverTheTopic) {
  Wait("t");
  there_ = true;
  waits_->OnImage({.brokers = {BrokerId(1)}});
  EXPECT_EQ(answers_, std::vector<bool>{true});
}

TEST_F(ImageWaitsTest, TimeRunsOut) {
  Wait("t", absl::Milliseconds(5));
  RunAll();
  EXPECT_EQ(answers_, std::vector<bool>{false});
  EXPECT_EQ(loop_.now(), absl::Milliseconds(5));
  there_ = true;
  waits_->OnImage({.topics = {"t"}});
  EXPECT_EQ(answers_.size(), 1u);
}

TEST_F(ImageWaitsTest, NobodyIsCalledOnceItIsGone) {
  Wait("t");
  waits_.reset();
  RunAll();
  EXPECT_TRUE(answers_.empty());
}

// The answer to one may begin another wait, or end the object's other waits by what it changes.
TEST_F(ImageWaitsTest, AnswersMayWaitAgain) {
  bool again = false;
  waits_->Until(
      "t", absl::Seconds(1), [this] { return there_; },
      [&](bool) {
        waits_->Until(
            "t", absl::Seconds(1), [&] { return again; }, [this](bool in_time) { answers_.push_back(in_time); });
      });
  there_ = true;
  waits_->OnImage({.topics = {"t"}});
  EXPECT_TRUE(answers_.empty());
  again = true;
  waits_->OnImage({.topics = {"t"}});
  EXPECT_EQ(answers_, std::vector<bool>{true});
}

}  // namespace
}  // namespace synod::broker::handlers
