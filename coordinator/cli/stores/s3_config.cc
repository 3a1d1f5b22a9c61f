#include "coordinator/cli/stores/s3_config.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/files/posix_file.h"
#include "coordinator/runtime/process/properties.h"

namespace synod::stores {
namespace {

struct S3Key {
  const char* name;
  const char* source = nullptr;  // the value of `credentials` that it belongs to
  bool plain = true;
};

constexpr S3Key kS3Keys[] = {{"endpoint"},
                             {"region"},
                             {"ca.file", nullptr, false},
                             {"addressing.style"},
                             {"sse.kms.key.id"},
                             {"parallel.requests"},
                             {"correct.clock.skew"},
                             {"proxy"},
                             {"proxy.user", nullptr, false},
                             {"proxy.password", nullptr, false},
                             {"credentials"},
                             {"access.key.id", "file"},
                             {"secret.access.key", "file"},
                             {"session.token", "file"},
                             {"credential.process", "process", false},
                             {"credential.process.timeout.ms", "process"},
                             {"sts.endpoint", "web-identity"},
                             {"role.arn", "web-identity"},
                             {"web.identity.token.file", "web-identity", false}};

// It becomes a part of a URL or a header.
bool IsPlainWord(const std::string& value) {
  return std::ranges::all_of(value, [](unsigned char c) { return absl::ascii_isgraph(c) && c != '"' && c != '\''; });
}

bool IsEndpoint(std::string_view url) {
  if (!url.starts_with("https://") && !url.starts_with("http://")) return false;
  url.remove_prefix(url.find("://") + 3);
  const size_t colon = url.ends_with(']') ? std::string_view::npos : url.rfind(':');
  int port = 1;
  if (colon != std::string_view::npos && !absl::SimpleAtoi(std::string(url.substr(colon + 1)), &port)) return false;
  return !url.substr(0, colon).empty() && url.find_first_of("/?#@") == std::string_view::npos && port > 0 &&
         port <= 65535;
}

std::string EnvironmentValue(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// The values of a store's file. It keeps the first complaint about them.
class S3Values {
 public:
  explicit S3Values(const std::vector<process::Property>& properties) {
    for (const process::Property& property : properties) {
      const S3Key* const key = std::ranges::find(kS3Keys, property.key, &S3Key::name);
      if (key == std::end(kS3Keys)) {
        std::string names;
        for (const S3Key& known : kS3Keys) absl::StrAppend(&names, names.empty() ? "" : ", ", known.name);
        Complain("line ", property.line, " has none of the keys ", names);
      } else if (key->plain && !IsPlainWord(property.value)) {
        Complain("line ", property.line, ": write ", property.key, " in ASCII, without quotes, blanks or a comment");
      }
      values_[property.key] = property.value;
    }
  }

  const std::string& complaint() const { return complaint_; }
  template <typename... Parts>
  void Complain(const Parts&... parts) {
    if (complaint_.empty()) complaint_ = absl::StrCat(parts...);
  }

  const std::string& Optional(const char* key) { return values_[key]; }

  std::string Required(const char* key, const char* variable = nullptr) {
    std::string value = Optional(key).empty() && variable != nullptr ? EnvironmentValue(variable) : Optional(key);
    if (value.empty()) Complain(key, " is missing", variable ? absl::StrCat(", and ", variable, " is not set") : "");
    return value;
  }

  std::string Url(const char* key) {
    std::string url = Required(key);
    if (url.ends_with('/')) url.pop_back();
    if (!IsEndpoint(url)) Complain(key, " must be https://HOST[:PORT] or http://HOST[:PORT]");
    return url;
  }

  // Whether it is `other`, and not the default.
  bool Switch(const char* key, const char* by_default, const char* other) {
    const std::string value = absl::AsciiStrToLower(Optional(key));
    if (!value.empty() && value != by_default && value != other) Complain(key, " must be ", by_default, " or ", other);
    return value == other;
  }

  int64_t Number(const char* key, int64_t number, int64_t most) {
    if (!Optional(key).empty() && (!absl::SimpleAtoi(Optional(key), &number) || number < 1 || number > most))
      Complain(key, " must be a number from 1 to ", most);
    return number;
  }

 private:
  std::map<std::string, std::string> values_;
  std::string complaint_;
};

void ReadCredentialKeys(S3Values& values, S3Config* config) {
  const std::string source = values.Optional("credentials").empty() ? "file" : values.Optional("credentials");
  if (source != "file" && source != "environment" && source != "process" && source != "web-identity")
    values.Complain("credentials must be file, environment, web-identity or process");
  for (const S3Key& key : kS3Keys) {
    if (key.source != nullptr && key.source != source && !values.Optional(key.name).empty())
      values.Complain(key.name, " applies only with credentials=", key.source, "; remove one of them");
  }
  if (source == "file") {
    config->credentials = {values.Required("access.key.id"), Secret(values.Required("secret.access.key")),
                           Secret(values.Optional("session.token"))};
  } else if (source == "environment") {
    config->credentials = {EnvironmentValue("AWS_ACCESS_KEY_ID"), Secret(EnvironmentValue("AWS_SECRET_ACCESS_KEY")),
                           Secret(EnvironmentValue("AWS_SESSION_TOKEN"))};
    if (!config->credentials.IsUsable())
      values.Complain("credentials=environment needs AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps ",
                      "AWS_SESSION_TOKEN, without quotes, blanks or line ends");
  } else if (source == "process") {
    config->command = Secret(values.Required("credential.process"));
    config->command_timeout = absl::Milliseconds(
        values.Number("credential.process.timeout.ms", absl::ToInt64Milliseconds(config->command_timeout), 600'000));
  } else {
    config->sts_endpoint = values.Url("sts.endpoint");
    config->role_arn = values.Required("role.arn", "AWS_ROLE_ARN");
    config->web_identity_token_file = values.Required("web.identity.token.file", "AWS_WEB_IDENTITY_TOKEN_FILE");
  }
}

absl::StatusOr<S3Config> ParseS3Config(const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const std::string text, ReadSettingsFile(path));
  SYNOD_ASSIGN_OR_RETURN(const std::vector<process::Property> properties, process::ParseProperties(text));
  S3Values values(properties);
  S3Config config;
  config.endpoint = values.Url("endpoint");
  config.region = values.Required("region");
  config.ca_file = values.Optional("ca.file");
  config.kms_key_id = values.Optional("sse.kms.key.id");
  config.virtual_host = values.Switch("addressing.style", "path", "virtual");
  if (config.virtual_host && (config.endpoint.find('[') != std::string::npos ||
                              config.endpoint.find_last_not_of("0123456789.:") == config.endpoint.rfind('/')))
    values.Complain("addressing.style=virtual needs a host name in endpoint, not an IP address");
  config.correct_clock_skew = values.Switch("correct.clock.skew", "false", "true");
  config.parallel_requests = static_cast<int>(values.Number("parallel.requests", config.parallel_requests, 256));
  config.proxy_password = Secret(values.Optional("proxy.password"));
  config.proxy_user = config.proxy_password.empty() ? values.Optional("proxy.user") : values.Required("proxy.user");
  if (values.Optional("proxy").find('@') != std::string::npos)
    values.Complain("proxy must not hold a user or a password; set proxy.user and proxy.password");
  if (!values.Optional("proxy").empty() || !config.proxy_user.empty()) config.proxy = values.Url("proxy");
  ReadCredentialKeys(values, &config);
  if (!values.complaint().empty()) return absl::InvalidArgumentError(values.complaint());
  return config;
}

}  // namespace

bool S3Credentials::IsUsable() const {
  return !access_key_id.empty() && !secret_access_key.empty() &&
         IsPlainWord(access_key_id + secret_access_key.Reveal() + session_token.Reveal());
}

absl::StatusOr<std::string> ReadSettingsFile(const std::string& path) {
  storage::PosixFileSystem fs;
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, fs.Open(path, storage::OpenMode::kRead));
  return storage::ReadWhole(file.get());
}

absl::StatusOr<S3Config> ReadS3Config(const std::string& path) {
  absl::StatusOr<S3Config> config = ParseS3Config(path);
  if (config.ok()) return config;
  return absl::InvalidArgumentError(absl::StrCat("--store-config ", path, ": ", config.status().message()));
}

}  // namespace synod::stores
