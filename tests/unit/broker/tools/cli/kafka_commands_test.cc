// The commands for the brokers against librdkafka's own stand-in for a cluster, which knows producing, consuming and
// groups but no administration; that is tested with real brokers, in tests/interop/kafka/cli_test.py.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/cli/log_position.h"
#include "coordinator/base/units.h"
#include "tests/support/loopback_server.h"
#include "tests/unit/coordinator/cli/cli_fixture.h"
// Needs rdkafka.h before it.
#include <librdkafka/rdkafka_mock.h>

namespace synod::cli {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class KafkaCommandsTest : public CliTest {
 protected:
  KafkaCommandsTest() {
    char why[256];
    rd_kafka_conf_t* quiet = rd_kafka_conf_new();
    rd_kafka_conf_set(quiet, "log_level", "0", why, sizeof why);
    keeper_ = rd_kafka_new(RD_KAFKA_PRODUCER, quiet, why, sizeof why);
    cluster_ = rd_kafka_mock_cluster_new(keeper_, 3);
    rd_kafka_mock_topic_create(cluster_, "orders", 2, 3);
    // The mock picks leaders at random. With one leader, a request names both partitions.
    for (const int32_t partition : {0, 1}) rd_kafka_mock_partition_set_leader(cluster_, "orders", partition, 2);
    // From version 4, librdkafka 2.0's mock writes the leader epoch in 8 bytes, which garbles the next partition.
    constexpr int16_t kListOffsets = 2;
    rd_kafka_mock_set_apiversion(cluster_, kListOffsets, 0, 3);
  }
  ~KafkaCommandsTest() override {
    rd_kafka_mock_cluster_destroy(cluster_);
    rd_kafka_destroy(keeper_);
  }
  std::string Brokers() const { return rd_kafka_mock_cluster_bootstraps(cluster_); }
  int Kafka(std::vector<std::string> arguments, const std::string& input = "") {
    arguments.insert(arguments.begin(), {"--brokers", Brokers()});
    return Synod(std::move(arguments), input);
  }

  rd_kafka_t* keeper_ = nullptr;
  rd_kafka_mock_cluster_t* cluster_ = nullptr;
};

TEST_F(KafkaCommandsTest, WhatIsProducedIsConsumed) {
  ASSERT_EQ(Kafka({"produce", "orders", "one", "two", "-p", "1"}), 0) << err_;
  EXPECT_EQ(out_, "Produced 2 records to orders: partition 1 offsets 0-1\n");
  ASSERT_EQ(Kafka({"--json", "produce", "orders", "-K", ":", "-p", "0"}, "k1:three\nk2:\n"), 0) << err_;
  EXPECT_THAT(out_, HasSubstr("\"records\":2,\"failed\":0,"));
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "1", "--until-end"}), 0) << err_;
  EXPECT_EQ(out_, "one\ntwo\n");
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "--until-end", "-K", "="}), 0) << err_;
  EXPECT_EQ(out_, "k1=three\nk2=\n");
  EXPECT_EQ(Kafka({"--json", "consume", "orders", "-p", "1", "--count", "1"}), 0) << err_;
  EXPECT_THAT(out_, AllOf(HasSubstr("\"partition\":1,\"offset\":0,"), HasSubstr("\"key\":null,\"value\":\"one\"}\n")));
}

TEST_F(KafkaCommandsTest, EachArgumentIsOneRecord) {
  ASSERT_EQ(
      Kafka({"--timeout", "1d", "produce", "orders", "-p", "0", "--key=", "[a,b]", "[]", "", "++", "ls", "--", "-k"}),
      0)
      << err_;
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "--until-end"}), 0) << err_;
  EXPECT_EQ(out_, "[a,b]\n[]\n\n++\nls\n-k\n");
  EXPECT_EQ(Kafka({"--json", "consume", "orders", "-p", "0", "--count", "1"}), 0) << err_;
  EXPECT_THAT(out_, HasSubstr("\"key\":\"\","));
}

TEST_F(KafkaCommandsTest, RecordsKeepTheirCrAndWithRawTheByteOrderMark) {
  const std::string saved = "\xef\xbb\xbfone\r\ntwo\r\n";
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "0"}, saved), 0) << err_;
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "0", "--raw"}, saved), 0) << err_;
  EXPECT_EQ(Kafka({"produce", "orders", "-p", "0"}, std::string("\xff\xfex\0\n\0", 6)), 1);
  EXPECT_THAT(err_, AllOf(HasSubstr("UTF-16"), HasSubstr("--raw")));
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "--until-end"}), 0) << err_;
  EXPECT_EQ(out_, "one\r\ntwo\r\n" + saved);
}

TEST_F(KafkaCommandsTest, ReadingBeginsWhereItIsToldTo) {
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "1"}, "a\nb\nc\nd\n"), 0) << err_;
  for (const auto& [from, printed] : std::vector<std::pair<std::string, std::string>>{{"beginning", "a\nb\nc\nd\n"},
                                                                                      {"2", "c\nd\n"},
                                                                                      {"-1", "d\n"},
                                                                                      {"-9", "a\nb\nc\nd\n"},
                                                                                      {"end", ""},
                                                                                      {"earliest", "a\nb\nc\nd\n"},
                                                                                      {"latest", ""}}) {
    EXPECT_EQ(Kafka({"consume", "orders", "-p", "1", "--until-end", "--from=" + from}), 0) << err_;
    EXPECT_EQ(out_, printed) << from;
  }
}

TEST_F(KafkaCommandsTest, AnOffsetPastTheEndIsReported) {
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "1", "a", "b"}), 0) << err_;
  EXPECT_EQ(Kafka({"consume", "orders", "-e", "--from", "1"}), 0);
  EXPECT_EQ(out_, "b\n");
  EXPECT_EQ(err_, "synod: offset 1 is past the end of partition 0, so reading starts at the end\n");
  EXPECT_EQ(Kafka({"consume", "orders", "-e", "--from", "1797669000000"}), 0);
  EXPECT_THAT(err_, AllOf(HasSubstr("partitions 0, 1,"), HasSubstr("use --from @1797669000000")));
  EXPECT_EQ(Kafka({"consume", "orders", "-e", "-p", "1", "--from", "2"}), 0);
  EXPECT_EQ(err_, "");
}

TEST_F(KafkaCommandsTest, HeadersAreProducedAndFieldsAreFormatted) {
  ASSERT_EQ(
      Kafka({"produce", "orders", "-p", "1", "-H", "a=[1,2]", "-H", "a=x=y", "--header", "e=", "-H", "n", "one", "%k"}),
      0)
      << err_;
  EXPECT_EQ(err_, "");
  EXPECT_EQ(Kafka({"consume", "-t", "orders", "-e", "-o", "start", "-f", R"(%t/%p@%o\t%K %S %s%% %h\x21\n)"}), 0)
      << err_;
  EXPECT_EQ(out_, "orders/1@0\t-1 3 one% a=[1,2],a=x=y,e=,n=NULL!\norders/1@1\t-1 2 %k% a=[1,2],a=x=y,e=,n=NULL!\n");
}

TEST_F(KafkaCommandsTest, AKeySeparatorIsLiteralUnlessEscapesAreAskedFor) {
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "0", "-K", R"(\t)"}, "a\\tb\n"), 0) << err_;
  EXPECT_THAT(err_, HasSubstr("add --escapes"));
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "0", "-K", R"(\t)", "--escapes"}, "c\td\\te\n"), 0) << err_;
  EXPECT_EQ(err_, "");
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "-e", "-K", R"(\x1f\q)", "--escapes"}), 0) << err_;
  EXPECT_EQ(out_, "a\x1f\\qb\nc\x1f\\qd\\te\n");
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "-c", "1", "-K", R"(\t)"}), 0) << err_;
  EXPECT_EQ(out_, "a\\tb\n");
  EXPECT_THAT(err_, HasSubstr("add --escapes"));
}

TEST(StartingTime, IsReadAsOtherToolsWriteIt) {
  constexpr int64_t kMoment = 1'797'669'000'000;
  const absl::Time now = absl::FromUnixMillis(kMoment) + absl::Minutes(90);
  for (const char* text :
       {"@1797669000000", "s@1797669000000", "@1797669000", "@2026-12-19T08:30:00Z", "-1h30m", "@-90m",
        "2026-12-19 17:30:00 +09:00", "2026-12-19 17:30:00.000 UTC+09:00", "2026-12-19T03:30:00-0500"}) {
    const LogPosition position = ParseLogPosition(text, now).value_or(LogPosition());
    EXPECT_EQ(position.kind, LogPosition::Kind::kTime) << text;
    EXPECT_EQ(position.value, kMoment) << text;
  }
  EXPECT_EQ(ParseLogPosition("1797669000000", now)->kind, LogPosition::Kind::kOffset);
  EXPECT_EQ(ParseMoment("1797669000000"), kMoment);
  EXPECT_EQ(ParseMoment("20261219"), std::nullopt);
  EXPECT_EQ(ParseMoment("1969-12-31T23:59:59.999"), 0) << "to a broker, -1 is the end of the log";
  for (const char* bad : {"@", "@-5", "-1.5", "-1y", "1h"}) EXPECT_FALSE(ParseLogPosition(bad, now).ok()) << bad;
  EXPECT_THAT(ParseLogPosition("stored").status().ToString(), HasSubstr("--group"));
  EXPECT_THAT(ParseLogPosition(":end").status().ToString(), HasSubstr("--until-end"));
}

// Without joining it: librdkafka's stand-in takes 45 seconds to notice that a member left.
TEST_F(KafkaCommandsTest, AGroupGoesOnBehindWhatWasPrinted) {
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "0"}, "a\nb\nc\n"), 0) << err_;
  for (const char* printed : {"a\n", "b\n", "c\n"}) {
    EXPECT_EQ(Kafka({"consume", "orders", "--group", "g", "-p", "0", "--count", "1"}), 0) << err_;
    EXPECT_EQ(out_, printed);
  }
  EXPECT_EQ(Kafka({"consume", "orders", "--group", "g", "-p", "0", "--until-end"}), 0) << err_;
  EXPECT_EQ(out_, "");
}

TEST_F(KafkaCommandsTest, ARecordThatIsRefusedIsToldByTheExitCode) {
  rd_kafka_mock_push_request_errors(cluster_, 0, 1, RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED);
  EXPECT_EQ(Kafka({"produce", "orders", "x"}), 1);
  EXPECT_THAT(err_, HasSubstr("1 record failed: Broker: Topic authorization failed"));
  EXPECT_EQ(out_, "");
  EXPECT_EQ(Kafka({"produce", "orders", "-K", ":", "-p", "0"}, "a:1\nb\nc:3\n"), 1);
  EXPECT_THAT(err_, HasSubstr("line 2 has no \":\""));
  EXPECT_THAT(out_, StartsWith("Produced 1 record to orders"));
}

TEST_F(KafkaCommandsTest, EmptyLinesAreRecordsOnlyWithoutAKeySeparator) {
  ASSERT_EQ(Kafka({"produce", "orders", "-K", ":", "-p", "0"}, "\na:1\n\r\n:\n\n"), 0) << err_;
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "0"}, "\n"), 0) << err_;
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "-e", "-f", "%K %S,"}), 0) << err_;
  EXPECT_EQ(out_, "1 1,0 0,-1 0,");
}

TEST_F(KafkaCommandsTest, JsonLinesAreProducedAsTheyWereConsumed) {
  const std::string lines =
      R"({"topic":"orders","partition":1,"offset":0,"timestamp_ms":7000,"key":null,"value":""}
{"topic":"orders","partition":1,"offset":1,"timestamp_ms":5,"key":"","value":null}
{"topic":"orders","partition":1,"offset":2,"timestamp_ms":null,"key":{"hex":"ff00"},"value":"a\u0000\n\"€\u2028"}
{"topic":"orders","partition":1,"offset":3,"timestamp_ms":9,"key":"k","value":"{\"hex\":\"00\"}","headers":[)"
      R"({"name":"h","value":null},{"name":"h","value":""},{"name":{"hex":"fe"},"value":{"hex":"80"}},)"
      R"({"name":"","value":"x"}]})"
      "\n";
  ASSERT_EQ(Kafka({"produce", "orders", "--from-json", "--keep-partition"}, lines + "\n"), 0) << err_;
  EXPECT_EQ(Kafka({"--json", "consume", "orders", "-e"}), 0) << err_;
  EXPECT_EQ(out_, lines);
  const std::string undecoded = R"({"partition":1,"value":"v","value_schema_id":"1","value_error":"no registry"})";
  ASSERT_EQ(Kafka({"produce", "orders", "--from-json", "-p", "0", "-H", "a=b"}, undecoded), 0) << err_;
  EXPECT_EQ(Kafka({"consume", "orders", "-e", "-p", "0", "-f", "%s %h"}), 0) << err_;
  EXPECT_EQ(out_, "v a=b");
}

TEST_F(KafkaCommandsTest, AJsonLineThatCannotBeKeptIsRefusedWithItsNumber) {
  const std::string deep = std::string(100'000, '[') + std::string(100'000, ']');
  for (const auto& [line, reason] : std::vector<std::pair<std::string, std::string>>{
           {"text", "expected one JSON object"},
           {R"({"value":"a"})" + std::string(1, '\0') + "b", "expected one JSON object"},
           {R"({"key":"k"})", "\"value\" must be present"},
           {R"({"value":"v","kye":"k"})", "unknown member \"kye\""},
           {R"({"value":7})", "\"value\" must be a string"},
           {R"({"value":)" + deep + R"(,"key":null})", "\"value\" must be a string"},
           {R"({"value":{"hex":"f"}})", "\"value\" must be a string"},
           {R"({"value":{"hex":"ff"},"value_schema_id":"1"})", "the value was decoded"},
           {R"({"value":"v","key":"k","key_schema_id":"1"})", "the key was decoded"},
           {R"({"value":"v","headers":{"a":"b"}})", "\"headers\" must be"},
           {R"({"value":"v","headers":[{"name":null,"value":"b"}]})", "\"headers\" must be"},
           {R"({"value":"v","timestamp_ms":1.5})", "\"timestamp_ms\" must be"},
           {R"({"value":"v","timestamp_ms":9223372036854775808})", "\"timestamp_ms\" must be"},
           {R"({"value":"v","partition":-1})", "\"partition\" must be"},
           {R"({"value":"v"})", "--keep-partition needs"}}) {
    EXPECT_EQ(Kafka({"produce", "orders", "--from-json", "--keep-partition"}, "\n" + line + "\n"), 1) << reason;
    EXPECT_THAT(err_, HasSubstr("line 2: " + reason));
  }
}

TEST_F(KafkaCommandsTest, EachPartitionStopsAtItsFirstRecordOfTheTime) {
  std::string lines;
  for (const auto& [partition, ms] : {std::pair(0, 1999), {0, 2000}, {0, 1000}, {1, 1500}}) {
    absl::StrAppend(&lines, R"({"value":"v","partition":)", partition, R"(,"timestamp_ms":)", ms, "}\n");
  }
  ASSERT_EQ(Kafka({"produce", "orders", "--from-json", "--keep-partition"}, lines), 0) << err_;
  EXPECT_EQ(Kafka({"consume", "orders", "--until", "1970-01-01T00:00:02", "-f", "%T,"}), 0) << err_;
  EXPECT_THAT(out_, ::testing::AnyOf("1999,1500,", "1500,1999,"));
  EXPECT_EQ(Kafka({"consume", "orders", "-g", "g", "-p", "0", "--until", "@2", "-f", "%T,"}), 0) << err_;
  EXPECT_EQ(out_, "1999,");
  EXPECT_EQ(Kafka({"consume", "orders", "-g", "g", "-p", "0", "--until=-1s", "-f", "%T,"}), 0) << err_;
  EXPECT_EQ(out_, "2000,1000,") << "the group resumes where it stopped";
}

TEST_F(KafkaCommandsTest, AConsumerWaitsOutOnlyErrorsThatCanPass) {
  constexpr int16_t kFetch = 1, kOffsetCommit = 8, kJoinGroup = 11;
  const auto refuse_only = [&](int16_t api, rd_kafka_resp_err_t error) {
    for (const int16_t key : {kFetch, kOffsetCommit}) rd_kafka_mock_clear_request_errors(cluster_, key);
    const std::vector errors(100, error);
    rd_kafka_mock_push_request_errors_array(cluster_, api, errors.size(), errors.data());
  };
  ASSERT_EQ(Kafka({"produce", "orders", "-p", "0", "a"}), 0) << err_;
  rd_kafka_mock_push_request_errors(cluster_, kFetch, 1, RD_KAFKA_RESP_ERR_UNKNOWN_LEADER_EPOCH);
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "-e"}), 0) << err_;
  EXPECT_EQ(out_, "a\n");
  refuse_only(kFetch, RD_KAFKA_RESP_ERR_UNSUPPORTED_COMPRESSION_TYPE);
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "-e"}), 1);
  EXPECT_THAT(err_, HasSubstr("topic orders: Broker: Unsupported compression"));
  refuse_only(kOffsetCommit, RD_KAFKA_RESP_ERR_POLICY_VIOLATION);
  EXPECT_EQ(Kafka({"consume", "orders", "-p", "0", "-g", "g", "-e"}), 1);
  EXPECT_THAT(err_, HasSubstr("group g: Broker: Policy violation"));
  refuse_only(kJoinGroup, RD_KAFKA_RESP_ERR_INCONSISTENT_GROUP_PROTOCOL);
  EXPECT_EQ(Kafka({"consume", "orders", "-g", "other", "-e"}), 1);
  EXPECT_THAT(err_, HasSubstr("choose another --group"));
}

TEST_F(KafkaCommandsTest, NobodyThereIsExitCodeThree) {
  for (const auto& words : std::vector<std::vector<std::string>>{{"broker", "list"},
                                                                 {"topic", "create", "t"},
                                                                 {"group", "list"},
                                                                 {"consume", "orders"},
                                                                 {"produce", "orders", "x"}}) {
    std::vector<std::string> line = {"--brokers", "127.0.0.1:1", "--timeout", "500ms"};
    line.insert(line.end(), words.begin(), words.end());
    EXPECT_EQ(Synod(line), 3) << words[0] << ": " << err_;
    EXPECT_THAT(err_, HasSubstr("127.0.0.1:1")) << words[0];
  }
}

TEST_F(KafkaCommandsTest, APausedOrAbsentBootstrapServerIsSkipped) {
  const testing::LoopbackServer paused(&testing::LoopbackServer::Drain);
  const std::string servers = "127.0.0.1:" + std::to_string(paused.port()) + ",127.0.0.1:1, PLAINTEXT://" + Brokers();
  EXPECT_EQ(Synod({"--brokers", servers, "topic", "list"}), 0) << err_;
  EXPECT_THAT(out_, HasSubstr("orders"));
}

TEST_F(KafkaCommandsTest, BrokersAreFoundInTheEnsemble) {
  EXPECT_EQ(Synod({"broker", "list"}), 1);
  EXPECT_THAT(err_, AllOf(HasSubstr("no broker is registered"), HasSubstr("--brokers")));
  const std::string first = Brokers().substr(0, Brokers().find(','));
  ASSERT_EQ(Synod({"create", "-p", "/kafka/brokers/ids/1", "{\"endpoints\":[\"PLAINTEXT://" + first + "\"]}"}), 0);
  EXPECT_EQ(Synod({"--servers", List() + "/kafka", "broker", "list"}), 0) << err_;
  EXPECT_THAT(out_, AllOf(StartsWith("ID  ADDRESS"), HasSubstr("\n 3  127.0.0.1:"), HasSubstr("2 partitions")));
}

TEST_F(KafkaCommandsTest, TopicsAreListed) {
  EXPECT_EQ(Kafka({"--json", "topic", "list"}), 0) << err_;
  EXPECT_EQ(out_, "{\"topic\":\"orders\",\"partitions\":2,\"replicas\":3,\"not_in_sync\":0,\"without_leader\":0}\n");
}

TEST_F(KafkaCommandsTest, WrongLinesAreRefusedBeforeAnyBrokerIsAsked) {
  for (const auto& words :
       std::vector<std::vector<std::string>>{{"topic"},
                                             {"topic", "create", "t", "-c", "retention.ms"},
                                             {"topic", "create", "t", "-p", "0"},
                                             {"topic", "alter", "t"},
                                             {"group", "reset-offsets", "g"},
                                             {"group", "reset-offsets", "g", "--to-earliest", "--to-latest"},
                                             {"group", "reset-offsets", "g", "--to-datetime", "soon"},
                                             {"group", "reset-offsets", "g", "--to-latest", "--topic", "t:x"},
                                             {"consume", "t", "--from", "soon"},
                                             {"consume", "t", "--until", "17"},
                                             {"consume", "t", "--from=-1h", "--until=-2h"},
                                             {"produce", "t", "--from-json", "-K", ":"},
                                             {"produce", "t", "--keep-partition"},
                                             {"consume", "t", "-f", "json"},
                                             {"consume", "t", "-f", "%x"},
                                             {"consume", "t", "-f", "%s%"},
                                             {"consume", "t", "-f", "%v{hex}"},
                                             {"consume", "t", "-f", "%s", "--json"},
                                             {"consume", "t", "-f", "%s", "-K", ":"},
                                             {"produce", "t", "x", "-H", "a:b"},
                                             {"produce", "t", "x", "-H", "=b"},
                                             {"produce", "t", "x", "-z", "zip"},
                                             {"consume", "t", "--from", "5", "--group", "g"},
                                             {"produce", "t", "x", "--null"},
                                             {"produce", "t", "x", "-K", ":"}}) {
    std::vector<std::string> line = {"--brokers", "127.0.0.1:1"};
    line.insert(line.end(), words.begin(), words.end());
    EXPECT_EQ(Synod(line), 2) << words.back() << ": " << err_;
  }
}

}  // namespace
}  // namespace synod::cli
