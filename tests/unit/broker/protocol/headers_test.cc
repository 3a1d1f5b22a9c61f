#include "broker/protocol/headers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/hex.h"

namespace synod::broker::protocol {
namespace {

std::string Bytes(std::string_view hex) { return BytesOfHex(hex); }

// The frames of the specification's section 24.
TEST(Headers, ApiVersionsRequestIsTheVector) {
  std::string frame;
  AppendRequest(ApiVersionsRequest{"a", "1"}, 3, 1, "x", &frame);
  EXPECT_EQ(frame, Bytes("00000011001200030000000100017800"
                         "0261023100"));
  EXPECT_EQ(FrameSize(frame), 17);
  const std::optional<RequestHeader> header = ParseRequestHeader(std::string_view(frame).substr(4));
  ASSERT_TRUE(header.has_value());
  EXPECT_EQ(header->api_key, 18);
  EXPECT_EQ(header->api_version, 3);
  EXPECT_EQ(header->correlation_id, 1);
  EXPECT_EQ(header->client_id, "x");
  EXPECT_EQ(header->body, Bytes("0261023100"));
}

TEST(Headers, ApiVersionsResponseHasTheOldHeaderInEveryVersion) {
  ApiVersionsResponse response;
  response.api_keys = {{18, 0, 3}};
  std::string frame;
  AppendResponse(response, 3, 1, &frame);
  EXPECT_EQ(frame, Bytes("000000130000000100000200120000000300"
                         "0000000000"));
  const absl::StatusOr<ApiVersionsResponse> again =
      DecodeResponse<ApiVersionsResponse>(std::string_view(frame).substr(4), 3);
  ASSERT_TRUE(again.ok());
  EXPECT_EQ(*again, response);
}

TEST(Headers, MetadataRequestIsTheVector) {
  MetadataRequest request;
  request.topics.emplace();
  std::string frame;
  AppendRequest(request, 0, 2, "x", &frame);
  EXPECT_EQ(frame, Bytes("0000000f00030000000000020001780000"
                         "0000"));
}

TEST(Headers, OtherFlexibleResponsesHaveTaggedFields) {
  HeartbeatResponse response;
  response.error_code = 27;
  std::string old_frame, frame = "before";
  AppendResponse(response, 3, 5, &old_frame);
  AppendResponse(response, 4, 5, &frame);
  EXPECT_EQ(old_frame, Bytes("0000000a0000000500000000001b"));
  EXPECT_EQ(frame, "before" + Bytes("0000000c000000050000000000001b00"));
  EXPECT_EQ(CorrelationIdOf(std::string_view(old_frame).substr(4)), 5);
  for (const size_t bytes : {0, 3, 4}) {
    EXPECT_FALSE(DecodeResponse<HeartbeatResponse>(std::string_view(frame).substr(10, bytes), 4).ok());
  }
}

TEST(Headers, NullClientIdIsEmpty) {
  const std::string frame = Bytes("00030000000000020fff");
  EXPECT_FALSE(ParseRequestHeader(frame).has_value()) << "longer than the frame";
  const std::optional<RequestHeader> header = ParseRequestHeader(Bytes("0003000000000002ffff00000000"));
  ASSERT_TRUE(header.has_value());
  EXPECT_EQ(header->client_id, "");
}

TEST(Headers, OfUnknownVersionsOnlyTheCommonPartIsRead) {
  const std::optional<RequestHeader> header = ParseRequestHeader(Bytes("0012006300000007"));
  ASSERT_TRUE(header.has_value());
  EXPECT_EQ(header->api_version, 99);
  EXPECT_EQ(header->correlation_id, 7);
  EXPECT_FALSE(ParseRequestHeader(Bytes("00120063000000")).has_value());
}

}  // namespace
}  // namespace synod::broker::protocol
