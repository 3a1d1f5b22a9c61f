#include "coordinator/server/console/credentials.h"

#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/server/service/credentials.h"

namespace synod::console {

std::vector<service::Credential> CredentialsOf(const access::Policy& policy, const http::Request& request) {
  const absl::string_view header = Sv(request.Header("authorization"));
  const std::pair<std::string, std::string> parts = absl::StrSplit(header, absl::MaxSplits(' ', 1));
  std::string secret;
  if (absl::EqualsIgnoreCase(parts.first, "digest")) secret = parts.second;
  if (absl::EqualsIgnoreCase(parts.first, "Basic") && !absl::Base64Unescape(parts.second, &secret)) secret.clear();
  std::vector<service::Credential> credentials = service::CertificateCredentials(policy, request.certificate_subject);
  if (!secret.empty()) credentials.push_back({"digest", std::move(secret)});
  return credentials;
}

http::Response AskForCredentials(http::Response response) {
  response.headers["WWW-Authenticate"] = "Basic realm=\"Synod\"";
  return response;
}

}  // namespace synod::console
