#include "broker/handlers/dispatch/dispatch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/handlers/dispatch/unsupported.h"
#include "broker/model/error_code.h"
#include "tests/support/hex.h"

namespace synod::broker::handlers {
namespace {

using protocol::ApiVersionsRequest;
using protocol::ApiVersionsResponse;
using protocol::HeartbeatRequest;
using protocol::HeartbeatResponse;
using protocol::ProduceRequest;
using protocol::ProduceResponse;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class StillClock : public Clock {
 public:
  absl::Duration Monotonic() const override { return now; }
  int64_t WallMillis() const override { return 0; }
  absl::Duration now = absl::Seconds(1);
};

class DispatchTest : public ::testing::Test {
 protected:
  // The outcome, if there is one already.
  template <typename Request>
  std::shared_ptr<std::optional<Outcome>> Ask(const Request& request, int16_t version) {
    std::string frame;
    protocol::AppendRequest(request, version, 7, "me", &frame);
    return AskFrame(frame.substr(protocol::kFrameSizeBytes));
  }
  std::shared_ptr<std::optional<Outcome>> AskFrame(const std::string& frame) {
    auto outcome = std::make_shared<std::optional<Outcome>>();
    dispatch_.Handle(frame, {"10.0.0.1", "INTERNAL"}, [outcome](Outcome o) {
      EXPECT_FALSE(outcome->has_value()) << "answered once";
      *outcome = std::move(o);
    });
    return outcome;
  }
  template <typename Response>
  static Response Decoded(const std::optional<Outcome>& outcome, int16_t version) {
    EXPECT_TRUE(outcome.has_value() && outcome->kind == Outcome::Kind::kSend);
    return *protocol::DecodeResponse<Response>(std::string_view(outcome->text).substr(protocol::kFrameSizeBytes),
                                               version);
  }
  void ServeProduce(int16_t error) {
    dispatch_.Serve<ProduceRequest>(
        {3, 9}, {0, 9}, [error](const RequestInfo&, const ProduceRequest&, Respond<ProduceResponse> respond) {
          ProduceResponse response;
          response.responses = {{"t", {{0, error}}}};
          respond(response);
        });
  }

  StillClock clock_;
  Dispatch dispatch_{&clock_};
};

TEST_F(DispatchTest, AHandlerIsToldWhoAsksAndMayAnswerLater) {
  Respond<HeartbeatResponse> later;
  dispatch_.Serve<HeartbeatRequest>(
      {0, 4}, [&](const RequestInfo& info, HeartbeatRequest& request, Respond<HeartbeatResponse> respond) {
        EXPECT_EQ(info.version, 4);
        EXPECT_EQ(info.client_id, "me");
        EXPECT_EQ(info.client_host, "10.0.0.1");
        EXPECT_EQ(info.listener, "INTERNAL");
        EXPECT_EQ(request.group_id, "g");
        later = std::move(respond);
      });
  const auto outcome = Ask(HeartbeatRequest{"g", 1, "m"}, 4);
  EXPECT_FALSE(outcome->has_value());
  clock_.now += absl::Milliseconds(3);
  later(HeartbeatResponse{0, 27});
  EXPECT_EQ(Decoded<HeartbeatResponse>(*outcome, 4).error_code, 27);
  const ApiFigures& figures = dispatch_.figures().at("Heartbeat");
  EXPECT_EQ(figures.requests, 1u);
  EXPECT_EQ(figures.errors, 1u);
  EXPECT_EQ(figures.bytes_out, (*outcome)->text.size());
  EXPECT_EQ(figures.latency.sum_us, 3000u);
}

TEST_F(DispatchTest, AnAnswerThatIsDroppedClosesTheConnection) {
  dispatch_.Serve<HeartbeatRequest>({0, 4},
                                    [](const RequestInfo&, const HeartbeatRequest&, Respond<HeartbeatResponse>) {});
  EXPECT_EQ((*Ask(HeartbeatRequest{}, 0))->kind, Outcome::Kind::kClose);
}

TEST_F(DispatchTest, WhatCannotBeAnsweredClosesTheConnection) {
  ServeProduce(0);
  EXPECT_THAT((*Ask(HeartbeatRequest{}, 0))->text, HasSubstr("API key 12")) << "not served";
  std::string frame;
  protocol::AppendRequest(ProduceRequest{}, 9, 7, "me", &frame);
  EXPECT_EQ((*AskFrame(frame.substr(4)))->kind, Outcome::Kind::kSilence);
  EXPECT_THAT((*AskFrame(frame.substr(4, frame.size() - 6)))->text, HasSubstr("malformed")) << "cut short";
  EXPECT_EQ((*AskFrame(""))->kind, Outcome::Kind::kClose);
  EXPECT_EQ((*AskFrame(std::string(9, '\0')))->kind, Outcome::Kind::kClose) << "Produce 0 is announced, and refused";
  EXPECT_THAT((*Ask(ProduceRequest{}, 10))->text, HasSubstr("version 10"));
}

// Specification, section 1: with acks=0 the only signal of a failure is the end of the connection.
TEST_F(DispatchTest, AProduceWithoutAcksIsAnsweredBySilenceOrTheEnd) {
  ServeProduce(0);
  ProduceRequest request;
  EXPECT_EQ((*Ask(request, 7))->kind, Outcome::Kind::kSilence);
  request.acks = 1;
  EXPECT_EQ((*Ask(request, 7))->kind, Outcome::Kind::kSend);
}

TEST_F(DispatchTest, AFailedProduceWithoutAcksClosesTheConnection) {
  ServeProduce(static_cast<int16_t>(ErrorCode::kNotLeaderOrFollower));
  EXPECT_EQ((*Ask(ProduceRequest{}, 7))->kind, Outcome::Kind::kClose);
}

// Section 6.1: librdkafka compresses only if Produce 0 is announced.
TEST_F(DispatchTest, ApiVersionsAnnouncesWhatIsServedByKey) {
  ServeProduce(0);
  dispatch_.Serve<HeartbeatRequest>({0, 4},
                                    [](const RequestInfo&, const HeartbeatRequest&, Respond<HeartbeatResponse>) {});
  const auto response = Decoded<ApiVersionsResponse>(*Ask(ApiVersionsRequest{"kafka-python", "2.0.2"}, 3), 3);
  EXPECT_EQ(response.error_code, 0);
  using Row = ApiVersionsResponse::ApiKeys;
  EXPECT_THAT(response.api_keys, ElementsAre(Row{0, 0, 9}, Row{12, 0, 4}, Row{18, 0, 5}));
}

TEST_F(DispatchTest, AnUnknownVersionOfApiVersionsIsAnsweredInTheOldest) {
  const auto outcome = AskFrame(BytesOfHex("0012000900000001ffffffffff"));
  EXPECT_EQ((*outcome)->text, BytesOfHex("0000001000000001002300000001001200000005"));
}

TEST_F(DispatchTest, ApiVersionsWantsANameFromNewClients) {
  EXPECT_EQ(Decoded<ApiVersionsResponse>(*Ask(ApiVersionsRequest{"", ""}, 3), 3).error_code,
            static_cast<int16_t>(ErrorCode::kInvalidRequest));
  EXPECT_EQ(Decoded<ApiVersionsResponse>(*Ask(ApiVersionsRequest{}, 2), 2).error_code, 0);
}

TEST_F(DispatchTest, SaslIsAnnouncedAndRefused) {
  ServeUnsupported(&dispatch_);
  EXPECT_EQ(Decoded<protocol::SaslHandshakeResponse>(*Ask(protocol::SaslHandshakeRequest{"PLAIN"}, 1), 1).error_code,
            Code(ErrorCode::kUnsupportedSaslMechanism));
  std::vector<int16_t> announced;
  const auto versions = Decoded<ApiVersionsResponse>(*Ask(ApiVersionsRequest{}, 0), 0);
  for (const auto& row : versions.api_keys) announced.push_back(row.api_key);
  EXPECT_THAT(announced, ElementsAre(17, 18, 36, 41));
}

TEST(UnsupportedTransactions, LibrdkafkaIsSentTheOnlyFittingErrorThatItDoesNotRetry) {
  for (const char* software : {"librdkafka 2.0.2", "confluent-kafka-go 2.3.0", "ruby 0.15-rdkafka-2.3.0"}) {
    const RequestInfo info = {.version = 4, .client_software = software};
    EXPECT_FALSE(RefusesTransactionsAtLookup(info)) << software;
    EXPECT_EQ(TransactionsErrorCode(info), -165) << software;
  }
  EXPECT_EQ(TransactionsErrorCode({.client_software = "sarama 1.45.0"}), Code(ErrorCode::kUnsupportedVersion));
}

TEST(SoftwareNames, AreThoseOfKip511) {
  for (const std::string_view good : {"a", "1.2.3", "apache-kafka-java"}) EXPECT_TRUE(IsSoftwareName(good)) << good;
  for (const std::string_view bad : {"", "-a", "a.", "a b", "a_b", "\xc3\xa9"})
    EXPECT_FALSE(IsSoftwareName(bad)) << bad;
}

}  // namespace
}  // namespace synod::broker::handlers
