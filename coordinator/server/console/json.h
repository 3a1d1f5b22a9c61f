// The JSON shapes that all parts of the API share.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <limits>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "coordinator/runtime/http/message.h"

namespace synod::console {

using Json = nlohmann::ordered_json;

inline constexpr char kJsonLinesContentType[] = "application/x-ndjson";

// "0x1f", for session ids and zxids.
std::string HexText(uint64_t value);
// The schema Bytes, with at most `max_bytes` of the value. Text is cut between characters.
Json BytesJson(std::string_view bytes, size_t max_bytes = std::numeric_limits<size_t>::max());
// The schema Error.
Json ErrorJson(std::string_view code, std::string_view message);
http::Response Failure(int status, std::string_view code, std::string_view message);
// Status 503, for a LoopCaller's nullopt.
http::Response LoopNotResponding();
// One line of a stream, with its newline; escaped like http::JsonResponse.
std::string JsonLine(const Json& value);

// An empty body is an empty object. One that is not JSON, or is absurdly nested, has none of JSON's types.
Json BodyJson(const http::Request& request);
// Whether it is an object with no other members.
bool HasOnlyMembers(const Json& value, std::initializer_list<std::string_view> names);
// nullopt unless it is an object, and the member is a string.
std::optional<std::string> TextMember(const Json& value, const char* name);

}  // namespace synod::console
