#include "broker/cluster/znode_codec.h"

#include "broker/cluster/compact_state.h"
#include "gtest/gtest.h"

namespace synod::broker::cluster {
namespace {

TopicId IdOf(uint8_t byte) {
  TopicId id;
  id.bytes.fill(byte);
  return id;
}

TEST(ZnodeCodec, BrokerIsKafkasVersion5WithLogDirId) {
  BrokerInfo broker{BrokerId(1), {4711, "dir"}, {{"PLAINTEXT", "h", 9092}, {"V6", "::1", 9093}}, "r1", false};
  const std::string text = EncodeBroker(broker, 5);
  EXPECT_EQ(text,
            R"({"version":5,"host":"h","port":9092,"endpoints":["PLAINTEXT://h:9092","V6://[::1]:9093"],)"
            R"("listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT","V6":"PLAINTEXT"},"rack":"r1","jmx_port":-1,)"
            R"("timestamp":"5","features":{},"log_dir_id":"dir"})");
  EXPECT_EQ(*DecodeBroker(text, BrokerId(1), 4711), broker);
  broker.leaving = true;
  broker.rack.clear();
  EXPECT_EQ(*DecodeBroker(EncodeBroker(broker, 5), BrokerId(1), 4711), broker);
}

TEST(ZnodeCodec, DeeplyNestedJsonIsRefused) {
  const auto with_member = [](const std::string& value) {
    return R"({"version":1,"partitions":{"0":[1]},"other":)" + value + "}";
  };
  EXPECT_TRUE(DecodeAssignment(with_member(std::string(63, '[') + std::string(63, ']'))).ok());
  EXPECT_FALSE(DecodeAssignment(with_member(std::string(64, '[') + std::string(64, ']'))).ok());
  EXPECT_TRUE(DecodeAssignment(with_member(R"("\")" + std::string(100, '[') + '"')).ok());
  const std::string deep = with_member(std::string(500000, '[') + std::string(500000, ']'));
  EXPECT_EQ(ReplaceAssignment(deep, TopicInfo()).find("other"), std::string::npos);
}

TEST(ZnodeCodec, TopicIsKafkasVersion3) {
  TopicInfo topic;
  topic.id = IdOf(1);
  topic.partitions.resize(12);
  for (int32_t i = 0; i < 12; ++i) topic.partitions[i].replicas = {BrokerId(i), BrokerId(i + 1)};
  topic.partitions[10].adding = {BrokerId(11)};
  topic.partitions[2].removing = {BrokerId(2)};
  const std::string text = EncodeTopic(topic);
  EXPECT_EQ(text.substr(0, 76), R"({"version":3,"topic_id":"AQEBAQEBAQEBAQEBAQEBAQ","partitions":{"0":[0,1],"1")");
  EXPECT_NE(text.find(R"("adding_replicas":{"10":[11]},"removing_replicas":{"2":[2]}})"), std::string::npos);
  EXPECT_EQ(*DecodeTopic(text), topic);
  // Each further spelling of a partition would sort its list again.
  EXPECT_FALSE(DecodeTopic(text.substr(0, text.size() - 2) + R"(,"02":[3]}})").ok());
}

TEST(ZnodeCodec, StateIsKafkasWithRegistrations) {
  PartitionState state;
  state.leader = BrokerId(1);
  state.leader_epoch = LeaderEpoch(7);
  state.controller_epoch = 3;
  state.isr = {BrokerId(1), BrokerId(2)};
  state.registrations = {{BrokerId(1), {4711, "a"}}, {BrokerId(2), {4712, "b"}}};
  state.version = 9;
  const std::string text = EncodePartitionState(state);
  EXPECT_EQ(text, R"({"version":1,"leader":1,"leader_epoch":7,"controller_epoch":3,"isr":[1,2],"registrations":)"
                  R"({"1":{"czxid":4711,"log_dir_id":"a"},"2":{"czxid":4712,"log_dir_id":"b"}}})");
  EXPECT_EQ(*DecodePartitionState(text, 9), state);
  state.unused = true;
  EXPECT_EQ(*DecodePartitionState(EncodePartitionState(state), 9), state);
  state.unused = false;
  state.registrations.clear();
  EXPECT_EQ(*DecodePartitionState(R"({"version":1,"leader":1,"leader_epoch":7,"controller_epoch":3,"isr":[1,2]})", 9),
            state);
}

TEST(ZnodeCodec, CompactStatesAreReadAsTheJsonParserReadsThem) {
  PartitionState state;
  state.leader = BrokerId(10);
  state.controller_epoch = INT32_MAX;
  state.isr = {BrokerId(2), BrokerId(1)};
  state.registrations = {{BrokerId(1), {INT64_MAX, "a-_"}}, {BrokerId(2), {0, ""}}};
  state.history = 12;
  const std::string text = EncodePartitionState(state);
  EXPECT_EQ(ParseCompactState(text), state);
  for (size_t at = 0; at <= text.size(); ++at) {
    for (const char* other : {"", "0", "1", "2", "9", "-", ".", ",", "\"", "\\", "}", "\n", "\xff"}) {
      for (const size_t replaced : {size_t{0}, size_t{1}, text.size()}) {
        const std::string changed = std::string(text).replace(at, replaced, other);
        const std::optional<PartitionState> compact = ParseCompactState(changed);
        if (!compact.has_value()) continue;
        const auto parsed = DecodePartitionState(" " + changed, 0);  // only the JSON parser skips spaces
        EXPECT_TRUE(parsed.ok() && *parsed == *compact) << changed;
      }
    }
  }
  state.leader = kNoBroker;
  state.registrations[BrokerId(2)].log_dir_id = "\"\\\n";
  state.recovered.epoch = LeaderEpoch(4);
  state.recovered.brokers = {BrokerId(2)};
  EXPECT_EQ(*DecodePartitionState(EncodePartitionState(state), 0), state);
}

TEST(ZnodeCodec, TheOthersReadBackWhatTheyWrote) {
  EXPECT_EQ(*DecodeClusterId(EncodeClusterId("abc")), "abc");
  EXPECT_EQ(EncodeClusterId("abc"), R"({"version":"1","id":"abc"})");
  EXPECT_EQ(EncodeController(BrokerId(3), 8),
            R"({"version":2,"brokerid":3,"timestamp":"8","kraftControllerEpoch":-1})");
  EXPECT_EQ(*DecodeController(EncodeController(BrokerId(3), 8)), BrokerId(3));
  EXPECT_EQ(*DecodeNumber(EncodeNumber(-12)), -12);
  const GroupSlot slot{BrokerId(1), {5, "d"}, 3, 2};
  EXPECT_EQ(EncodeGroupSlot(slot), R"({"version":1,"broker":1,"epoch":3,"czxid":5,"log_dir_id":"d"})");
  EXPECT_EQ(*DecodeGroupSlot(EncodeGroupSlot(slot), 2), slot);
  const std::map<std::string, std::string> config = {{"retention.ms", "1"}, {"x", "\"\n"}};
  EXPECT_EQ(*DecodeConfig(EncodeConfig(config)), config);
  EXPECT_EQ(EncodeConfig({}), R"({"version":1,"config":{}})");
  ClusterImage::Elections elections;
  elections.preferred = {{"t", 1}, {"u", 0}};
  elections.unclean = {{"v", 2}};
  const auto read = DecodeElections(EncodeElections(elections), 4);
  EXPECT_EQ(read->preferred, elections.preferred);
  EXPECT_EQ(read->unclean, elections.unclean);
  EXPECT_EQ(read->version, 4);
  const ProducerIdBlock block{BrokerId(1), 1000, 1999};
  EXPECT_EQ(EncodeProducerIdBlock(block), R"({"version":1,"broker":1,"block_start":"1000","block_end":"1999"})");
  EXPECT_EQ(*DecodeProducerIdBlock(EncodeProducerIdBlock(block)), block);
}

TEST(ZnodeCodec, WhatIsNoneIsAnErrorAndNothingWorse) {
  for (const char* text : {"", "null", "[]", "{", "7", R"({"isr":[]})", R"({"leader":1e99})", "\xff\xfe"}) {
    EXPECT_FALSE(DecodeBroker(text, BrokerId(1), 1).ok()) << text;
    EXPECT_FALSE(DecodeTopic(text).ok()) << text;
    EXPECT_FALSE(DecodePartitionState(text, 0).ok()) << text;
    EXPECT_FALSE(DecodeGroupSlot(text, 0).ok()) << text;
    EXPECT_FALSE(DecodeConfig(text).ok()) << text;
    EXPECT_FALSE(DecodeProducerIdBlock(text).ok()) << text;
  }
  const std::string head = R"({"version":3,"topic_id":"AQEBAQEBAQEBAQEBAQEBAQ","partitions":)";
  EXPECT_TRUE(DecodeTopic(head + R"({"0":[1]}})").ok());
  for (const char* partitions : {"{}", R"({"1":[1]})", R"({"0":[]})", R"({"0":[1,1]})", R"({"0":[-1]})", R"({"0":1})",
                                 R"({"0":[1],"00":[1]})", R"({"0":[4294967297]})"}) {
    EXPECT_FALSE(DecodeTopic(head + partitions + "}").ok()) << partitions;
  }
  const std::string state = R"({"leader":1,"leader_epoch":7,"controller_epoch":3,"isr":[1],"registrations":)";
  for (const char* registrations : {"[]", R"({"x":{}})", R"({"1":7})", R"({"1":{"czxid":"7","log_dir_id":"a"}})"}) {
    EXPECT_FALSE(DecodePartitionState(state + registrations + "}", 0).ok()) << registrations;
  }
  EXPECT_FALSE(DecodeNumber("12x").ok());
  EXPECT_FALSE(DecodeNumber("99999999999999999999").ok());
}

TEST(ZnodeCodec, B23DiskReportIsStoredOnlyIfSomethingIsWrong) {
  BrokerInfo broker{.endpoints = {{"PLAINTEXT", "h", 1}}};
  EXPECT_EQ(EncodeBroker(broker, 0).find("disks"), std::string::npos);
  TopicId id;
  id.bytes.fill(1);
  broker.disks = {{{"/a", "slow"}, {"/b", "offline"}}, {{id, {0, 2}}}, {{id, {1}}}};
  const std::string text = EncodeBroker(broker, 0);
  EXPECT_NE(text.find(R"("disks":{"directories":{"/a":"slow","/b":"offline"},)"
                      R"("slow":{"AQEBAQEBAQEBAQEBAQEBAQ":[0,2]},"offline":{"AQEBAQEBAQEBAQEBAQEBAQ":[1]}})"),
            std::string::npos)
      << text;
  EXPECT_EQ(DecodeBroker(text, BrokerId(1), 1).value().disks, broker.disks);
}

TEST(ZnodeCodec, B23MalformedDiskReportDoesNotUnregisterTheBroker) {
  for (const char* const disks : {"7", "[]", R"({"directories":[1],"slow":3})", R"({"directories":{"/a":1}})",
                                  R"({"offline":{"no id":[0],"AQEBAQEBAQEBAQEBAQEBAQ":[-1,"0",4294967296]}})"}) {
    std::string text = EncodeBroker({.endpoints = {{"PLAINTEXT", "h", 1}}}, 0);
    text.insert(1, std::string(R"("disks":)") + disks + ",");
    const auto broker = DecodeBroker(text, BrokerId(1), 1);
    ASSERT_TRUE(broker.ok()) << disks;
    EXPECT_EQ(broker->disks, DiskReport()) << disks;
  }
}

}  // namespace
}  // namespace synod::broker::cluster
