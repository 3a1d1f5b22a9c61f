#include "coordinator/runtime/http/message.h"

#include <nlohmann/json.hpp>

namespace synod::http {

std::string_view Request::Header(std::string_view name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? std::string_view() : found->second;
}

Response JsonResponse(int status, const nlohmann::ordered_json& body) {
  return {status, body.dump(2, ' ', /*ensure_ascii=*/true, nlohmann::ordered_json::error_handler_t::replace) + "\n"};
}

Response ErrorResponse(int status, std::string_view message) { return JsonResponse(status, {{"error", message}}); }

}  // namespace synod::http
