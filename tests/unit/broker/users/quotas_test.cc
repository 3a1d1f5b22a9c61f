#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

#include "broker/users/quota_table.h"
#include "broker/users/rate_meters.h"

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

}  // namespace
}  // namespace synod::broker::users
