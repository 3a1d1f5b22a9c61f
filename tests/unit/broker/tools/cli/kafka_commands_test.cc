// The commands for the brokers against librdkafka's own stand-in for a cluster, which knows producing, consuming and
// groups but no administration; that is tested with real brokers, in tests/interop/kafka/cli_test.py.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/tools/cli/kafka_client.h"
#include "coordinator/cli/shell.h"
#include "tests/unit/coordinator/cli/cli_fixture.h"
// Needs rdkafka.h before it.
#include <librdkafka/rdkafka_mock.h>

namespace synod::cli {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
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

TEST_F(KafkaCommandsTest, BrokersAreFoundInTheEnsemble) {
  EXPECT_EQ(Synod({"broker", "list"}), 1);
  EXPECT_THAT(err_, AllOf(HasSubstr("no broker is registered"), HasSubstr("--brokers")));
  const std::string first = Brokers().substr(0, Brokers().find(','));
  ASSERT_EQ(Synod({"create", "-p", "/kafka/brokers/ids/1", "{\"endpoints\":[\"PLAINTEXT://" + first + "\"]}"}), 0);
  EXPECT_EQ(Synod({"--servers", List() + "/kafka", "broker", "list"}), 0) << err_;
  EXPECT_THAT(out_, AllOf(StartsWith("ID  ADDRESS"), HasSubstr("\n 3  127.0.0.1:"), HasSubstr("2 partitions")));
}

TEST_F(KafkaCommandsTest, TopicsAreListedAndCompleted) {
  EXPECT_EQ(Kafka({"--json", "topic", "list"}), 0) << err_;
  EXPECT_EQ(out_, "{\"topic\":\"orders\",\"partitions\":2,\"replicas\":3,\"not_in_sync\":0,\"without_leader\":0}\n");
  ASSERT_EQ(Synod({"create", "-p", "/brokers/topics/orders"}), 0);
  std::istringstream in;
  std::ostringstream out, err;
  Settings settings;
  settings.servers = List();
  Environment env(settings, {in, out, err});
  EXPECT_THAT(Completions(env, "consume ", "or"), ElementsAre("orders"));
  EXPECT_THAT(Completions(env, "topic describe ", ""), ElementsAre("orders"));
  EXPECT_THAT(Completions(env, "topic create ", "or"), IsEmpty());
  EXPECT_THAT(Completions(env, "group ", "d"), ElementsAre("describe", "delete"));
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
                                             {"consume", "t", "--from", "start"},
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
