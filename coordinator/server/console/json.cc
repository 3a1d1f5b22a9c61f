#include "coordinator/server/console/json.h"

#include <algorithm>
#include <nlohmann/json.hpp>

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

}  // namespace synod::console
