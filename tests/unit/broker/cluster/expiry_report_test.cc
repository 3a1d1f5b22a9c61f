// B43: one broker's wrong default deletes nothing, and health names it.
#include "broker/cluster/expiry_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/topic_config.h"
#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::cluster {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ExpiryDefaultsTest : public ::testing::Test {
 protected:
  ExpiryDefaultsTest() {
    TopicInfo topic;
    topic.id.bytes[0] = 1;
    topic.partitions.emplace_back().replicas = {BrokerId(1), BrokerId(2)};
    Put(TopicPath("t"), EncodeTopic(topic));
  }
  void Put(const std::string& path, const std::string& data) {
    ++zxid_;
    image_.Apply({{path, data, 0, zxid_, zxid_}}, zxid_);
  }
  void Register(int32_t id, const std::vector<std::pair<std::string, std::string>>& defaults) {
    BrokerOptions options{.id = BrokerId(id)};
    options.topic_defaults = defaults;
    BrokerInfo broker{options.id, {1, "disk"}, {{"PLAINTEXT", "host", 1}}, "", false};
    broker.expiry.defaults = TopicConfig(&options, &image_).ExpiryDefaults();
    Put(BrokerPath(broker.id), EncodeBroker(broker, 0));
  }
  TopicSettings Settings() const { return config_.LenientSettings("t", config_.OtherExpiryDefaults()); }

  BrokerOptions options_{.id = BrokerId(1)};
  ClusterImage image_;
  TopicConfig config_{&options_, &image_};
  int64_t zxid_ = 0;
};

TEST_F(ExpiryDefaultsTest, TheMostLenientDefaultOfTheReplicasApplies) {
  options_.topic_defaults = {{"retention.ms", "5"},
                             {"retention.bytes", "5"},
                             {"delete.retention.ms", "5"},
                             {"producer.id.expiration.ms", "5"}};
  Register(3, {});
  EXPECT_EQ(Settings(), config_.Settings("t")) << "broker 3 has no replica";
  Register(2, {});
  EXPECT_EQ(Settings(), TopicSettings());
  Register(2, {{"retention.ms", "1"}});
  EXPECT_EQ(Settings().retention_ms, 5);
  Put(TopicConfigPath("t"), EncodeConfig({{"retention.bytes", "7"}}));
  EXPECT_EQ(Settings().retention_bytes, 7) << "the topic's own setting holds";
}

TEST_F(ExpiryDefaultsTest, DifferentPoliciesDeleteOnlyWhatBothWould) {
  Register(2, {{"cleanup.policy", "compact"}});
  EXPECT_EQ(Settings().retention_ms, -1);
  options_.topic_defaults = {{"cleanup.policy", "compact,delete"}};
  EXPECT_EQ(Settings().min_compaction_lag_ms, 0);
  Register(2, {});
  EXPECT_EQ(Settings().min_compaction_lag_ms, INT64_MAX);
  EXPECT_EQ(Settings().retention_ms, TopicSettings().retention_ms);
  Put(TopicConfigPath("t"), EncodeConfig({{"cleanup.policy", "compact"}}));
  EXPECT_EQ(Settings().min_compaction_lag_ms, 0);
}

TEST_F(ExpiryDefaultsTest, OffsetsLastAsLongAsAnyRunningBrokerKeepsThem) {
  options_.offsets_retention = absl::Minutes(1);
  EXPECT_EQ(OffsetsExpiredUpTo(image_, options_, 0), -60'000);
  Register(3, {});
  EXPECT_EQ(OffsetsExpiredUpTo(image_, options_, 0), -absl::ToInt64Milliseconds(BrokerOptions().offsets_retention));
}

TEST_F(ExpiryDefaultsTest, OffsetsThatAClockStampedTooEarlyLastLongerByItsError) {
  options_.offsets_retention = absl::Minutes(1);
  Put(KnownBrokerPath(BrokerId(2)),
      EncodeKnownBroker({.rack = "", .expiry = {.behind_minutes = 5, .behind_until_ms = 900'000}}));
  EXPECT_EQ(OffsetsExpiredUpTo(image_, options_, 950'000), 590'000);
  EXPECT_EQ(OffsetsExpiredUpTo(image_, options_, 960'000), 900'000);
}

TEST_F(ExpiryDefaultsTest, AStoppedBrokerCountsIfNoOtherReplicaRuns) {
  options_.topic_defaults = {{"retention.ms", "5"}};
  const BrokerOptions usual;
  EXPECT_THAT(TopicConfig(&usual, &image_).FileExpiryDefaults(), IsEmpty()) << "an upgrade must fit a full ensemble";
  Put(KnownBrokerPath(BrokerId(2)), EncodeKnownBroker({.rack = "",
                                                       .features = SupportedFeatures(),
                                                       .expiry = {TopicConfig(&usual, &image_).FileExpiryDefaults()}}));
  Register(3, {{"retention.ms", "5"}});
  EXPECT_EQ(Settings().retention_ms, TopicSettings().retention_ms) << "broker 3 has no replica";
  Put(BrokerConfigPath("<default>"), EncodeConfig({{"log.retention.ms", "70"}}));
  Put(BrokerConfigPath("1"), EncodeConfig({{"log.retention.ms", "6"}}));
  EXPECT_EQ(Settings().retention_ms, 70) << "what it would have now";
  TopicInfo topic = *image_.topic("t");
  topic.partitions[0].replicas.emplace_back(3);
  Put(TopicPath("t"), EncodeTopic(topic));
  EXPECT_EQ(Settings().retention_ms, 6);
}

TEST_F(ExpiryDefaultsTest, NothingExpiresByTimeWhileABrokerDisputesIt) {
  BrokerInfo broker{BrokerId(3), {1, "disk"}, {{"PLAINTEXT", "host", 1}}, "", false};
  broker.expiry = {.defaults = {}, .clocks = {{"c:2181", -60}}, .disputed = true};
  Put(BrokerPath(broker.id), EncodeBroker(broker, 0));
  Put(TopicConfigPath("t"), EncodeConfig({{"retention.ms", "5"}, {"retention.bytes", "7"}}));
  EXPECT_EQ(std::pair(Settings().retention_ms, Settings().retention_bytes), (std::pair<int64_t, int64_t>(-1, 7)));
  EXPECT_EQ(OffsetsExpiredUpTo(image_, options_, 0), INT64_MIN);
  EXPECT_THAT(WrongClockWarnings({{3, broker.expiry}}), ElementsAre(::testing::StartsWith("Nothing expires")));
}

TEST(ExpiryWarnings, NameTheServerThatDisagrees) {
  const ExpiryReport usual{ExpiryDefaults({}, {})};
  std::map<int32_t, ExpiryReport> reports = {{1, usual}, {2, usual}, {3, usual}, {4, {}}};
  EXPECT_THAT(OddSettingWarnings(reports), IsEmpty()) << "a broker of an earlier release says nothing";
  EXPECT_THAT(WrongClockWarnings(reports), IsEmpty());
  reports[1].defaults["log.retention.ms"] = "5";
  EXPECT_THAT(OddSettingWarnings(reports), ElementsAre("Broker 1 has log.retention.ms=5, but broker 2 has 604800000."));
  reports[2].clocks = {{kOwnClock, 120}, {"host:2181", -5}};
  reports[3].clocks = {{"host:2181", -5}};
  EXPECT_THAT(WrongClockWarnings(reports),
              ElementsAre("The clock of broker 2 is 2h ahead of the cluster's time.",
                          "The clock of coordinator host:2181 is 5m behind the time of broker 2."));
}

}  // namespace
}  // namespace synod::broker::cluster
