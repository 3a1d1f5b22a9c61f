// DescribeConfigs, AlterConfigs and IncrementalAlterConfigs: specification section 8.2.
#include "broker/handlers/admin/configs/configs.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <tuple>

#include "broker/cluster/group_settings.h"
#include "tests/unit/broker/handlers/admin/admin_fixture.h"

namespace synod::broker::handlers {
namespace {

constexpr int8_t kTopic = 2;
constexpr int8_t kBroker = 4;
constexpr int8_t kGroupConfig = 32;
constexpr int8_t kSet = 0;
constexpr int8_t kDelete = 1;
constexpr int8_t kAppend = 2;
constexpr int8_t kSubtract = 3;

class ConfigsTest : public AdminTest {
 protected:
  using Described = protocol::DescribeConfigsResponse::Results;
  using Change = protocol::IncrementalAlterConfigsRequest::Resources::Configs;

  Described Describe(int8_t type, const std::string& name, std::optional<std::vector<std::string>> keys = {},
                     int16_t version = 4, int32_t at = 1) {
    protocol::DescribeConfigsRequest request;
    request.resources.push_back({type, name, std::move(keys)});
    request.include_synonyms = request.include_documentation = true;
    return Ask(broker(at).admin.configs, &Configs::Describe, request, version).results.at(0);
  }
  Described::Configs DescribeOne(int8_t type, const std::string& name, const std::string& key) {
    const Described described = Describe(type, name, {{key}});
    EXPECT_EQ(described.error_code, 0) << described.error_message.value_or("");
    EXPECT_EQ(described.configs.size(), 1u) << key;
    return described.configs.empty() ? Described::Configs{} : described.configs[0];
  }
  int16_t ChangeIt(int8_t type, const std::string& name, const std::vector<Change>& changes, bool validate_only = false,
                   int32_t at = 1) {
    protocol::IncrementalAlterConfigsRequest request;
    request.resources.push_back({type, name, changes});
    request.validate_only = validate_only;
    const auto out = Ask(broker(at).admin.configs, &Configs::Change, request).responses.at(0);
    EXPECT_EQ(out.error_code == 0, out.error_message.value_or("").empty());
    return out.error_code;
  }
  int16_t Replace(int8_t type, const std::string& name, const std::map<std::string, std::string>& config) {
    protocol::AlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = type;
    resource.resource_name = name;
    for (const auto& [key, value] : config) resource.configs.push_back({key, value});
    return Ask(broker().admin.configs, &Configs::Replace, request).responses.at(0).error_code;
  }
  TopicSettings Settings(const std::string& topic, int32_t at = 1) {
    return cluster::TopicConfig(&broker(at).options, &broker(at).image).Settings(topic);
  }
};

TEST_F(ConfigsTest, ToolsSeeWhatATopicSetsItselfByTheSource) {
  MustCreate("t", 1, 3, {{"retention.ms", "1000"}});
  const Described all = Describe(kTopic, "t");
  ASSERT_EQ(all.error_code, 0);
  EXPECT_GT(all.configs.size(), 20u);
  for (const auto& config : all.configs)
    EXPECT_EQ(config.config_source == 1, config.name == "retention.ms") << config.name;
  const auto retention = DescribeOne(kTopic, "t", "retention.ms");
  EXPECT_EQ(retention.value, "1000");
  ASSERT_EQ(retention.synonyms.size(), 2u);
  EXPECT_EQ(retention.synonyms[1].name, "log.retention.ms");
  EXPECT_EQ(retention.synonyms[1].value, "604800000");
  EXPECT_EQ(DescribeOne(kTopic, "t", "min.insync.replicas").value, "2") << "B6: of three replicas";
}

TEST_F(ConfigsTest, AChangeTakesEffectAtOnceAtEveryBroker) {
  MustCreate("t");
  ASSERT_EQ(ChangeIt(kTopic, "t", {{"retention.ms", kSet, "5000"}, {"max.message.bytes", kSet, "77"}}), 0);
  EXPECT_EQ(Settings("t").retention_ms, 5000) << "when the answer is there";
  Settle();
  EXPECT_EQ(Settings("t", 3).max_message_bytes, 77);
  ASSERT_EQ(ChangeIt(kTopic, "t", {{"retention.ms", kDelete, std::nullopt}}, false, 2), 0);
  Settle();
  EXPECT_EQ(Settings("t").retention_ms, 604800000);
  EXPECT_EQ(Settings("t").max_message_bytes, 77) << "the others stay";
}

TEST_F(ConfigsTest, ReplacingForgetsWhatIsNotNamed) {
  MustCreate("t", 1, 1, {{"retention.ms", "1000"}, {"segment.bytes", "5000"}});
  ASSERT_EQ(Replace(kTopic, "t", {{"segment.bytes", "6000"}}), 0);
  EXPECT_EQ(Settings("t").segment_bytes, 6000);
  EXPECT_EQ(Settings("t").retention_ms, 604800000);
}

TEST_F(ConfigsTest, ListsAreEditedByTheirItems) {
  MustCreate("t");
  ASSERT_EQ(ChangeIt(kTopic, "t", {{"cleanup.policy", kAppend, "compact"}}), 0);
  EXPECT_TRUE(Settings("t").compact);
  EXPECT_TRUE(Settings("t").delete_old) << "appended to the default";
  ASSERT_EQ(ChangeIt(kTopic, "t", {{"cleanup.policy", kSubtract, "delete"}}), 0);
  EXPECT_TRUE(Settings("t").compact);
  EXPECT_FALSE(Settings("t").delete_old);
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"cleanup.policy", kSubtract, "compact"}}), 0);
  EXPECT_FALSE(Settings("t").compact || Settings("t").delete_old) << "an empty list keeps everything";
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"retention.ms", kAppend, "1"}}), Code(ErrorCode::kInvalidConfig));
}

TEST_F(ConfigsTest, AnEmptyCleanupPolicyIsStoredSoThatOlderBrokersKeepTheRecords) {
  using testing::Pair;
  MustCreate("created", 1, 1, {{"cleanup.policy", ""}, {"retention.ms", "5"}});
  MustCreate("altered", 1, 1, {{"retention.ms", "5"}});
  ASSERT_EQ(ChangeIt(kTopic, "altered", {{"cleanup.policy", kSubtract, "delete"}}), 0);
  for (const std::string topic : {"created", "altered"}) {
    EXPECT_THAT(broker().image.topic_config(topic),
                testing::IsSupersetOf(
                    {Pair("cleanup.policy", "delete"), Pair("retention.ms", "-1"), Pair("retention.bytes", "-1")}));
    EXPECT_FALSE(Settings(topic).delete_old);
    EXPECT_EQ(DescribeOne(kTopic, topic, "cleanup.policy").value, "");
    EXPECT_EQ(DescribeOne(kTopic, topic, "retention.ms").value, "5");
    EXPECT_TRUE(DescribeOne(kTopic, topic, "retention.bytes").config_source != 1);
  }
  ASSERT_EQ(ChangeIt(kTopic, "altered", {{"cleanup.policy", kAppend, "compact"}}), 0);
  EXPECT_THAT(broker().image.topic_config("altered"),
              testing::ElementsAre(Pair("cleanup.policy", "compact"), Pair("retention.ms", "5")));
  EXPECT_EQ(ChangeIt(kBroker, "", {{"log.cleanup.policy", kSet, ""}}), Code(ErrorCode::kInvalidRequest));

  // An older broker changes what it sees, and keeps the names that it does not know.
  cluster::ConfigText stored = broker().image.topic_config("created");
  stored["cleanup.policy"] = "compact";
  Put(cluster::TopicConfigPath("created"), cluster::EncodeConfig(stored));
  Settle();
  EXPECT_TRUE(Settings("created").compact);
  EXPECT_EQ(Settings("created").retention_ms, -1);
}

TEST_F(ConfigsTest, ANegativeRetentionSizeIsStoredAsOlderBrokersAcceptIt) {
  MustCreate("t", 1, 1, {{"retention.bytes", "-2"}});
  ASSERT_EQ(ChangeIt(kBroker, "1", {{"log.retention.bytes", kSet, "-3"}}), 0);
  EXPECT_EQ(broker().image.topic_config("t").at("retention.bytes"), "-1");
  EXPECT_EQ(broker().image.broker_config("1").at("log.retention.bytes"), "-1");
  EXPECT_EQ(DescribeOne(kTopic, "t", "retention.bytes").value, "-2");
  EXPECT_EQ(DescribeOne(kBroker, "1", "log.retention.bytes").value, "-3");
}

TEST_F(ConfigsTest, ErrorsOfChanges) {
  MustCreate("t");
  EXPECT_EQ(ChangeIt(kTopic, "none", {}), Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(ChangeIt(kTopic, "a b", {}), Code(ErrorCode::kInvalidTopicException));
  EXPECT_EQ(ChangeIt(8, "2", {}), Code(ErrorCode::kInvalidRequest)) << "the loggers of another broker";
  EXPECT_EQ(ChangeIt(kBroker, "9", {}), Code(ErrorCode::kInvalidRequest));
  EXPECT_EQ(ChangeIt(kBroker, "one", {}), Code(ErrorCode::kInvalidRequest));
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"no.such", kSet, "1"}}), Code(ErrorCode::kInvalidConfig));
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"compression.type", kSet, "brotli"}}), Code(ErrorCode::kInvalidConfig));
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"retention.ms", kSet, std::nullopt}}), Code(ErrorCode::kInvalidRequest));
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"retention.ms", 7, "1"}}), Code(ErrorCode::kInvalidRequest)) << "no such operation";
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"retention.ms", kSet, "1"}, {"retention.ms", kDelete, "1"}}),
            Code(ErrorCode::kInvalidRequest));
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"retention.ms", kSet, "1"}}, true), 0) << "it would be fine";
  EXPECT_EQ(Settings("t").retention_ms, 604800000) << "and was not done";
  EXPECT_EQ(Replace(kTopic, "t", {{"no.such", "1"}}), Code(ErrorCode::kInvalidConfig));
}

TEST_F(ConfigsTest, OneBadResourceDoesNotHoldUpTheOthers) {
  MustCreate("t");
  protocol::IncrementalAlterConfigsRequest request;
  request.resources.push_back({kTopic, "none", {{"retention.ms", kSet, "9"}}});
  request.resources.push_back({kTopic, "t", {{"retention.ms", kSet, "9"}}});
  const auto out = Ask(broker().admin.configs, &Configs::Change, request).responses;
  EXPECT_EQ(out.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(out.at(1).error_code, 0);
  EXPECT_EQ(Settings("t").retention_ms, 9);
  request.resources.push_back(request.resources[1]);
  for (const size_t i : {1, 2}) {
    EXPECT_EQ(Ask(broker().admin.configs, &Configs::Change, request).responses.at(i).error_code,
              Code(ErrorCode::kInvalidRequest));
  }
}

TEST_F(ConfigsTest, ThrottlesAreSetDescribedAndRemoved) {
  MustCreate("t");
  for (const char* key : {"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"}) {
    for (const char* good : {"*", "", "0:1, 12:2"}) EXPECT_EQ(ChangeIt(kTopic, "t", {{key, kSet, good}}), 0) << good;
    for (const char* bad : {"1", "0:x", "0:1,*", "-1:1", "0:1:2"})
      EXPECT_EQ(ChangeIt(kTopic, "t", {{key, kSet, bad}}), Code(ErrorCode::kInvalidConfig)) << bad;
    EXPECT_EQ(DescribeOne(kTopic, "t", key).value, "0:1,12:2");
  }
  for (const char* key : {"leader.replication.throttled.rate", "follower.replication.throttled.rate",
                          "replica.alter.log.dirs.io.max.bytes.per.second"}) {
    for (const char* bad : {"-1", "50MB", ""})
      EXPECT_EQ(ChangeIt(kBroker, "1", {{key, kSet, bad}}), Code(ErrorCode::kInvalidRequest)) << bad;
    EXPECT_EQ(ChangeIt(kBroker, "", {{key, kSet, "7"}}), 0);
    EXPECT_EQ(ChangeIt(kBroker, "1", {{key, kSet, "50000000000"}}), 0);
    EXPECT_EQ(DescribeOne(kBroker, "1", key).value, "50000000000");
    EXPECT_EQ(DescribeOne(kBroker, "", key).value, "7");
    EXPECT_EQ(ChangeIt(kBroker, "1", {{key, kDelete, std::nullopt}}), 0);
    EXPECT_EQ(DescribeOne(kBroker, "1", key).value, "7");
  }
}

// kafka-reassign-partitions takes its throttles away at the end, whether it had set any or not.
TEST_F(ConfigsTest, TakingAwayWhatIsNotThereIsFine) {
  MustCreate("t");
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"leader.replication.throttled.replicas", kDelete, std::nullopt}}), 0);
  EXPECT_EQ(ChangeIt(kBroker, "1", {{"leader.replication.throttled.rate", kDelete, std::nullopt}}), 0);
}

TEST_F(ConfigsTest, ChangesOfTwoBrokersAtOnceAreBothKept) {
  MustCreate("t");
  int answers = 0;
  const std::pair<int32_t, std::string> changes[] = {{1, "retention.ms"}, {2, "segment.ms"}, {3, "retention.bytes"}};
  for (const auto& [at, key] : changes) {
    protocol::IncrementalAlterConfigsRequest request;
    request.resources.push_back({kTopic, "t", {{key, kSet, "4711"}}});
    broker(at).admin.configs.Change({.version = 1}, request, [&](const auto& response) {
      EXPECT_EQ(response.responses[0].error_code, 0);
      ++answers;
    });
  }
  loop_.RunUntil([&] { return answers == 3; });
  Settle();
  EXPECT_EQ(Settings("t").retention_ms, 4711);
  EXPECT_EQ(Settings("t").segment_ms, 4711);
  EXPECT_EQ(Settings("t").retention_bytes, 4711);
}

// From a cluster of Kafka's, whose brokers took it.
TEST_F(ConfigsTest, WhatOthersWroteDoesNotStandInTheWay) {
  MustCreate("t");
  Put(cluster::TopicConfigPath("t"), cluster::EncodeConfig({{"remote.storage.enable", "true"}, {"retention.ms", "x"}}));
  Settle();
  EXPECT_EQ(Settings("t").retention_ms, 604800000) << "no number, so it counts for nothing";
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"segment.ms", kSet, "5"}}), 0);
  EXPECT_EQ(Settings("t").segment_ms, 5);
}

TEST_F(ConfigsTest, BrokersGiveDefaultsToTopics) {
  MustCreate("t");
  MustCreate("own", 1, 1, {{"retention.ms", "1"}});
  ASSERT_EQ(ChangeIt(kBroker, "", {{"log.retention.ms", kSet, "300"}}), 0);
  Settle();
  EXPECT_EQ(Settings("t", 1).retention_ms, 300);
  EXPECT_EQ(Settings("t", 2).retention_ms, 300);
  ASSERT_EQ(ChangeIt(kBroker, "2", {{"log.retention.ms", kSet, "200"}}), 0);
  Settle();
  EXPECT_EQ(Settings("t", 1).retention_ms, 300);
  EXPECT_EQ(Settings("t", 2).retention_ms, 200) << "its own counts more than that of all";
  EXPECT_EQ(Settings("own", 2).retention_ms, 1);
  EXPECT_EQ(DescribeOne(kTopic, "t", "retention.ms").config_source, 3);
  EXPECT_EQ(Describe(kBroker, "").configs.size(), 1u) << "only what is set for all";
  EXPECT_EQ(ChangeIt(kBroker, "1", {{"num.partitions", kSet, "7"}}), Code(ErrorCode::kInvalidRequest))
      << "only in the file";
}

TEST_F(ConfigsTest, TuningKeysAreStoredAndDoNotBlockOtherSettings) {
  MustCreate("t");
  ASSERT_EQ(ChangeIt(kBroker, "",
                     {{"num.io.threads", kSet, "9"},
                      {"log.cleaner.io.max.bytes.per.second", kSet, "1.5E7"},
                      {"log.retention.ms", kSet, "300"}}),
            0);
  ASSERT_EQ(ChangeIt(kBroker, "1", {{"log.cleaner.backoff.ms", kSet, "900"}}), 0);
  Settle();
  EXPECT_EQ(Settings("t").retention_ms, 300);
  EXPECT_EQ(DescribeOne(kBroker, "", "num.io.threads").value, "9");
  EXPECT_EQ(DescribeOne(kBroker, "1", "log.cleaner.backoff.ms").value, "900");
  EXPECT_FALSE(DescribeOne(kBroker, "1", "log.cleaner.backoff.ms").read_only);
  for (const char* bad : {"-1", "many", "", "1.5", "4294967296"})
    EXPECT_EQ(ChangeIt(kBroker, "1", {{"num.io.threads", kSet, bad}}), Code(ErrorCode::kInvalidRequest)) << bad;
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"num.io.threads", kSet, "9"}}), Code(ErrorCode::kInvalidConfig));
}

TEST_F(ConfigsTest, ExactlyTheDynamicValuesWithoutEffectAreMarked) {
  const auto marked = [this](int8_t type, const std::string& name) {
    std::vector<std::string> keys;
    for (const auto& config : Describe(type, name).configs) {
      if (config.synonyms.back().name != "synod.no.effect") continue;
      EXPECT_EQ(config.documentation, "No effect: " + config.synonyms.back().value.value_or("") + ".");
      keys.push_back(config.name);
    }
    return keys;
  };
  using ::testing::ElementsAre;
  MustCreate("t", 1, 1, {{"flush.ms", "5"}, {"retention.ms", "-1"}});
  ASSERT_EQ(Replace(kBroker, "", {{"num.io.threads", "9"}, {"log.preallocate", "true"}, {"log.roll.ms", "9"}}), 0);
  ASSERT_EQ(Replace(kBroker, "1", {{"log.cleaner.backoff.ms", "9"}, {"leader.replication.throttled.rate", "9"}}), 0);
  EXPECT_THAT(marked(kTopic, "t"), ElementsAre("flush.ms", "preallocate"));
  EXPECT_THAT(marked(kBroker, ""), ElementsAre("log.preallocate", "num.io.threads"));
  EXPECT_THAT(marked(kBroker, "1"), ElementsAre("log.cleaner.backoff.ms", "log.preallocate", "num.io.threads"));

  Put(cluster::TopicConfigPath("t"), cluster::EncodeConfig({{"retention.ms", "a week"}}));
  Put(cluster::BrokerConfigPath("1"), cluster::EncodeConfig({{"max.connections", "-5"}}));
  ASSERT_EQ(Replace(kBroker, "", {}), 0);
  EXPECT_THAT(marked(kTopic, "t"), ElementsAre("retention.ms"));
  EXPECT_THAT(marked(kBroker, "1"), ElementsAre("max.connections"));
  const auto backoff = DescribeOne(kBroker, "1", "log.cleaner.backoff.ms");
  EXPECT_TRUE(backoff.read_only) << "only the file changes it";
  EXPECT_EQ(backoff.documentation, std::nullopt) << "the file's value is in force";
}

TEST_F(ConfigsTest, ABrokerTellsItsOwnSettingsOnly) {
  broker().options.num_partitions = 7;
  broker().options.topic_defaults = {{"segment.bytes", "12345"}};
  EXPECT_EQ(Describe(kBroker, "2").error_code, Code(ErrorCode::kInvalidRequest));
  const auto partitions = DescribeOne(kBroker, "1", "num.partitions");
  EXPECT_EQ(partitions.value, "7");
  EXPECT_EQ(partitions.config_source, 4);
  EXPECT_TRUE(partitions.read_only);
  const auto segments = DescribeOne(kBroker, "1", "log.segment.bytes");
  EXPECT_EQ(segments.value, "12345");
  EXPECT_EQ(segments.config_source, 4);
  EXPECT_FALSE(segments.read_only);
  EXPECT_EQ(DescribeOne(kBroker, "1", "fetch.max.bytes").config_source, 5);
  const auto all = Describe(kBroker, "1").configs;
  EXPECT_TRUE(std::is_sorted(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.name < b.name; }));
}

TEST_F(ConfigsTest, ErrorsOfDescription) {
  EXPECT_EQ(Describe(kTopic, "none").error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(Describe(16, "x").error_code, Code(ErrorCode::kInvalidRequest));
}

TEST_F(ConfigsTest, WithoutTheEnsembleChangesAreToBeTriedAgain) {
  MustCreate("t");
  broker().store->refuse_one_in = 1;
  EXPECT_EQ(ChangeIt(kTopic, "t", {{"retention.ms", kSet, "1"}}), Code(ErrorCode::kRequestTimedOut));
  EXPECT_EQ(Describe(kTopic, "t").error_code, 0) << "what is known is told";
}

TEST_F(ConfigsTest, ValuesAreDescribedInKafkasForm) {
  MustCreate("t");
  for (const auto& [key, given, shown] : {std::tuple{"retention.ms", " +05", "5"},
                                          {"unclean.leader.election.enable", "TRUE", "true"},
                                          {"min.cleanable.dirty.ratio", "1", "1.0"},
                                          {"min.cleanable.dirty.ratio", "0.0001", "1.0E-4"},
                                          {"cleanup.policy", "compact , delete", "compact,delete"}}) {
    ASSERT_EQ(ChangeIt(kTopic, "t", {{key, kSet, given}}), 0) << key;
    EXPECT_EQ(DescribeOne(kTopic, "t", key).value, shown);
  }
  ASSERT_EQ(ChangeIt(kTopic, "t", {{"cleanup.policy", kSubtract, "delete"}}), 0);
  EXPECT_FALSE(Settings("t").delete_old);
}

TEST_F(ConfigsTest, AGroupOverridesTheBrokersSettingsWithinTheirBounds) {
  const std::string key = "consumer.session.timeout.ms";
  const auto timeout = [&](const char* group) {
    return cluster::SettingsOfGroup(broker().options, broker().image, group).session_timeout;
  };
  for (const char* bad : {"44999", "60001", "x"})
    EXPECT_EQ(ChangeIt(kGroupConfig, "a/b", {{key, kSet, bad}}), Code(ErrorCode::kInvalidConfig)) << bad;
  EXPECT_EQ(ChangeIt(kGroupConfig, "a/b", {{"no.such", kSet, "1"}}), Code(ErrorCode::kInvalidConfig));
  EXPECT_EQ(ChangeIt(kGroupConfig, "", {}), Code(ErrorCode::kInvalidRequest));
  ASSERT_EQ(ChangeIt(kGroupConfig, "a/b", {{key, kSet, "55000"}}), 0);
  EXPECT_EQ(timeout("a/b"), absl::Seconds(55));
  EXPECT_EQ(timeout("other"), absl::Seconds(45));
  EXPECT_EQ(DescribeOne(kGroupConfig, "a/b", key).config_source, 8);
  broker().options.consumer_groups.session_timeout = {absl::Seconds(45), absl::Seconds(1), absl::Seconds(50)};
  EXPECT_EQ(timeout("a/b"), absl::Seconds(50));
  EXPECT_EQ(ChangeIt(kGroupConfig, "a/b", {{key, kSet, "5000"}}), Code(ErrorCode::kInvalidConfig))
      << "the heartbeat interval";
  ASSERT_EQ(Replace(kGroupConfig, "a/b", {}), 0);
  EXPECT_EQ(DescribeOne(kGroupConfig, "a/b", key).value, "45000");
}

TEST_F(ConfigsTest, ResourcesAreListedByType) {
  MustCreate("t");
  ASSERT_EQ(Replace(kGroupConfig, "a/b", {{"consumer.assignment.interval.ms", "0"}}), 0);
  const auto list = [&](const std::vector<int8_t>& types, int16_t version) {
    const auto response =
        Ask(broker().admin.configs, &Configs::List, protocol::ListConfigResourcesRequest{types}, version);
    std::string text = std::to_string(response.error_code);
    for (const auto& resource : response.config_resources) text.append(" ").append(resource.resource_name);
    return text;
  };
  EXPECT_EQ(list({}, 1), "0 t 1 2 3 1 2 3 a/b");
  EXPECT_EQ(list({kGroupConfig, kGroupConfig, 16}, 1), "0 a/b");
  EXPECT_EQ(list({}, 0), "0");
  EXPECT_EQ(list({kTopic, 3}, 1), "35");
}

}  // namespace
}  // namespace synod::broker::handlers
