// B42: one wrong clock neither hastens nor stops expiry.
#include "broker/coordination/cluster_clock.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/expiry_report.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "tests/support/test_executor.h"

namespace synod::broker::coordination {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

constexpr int64_t kWeekMinutes = 7 * 24 * 60;

class ClusterClockTest : public ::testing::Test, public Clock {
 protected:
  absl::Duration Monotonic() const override { return loop_.now(); }
  int64_t WallMillis() const override { return TimeOffBy(host_error_); }
  int64_t TimeOffBy(int64_t minutes) const {
    return 1'700'000'000'000 + absl::ToInt64Milliseconds(loop_.now() + absl::Minutes(minutes));
  }

  void Read(ClusterClock::Done done) {
    std::vector<CoordinatorTime> times;
    times.reserve(errors_.size());
    for (const int64_t error : errors_) times.push_back({absl::StrCat("c", times.size()), TimeOffBy(error)});
    loop_.PostAfter(answer_delay_, [done = std::move(done), times]() mutable { done(times); });
  }
  void Start() {
    clock_.emplace(
        ClusterClock::Parts{this, &loop_, [this](auto done) { Read(std::move(done)); }, [this] { ++reports_; }});
    clock_->Start();
    ASSERT_TRUE(loop_.RunUntil([this] { return clock_->has_voted(); }));
    clock_->OnBrokers(image_, BrokerId(9));
  }
  void RunFor(absl::Duration time) {
    loop_.RunUntil([this, end = loop_.now() + time] { return loop_.now() >= end; });
  }
  int64_t ErrorMinutes() const { return (clock_->WallMillis() - TimeOffBy(0)) / 60'000; }
  void Put(const std::string& path, const std::string& data) {
    ++zxid_;
    image_.Apply({{path, data, 0, zxid_, zxid_}}, zxid_);
    if (clock_.has_value()) clock_->OnBrokers(image_, BrokerId(9));
  }
  void AddPeer(int32_t id, const cluster::WrongClocks& clocks) {
    cluster::BrokerInfo peer{BrokerId(id), {id, "disk"}, {{"PLAINTEXT", "host", 1}}, "", false};
    peer.expiry = {cluster::ExpiryDefaults({}, {}), clocks};
    Put(cluster::BrokerPath(peer.id), cluster::EncodeBroker(peer, 0));
  }

  sim::TestExecutor loop_;
  int64_t host_error_ = 0;
  std::vector<int64_t> errors_ = {0, 0, 0};
  absl::Duration answer_delay_ = absl::Milliseconds(5);
  int reports_ = 0;
  int64_t zxid_ = 0;
  cluster::ClusterImage image_;
  std::optional<ClusterClock> clock_;
};

TEST_F(ClusterClockTest, AJumpOfThisHostIsNotFollowedForAMomentAndIsReportedOnce) {
  for (const size_t coordinators : {3u, 1u}) {
    errors_.assign(coordinators, 0);
    host_error_ = reports_ = 0;
    Start();
    for (const int64_t jump : {kWeekMinutes, -kWeekMinutes}) {
      host_error_ = jump;
      EXPECT_EQ(ErrorMinutes(), 0);
      RunFor(absl::Seconds(2));
      EXPECT_THAT(clock_->report(), ElementsAre(Pair(cluster::kOwnClock, jump)));
      RunFor(absl::Minutes(10));
      EXPECT_EQ(ErrorMinutes(), 0);
    }
    host_error_ = 0;
    RunFor(absl::Seconds(2));
    EXPECT_THAT(clock_->report(), IsEmpty());
    EXPECT_EQ(reports_, 3);
  }
}

TEST_F(ClusterClockTest, AJumpOfOneCoordinatorIsNotFollowed) {
  for (const size_t coordinators : {3u, 1u}) {
    errors_.assign(coordinators, 0);
    Start();
    errors_[0] = kWeekMinutes;
    RunFor(absl::Minutes(2));
    EXPECT_EQ(ErrorMinutes(), 0);
    EXPECT_THAT(clock_->report(), ElementsAre(Pair("c0", kWeekMinutes)));
  }
}

TEST_F(ClusterClockTest, ACoordinatorOnTheSameWrongMachineIsOutvoted) {
  host_error_ = errors_[0] = kWeekMinutes;
  Start();
  EXPECT_EQ(ErrorMinutes(), 0);
  EXPECT_EQ(clock_->report().size(), 2u);
}

TEST_F(ClusterClockTest, AJumpOfAllClocksIsFollowed) {
  for (const size_t coordinators : {3u, 1u}) {
    errors_.assign(coordinators, host_error_ = 0);
    Start();
    errors_.assign(coordinators, host_error_ = kWeekMinutes);
    RunFor(absl::Seconds(2));
    EXPECT_EQ(ErrorMinutes(), kWeekMinutes);
    EXPECT_THAT(clock_->report(), IsEmpty());
  }
}

TEST_F(ClusterClockTest, WithoutTheEnsembleTheLastAgreedTimeGoesOn) {
  Start();
  errors_.clear();
  host_error_ = kWeekMinutes;
  RunFor(absl::Minutes(5));
  EXPECT_EQ(ErrorMinutes(), 0);
}

TEST_F(ClusterClockTest, AnswersFromBeforeAPauseDoNotCount) {
  Start();
  answer_delay_ = absl::Minutes(5);
  RunFor(absl::Minutes(20));
  EXPECT_EQ(ErrorMinutes(), 0);
  EXPECT_THAT(clock_->report(), IsEmpty());
}

TEST_F(ClusterClockTest, AWrongHostDoesNotVoteTwiceWhileACoordinatorIsDown) {
  host_error_ = errors_[0] = kWeekMinutes;
  AddPeer(1, {{"c0", kWeekMinutes}});
  AddPeer(2, {{"c0", kWeekMinutes}});
  Start();
  errors_.pop_back();
  RunFor(absl::Minutes(2));
  EXPECT_EQ(ErrorMinutes(), 0);
  Start();
  EXPECT_TRUE(clock_->disputed());
  RunFor(2 * ClusterClock::kReportsSettle);
  EXPECT_EQ(ErrorMinutes(), 0);
  EXPECT_FALSE(clock_->disputed());
}

TEST_F(ClusterClockTest, ALoneBrokerAndASingleCoordinatorDisputeUntilOthersJoin) {
  errors_ = {0};
  for (const int64_t error : {kWeekMinutes, -kWeekMinutes}) {
    host_error_ = error;
    Start();
    RunFor(absl::Minutes(2));
    EXPECT_TRUE(clock_->disputed());
    EXPECT_EQ(ErrorMinutes(), std::max<int64_t>(error, 0));
  }
  AddPeer(1, {});
  AddPeer(2, {});
  RunFor(2 * ClusterClock::kReportsSettle);
  EXPECT_FALSE(clock_->disputed());
  EXPECT_EQ(ErrorMinutes(), 0);
  EXPECT_THAT(clock_->report(), ElementsAre(Pair(cluster::kOwnClock, -kWeekMinutes)));
}

TEST_F(ClusterClockTest, ReportsFromBeforeAJumpOfASingleCoordinatorDoNotVoteForIt) {
  AddPeer(1, {});
  AddPeer(2, {});
  errors_ = {kWeekMinutes};
  Start();
  RunFor(absl::Seconds(2));
  EXPECT_TRUE(clock_->disputed());
  AddPeer(1, {{"c0", kWeekMinutes}});
  RunFor(2 * ClusterClock::kReportsSettle);
  EXPECT_FALSE(clock_->disputed());
  EXPECT_EQ(ErrorMinutes(), 0);
}

TEST_F(ClusterClockTest, AnotherBrokersReportMakesItReadASingleCoordinatorAgain) {
  errors_ = {0};
  Start();
  errors_ = {kWeekMinutes};
  AddPeer(1, {{cluster::kOwnClock, -kWeekMinutes}});
  RunFor(absl::Seconds(2));
  EXPECT_THAT(clock_->report(), ElementsAre(Pair("c0", kWeekMinutes)));
}

TEST_F(ClusterClockTest, ItRemembersHowLongACoordinatorWasBehindAlsoAcrossARestart) {
  errors_[1] = -kWeekMinutes;
  Start();
  EXPECT_EQ(clock_->history(), (cluster::ExpiryHistory{.behind_minutes = kWeekMinutes, .behind_until_ms = INT64_MAX}));
  Put(cluster::KnownBrokerPath(BrokerId(9)), cluster::EncodeKnownBroker({.rack = "", .expiry = clock_->history()}));
  errors_[1] = 0;
  Start();
  const cluster::ExpiryHistory ended{.behind_minutes = kWeekMinutes, .behind_until_ms = TimeOffBy(0)};
  RunFor(absl::Minutes(2));
  EXPECT_EQ(clock_->history(), ended);
}

}  // namespace
}  // namespace synod::broker::coordination
