#include "broker/handlers/dispatch/api_versions.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "broker/model/error_code.h"
#include "broker/protocol/headers.h"

namespace synod::broker::handlers {

bool IsSoftwareName(std::string_view name) {
  const auto alphanumeric = [](char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)); };
  return !name.empty() && alphanumeric(name.front()) && alphanumeric(name.back()) &&
         std::all_of(name.begin(), name.end(), [&](char c) { return alphanumeric(c) || c == '-' || c == '.'; });
}

std::string SoftwareOf(std::string_view frame) {
  constexpr size_t kMaxBytes = 64;  // of each; the text is copied for every request
  const std::optional<protocol::RequestHeader> header = protocol::ParseRequestHeader(frame);
  if (!header || header->api_version < 3 || header->api_version > protocol::ApiVersionsRequest::kMaxVersion) return "";
  const auto request = protocol::ApiVersionsRequest::Decode(header->body, header->api_version);
  if (!request.ok()) return "";
  return request->client_software_name.substr(0, kMaxBytes) + " " +
         request->client_software_version.substr(0, kMaxBytes);
}

protocol::ApiVersionsResponse AnswerApiVersions(const protocol::ApiVersionsRequest& request, int16_t version,
                                                const std::vector<protocol::ApiVersionsResponse::ApiKeys>& announced) {
  protocol::ApiVersionsResponse response;
  const bool named = IsSoftwareName(request.client_software_name) && IsSoftwareName(request.client_software_version);
  if (version >= 3 && !named) {
    response.error_code = static_cast<int16_t>(ErrorCode::kInvalidRequest);
  } else {
    response.api_keys = announced;
  }
  return response;
}

protocol::ApiVersionsResponse RefuseApiVersions(VersionRange served) {
  protocol::ApiVersionsResponse response;
  response.error_code = static_cast<int16_t>(ErrorCode::kUnsupportedVersion);
  response.api_keys = {{static_cast<int16_t>(protocol::ApiKey::kApiVersions), served.min, served.max}};
  return response;
}

}  // namespace synod::broker::handlers
