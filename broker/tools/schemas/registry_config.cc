#include "broker/tools/schemas/registry_config.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/client_properties.h"
#include "coordinator/tls/settings.h"

namespace synod::schemas {
namespace {

absl::Status ReadRegistryUrls(const std::string& list, RegistryConfig* config) {
  std::vector<std::string> urls = absl::StrSplit(list, absl::ByAnyChar(", \t"), absl::SkipEmpty());
  for (std::string& url : urls) {
    if (url.find('@') != std::string::npos) {
      return absl::InvalidArgumentError(
          "the URL must not hold credentials; give a file with schema.registry.url and "
          "basic.auth.user.info=USER:PASSWORD");
    }
    while (url.ends_with('/')) url.pop_back();
    if ((!url.starts_with("http://") && !url.starts_with("https://")) || url.find_first_of("?#") != std::string::npos)
      return absl::InvalidArgumentError("the URL must have the form http://HOST:PORT or https://HOST:PORT");
    config->urls.push_back(std::move(url));
  }
  return config->urls.empty() ? absl::InvalidArgumentError("the file must set schema.registry.url") : absl::OkStatus();
}

}  // namespace

absl::StatusOr<RegistryConfig> ReadRegistryConfig(const std::string& source) {
  RegistryConfig config;
  if (source.find("://") != std::string::npos) {
    SYNOD_RETURN_IF_ERROR(ReadRegistryUrls(source, &config));
    return config;
  }
  const auto file = kafka::ClientProperties::Read(source);
  if (!file.ok())
    return absl::InvalidArgumentError(absl::StrCat(file.status().message(), "; give a file, or a URL with http://"));
  SYNOD_RETURN_IF_ERROR(ReadRegistryUrls(file->Get("schema.registry.url"), &config));
  const auto prefixed = [&file](const std::string& key) { return file->Find("schema.registry." + key); };
  const auto either = [&](const std::string& key) { return prefixed(key).value_or(file->Get(key)); };
  const std::string login = either("basic.auth.user.info"), token = either("bearer.auth.token");
  if (!login.empty() && login.find(':') == std::string::npos)
    return absl::InvalidArgumentError("basic.auth.user.info must be USER:PASSWORD");
  if (!std::ranges::all_of(token, absl::ascii_isgraph))
    return absl::InvalidArgumentError("bearer.auth.token must not contain spaces or control characters");
  if (!login.empty()) config.authorization = Secret("Basic " + absl::Base64Escape(login));
  if (!token.empty()) config.authorization = Secret("Bearer " + token);
  if (login.empty() && token.empty() &&
      !(either("basic.auth.credentials.source") + either("bearer.auth.credentials.source")).empty())
    return absl::InvalidArgumentError("set basic.auth.user.info or bearer.auth.token; no other source is supported");
  if (!file->HasKeyWithPrefix("schema.registry.ssl.")) return config;
  SYNOD_ASSIGN_OR_RETURN(tls::Settings settings, tls::ReadKafkaSettings("schema registry", prefixed));
  if (const auto path = prefixed("ssl.ca.location")) settings.trust_store = {.key = "ssl.ca.location", .path = *path};
  config.verify_host_name = settings.verify_host_name;
  SYNOD_ASSIGN_OR_RETURN(config.tls, client::LoadTls(settings));
  return config;
}

}  // namespace synod::schemas
