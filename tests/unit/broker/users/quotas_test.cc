#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "broker/model/token_buckets.h"
#include "broker/users/quota_table.h"
#include "broker/users/rate_meters.h"
#include "broker/users/throttler.h"
#include "coordinator/base/clock.h"

namespace synod::broker::users {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using absl::ZeroDuration;

TEST(RateMeters, DelayUntilTheAverageOverTheWindowIsTheRate) {
  RateMeters meters({}, 10);
  EXPECT_EQ(meters.Burst(100), 1000);
  meters.Charge(1, 1000, Seconds(50));
  EXPECT_EQ(meters.Delay(1, 100, Seconds(50)), ZeroDuration());
  meters.Charge(1, 250, Seconds(50));
  EXPECT_EQ(meters.Delay(1, 100, Seconds(50)), Milliseconds(2500));
  EXPECT_EQ(meters.Delay(1, 100, Milliseconds(50'400)), Milliseconds(2100));
  EXPECT_EQ(meters.Delay(1, 125, Seconds(50)), ZeroDuration());
  EXPECT_EQ(meters.Delay(2, 100, Seconds(50)), ZeroDuration());
  EXPECT_GT(meters.Delay(1, 100, Milliseconds(60'999)), ZeroDuration());
  EXPECT_EQ(meters.Delay(1, 100, Seconds(61)), ZeroDuration());
}

TEST(RateMeters, HoldAClientThatSendsWheneverItMayToItsRate) {
  for (const int64_t request : {500, 5'000, 2'000'000}) {
    RateMeters meters({}, 10);
    int64_t bytes = 0;
    absl::Duration now;
    while (now < Seconds(1000)) {
      meters.Charge(1, request, now);
      bytes += request;
      now += meters.Delay(1, 10'000, now) + Milliseconds(1);
    }
    EXPECT_NEAR(static_cast<double>(bytes) / absl::ToDoubleSeconds(now), 10'000, 600) << request;
  }
}

TEST(RateMeters, StayBoundedAndKeepTheActiveClients) {
  RateMeters meters({}, 10);
  for (uint64_t key = 1; key <= 1000; ++key) {
    meters.Charge(key, 1, Seconds(0));
    meters.Charge(0, 1, Seconds(0));
  }
  EXPECT_EQ(meters.size(), 10u);
  EXPECT_EQ(meters.Delay(0, 1, Seconds(0)), Seconds(990));
  meters.Charge(5, 1, Seconds(11));
  EXPECT_EQ(meters.size(), 1u);
}

TEST(QuotaTable, FollowsKafkasPrecedence) {
  struct Level {
    const char* path;
    bool per_user;
    bool per_client;
  };
  const Level levels[] = {{"users/a%2Fb/clients/c", true, true},
                          {"users/a%2Fb/clients/<default>", true, true},
                          {"users/a%2Fb", true, false},
                          {"users/<default>/clients/c", true, true},
                          {"users/<default>/clients/<default>", true, true},
                          {"users/<default>", true, false},
                          {"clients/c", false, true},
                          {"clients/<default>", false, true}};
  QuotaTable table;
  double rate = 0;
  for (const Level& level : levels) table.Set(auth::KafkaEntity::Parse(level.path).value(), ++rate);
  EXPECT_EQ(table.Find("<default>", "").value().rate, 5);
  rate = 0;
  for (const Level& level : levels) {
    const Quota quota = table.Find("a/b", "c").value();
    EXPECT_EQ(quota.rate, ++rate) << level.path;
    EXPECT_EQ(table.Find("other", "c").value().meter != quota.meter, level.per_user) << level.path;
    EXPECT_EQ(table.Find("a/b", "other").value().meter != quota.meter, level.per_client) << level.path;
    table.Set(auth::KafkaEntity::Parse(level.path).value(), std::nullopt);
  }
  EXPECT_TRUE(table.empty());
}

TEST(TokenBuckets, StayBounded) {
  TokenBuckets buckets(Seconds(1));
  for (size_t key = 0; key <= TokenBuckets::kKeysMax; ++key) buckets.Take(std::to_string(key), 1, 1, Seconds(0));
  EXPECT_LE(buckets.size(), TokenBuckets::kKeysMax);
}

class ManualClock final : public Clock {
 public:
  absl::Duration Monotonic() const override { return now_; }
  int64_t WallMillis() const override { return 0; }
  void Advance(absl::Duration time) { now_ += time; }

 private:
  absl::Duration now_;
};

TEST(Throttler, RequestTimeIsChargedOnceAndThrottledForAtMostOneSample) {
  ManualClock clock;
  Throttler throttler(&clock, {});
  throttler.Configure({"a", ""}, {{"request_percentage", "10"}});
  EXPECT_EQ(throttler.QuotaOfRequest("User:b", "c"), nullptr);
  const auto quota = throttler.QuotaOfRequest("User:a", "c");
  const auto work = [&](absl::Duration time) {
    quota->BeginWork();
    quota->BeginWork();
    clock.Advance(time);
    quota->EndWork();
    quota->EndWork();
    return quota->ThrottleMs();
  };
  EXPECT_EQ(work(Seconds(1)), 0);
  clock.Advance(Seconds(2));  // waiting costs nothing
  EXPECT_EQ(work(Milliseconds(50)), 450);
  EXPECT_EQ(work(Seconds(3)), 1000);
}

TEST(Throttler, MutationsMayOverdrawTheBucketOnce) {
  ManualClock clock;
  Throttler throttler(&clock, {});
  throttler.Configure({"a", ""}, {{"controller_mutation_rate", "2"}});
  const auto mutate = [&](size_t partitions, bool may_refuse) {
    const auto quota = throttler.QuotaOfRequest("User:a", "c");
    const bool accepted = quota->ChargeMutations(partitions, may_refuse);
    return std::pair(accepted, quota->ThrottleMs());
  };
  EXPECT_EQ(mutate(30, true), std::pair(true, 0));
  EXPECT_EQ(mutate(1, true), std::pair(false, 4000));
  EXPECT_EQ(mutate(2, false), std::pair(true, 5000));
  clock.Advance(Seconds(5));
  EXPECT_EQ(mutate(1, true), std::pair(true, 0));
}

}  // namespace
}  // namespace synod::broker::users
