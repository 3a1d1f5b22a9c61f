#include "coordinator/server/console/json.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/utf8.h"
#include "coordinator/runtime/http/loop_caller.h"

namespace synod::console {

std::string HexText(uint64_t value) { return absl::StrCat("0x", absl::Hex(value)); }

Json BytesJson(std::string_view bytes, size_t max_bytes) {
  Json json{{"size", bytes.size()}};
  size_t shown = std::min(bytes.size(), max_bytes);
  if (IsUtf8(bytes)) {
    while (shown < bytes.size() && (static_cast<unsigned char>(bytes[shown]) & 0xc0) == 0x80) --shown;
    json["text"] = bytes.substr(0, shown);
  } else {
    json["base64"] = absl::Base64Escape(Sv(bytes.substr(0, shown)));
  }
  json["truncated"] = shown < bytes.size();
  return json;
}

Json ErrorJson(std::string_view code, std::string_view message) { return {{"error", message}, {"code", code}}; }

http::Response Failure(int status, std::string_view code, std::string_view message) {
  return http::JsonResponse(status, ErrorJson(code, message));
}

http::Response LoopNotResponding() { return Failure(503, "Unavailable", http::kLoopNotResponding); }

std::string JsonLine(const Json& value) {
  return value.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace) + "\n";
}

Json BodyJson(const http::Request& request) {
  if (request.body.empty()) return Json::object();
  // Json finds a member by a linear search and copies values recursively, so the body is measured first.
  constexpr size_t kMaxDepth = 8, kMaxMembers = 256;
  std::vector<size_t> members;  // of the open objects and arrays
  bool in_string = false;
  for (size_t i = 0; i < request.body.size(); ++i) {
    const char c = request.body[i];
    if (c == '\\') ++i;
    if (c == '"') in_string = !in_string;
    if (in_string) continue;
    if (c == '{' || c == '[') members.push_back(0);
    if (members.empty()) continue;
    if (members.size() > kMaxDepth || (c == ':' && ++members.back() > kMaxMembers)) return Json::value_t::discarded;
    if (c == '}' || c == ']') members.pop_back();
  }
  return Json::parse(request.body, nullptr, /*allow_exceptions=*/false);
}

bool HasOnlyMembers(const Json& value, std::initializer_list<std::string_view> names) {
  if (!value.is_object()) return false;
  size_t known = 0;
  for (const std::string_view name : names) known += value.contains(std::string(name)) ? 1 : 0;
  return known == value.size();
}

std::optional<std::string> TextMember(const Json& value, const char* name) {
  const auto found = value.find(name);
  return found != value.end() && found->is_string() ? std::optional(found->get<std::string>()) : std::nullopt;
}

}  // namespace synod::console
