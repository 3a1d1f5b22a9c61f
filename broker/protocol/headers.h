// What stands around the bodies of messages.h: the size of a frame, the headers (specification, sections 1 and 2). A
// frame is `size:i32, header, body`; here `frame` is what stands behind the size, and what is appended is whole.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/protocol/messages.h"

namespace synod::broker::protocol {

inline constexpr size_t kFrameSizeBytes = 4;
// The size that begins `bytes`, of which there are at least kFrameSizeBytes; may be negative.
int32_t FrameSize(std::string_view bytes);

struct RequestHeader {
  int16_t api_key = 0;
  int16_t api_version = 0;
  int32_t correlation_id = 0;
  std::string_view client_id;  // empty if null
  std::string_view body;
};
// Reads a request's header, v1 or v2 as the version of its API asks. Of an API or a version that is not in the table
// only the first three fields are read, as the layout of the rest is unknown. nullopt: malformed.
std::optional<RequestHeader> ParseRequestHeader(std::string_view frame);
// The API of a request, without a look at the rest; -1: the frame is too short.
int16_t ApiKeyOf(std::string_view frame);
// Which request a response answers; nullopt: the frame is too short.
std::optional<int32_t> CorrelationIdOf(std::string_view response_frame);

// Begins a frame at the end of `out` and returns where, for EndFrame, which writes its size. `flexible`: of the header.
size_t BeginRequest(ApiKey key, int16_t version, bool flexible, int32_t correlation_id, std::string_view client_id,
                    std::string* out);
size_t BeginResponse(bool flexible, int32_t correlation_id, std::string* out);
void EndFrame(size_t begin, std::string* out);
// What stands behind the header of a response; nullopt: malformed.
std::optional<std::string_view> ResponseBody(std::string_view frame, bool flexible);

// An ApiVersions response has the old header in every version: who reads it does not yet know what the other side
// speaks.
template <typename Response>
constexpr bool HasFlexibleResponseHeader(int16_t version) {
  return version >= Response::kFlexibleVersion && Response::kKey != ApiKey::kApiVersions;
}

template <typename Request>
void AppendRequest(const Request& request, int16_t version, int32_t correlation_id, std::string_view client_id,
                   std::string* out) {
  const bool flexible = version >= Request::kFlexibleVersion;
  const size_t begin = BeginRequest(Request::kKey, version, flexible, correlation_id, client_id, out);
  request.Encode(version, out);
  EndFrame(begin, out);
}

template <typename Response>
void AppendResponse(const Response& response, int16_t version, int32_t correlation_id, std::string* out) {
  const size_t begin = BeginResponse(HasFlexibleResponseHeader<Response>(version), correlation_id, out);
  response.Encode(version, out);
  EndFrame(begin, out);
}

// InvalidArgument: malformed. `records` of the response point into the frame.
template <typename Response>
absl::StatusOr<Response> DecodeResponse(std::string_view frame, int16_t version, size_t max_array_bytes = SIZE_MAX) {
  const std::optional<std::string_view> body = ResponseBody(frame, HasFlexibleResponseHeader<Response>(version));
  if (!body) return absl::InvalidArgumentError("malformed response header");
  return Response::Decode(*body, version, max_array_bytes);
}

}  // namespace synod::broker::protocol
