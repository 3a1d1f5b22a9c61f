#include "coordinator/cli/profile.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <system_error>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/operation_text.h"
#include "coordinator/client/server_list.h"
#include "coordinator/runtime/process/properties.h"

namespace synod::cli {
namespace {

struct ProfileField {
  std::string key;
  std::variant<std::string*, std::vector<std::string>*, bool*, absl::Duration*> value;
  bool is_path = false;
};

std::vector<ProfileField> ProfileFields(Settings& s) {
  return {{"servers", &s.servers},
          {"brokers", &s.brokers},
          {"broker-listener", &s.broker_listener},
          {"command-config", &s.command_config, true},
          {"auth-file", &s.auth_files, true},
          {"tls", &s.tls.enabled},
          {"cacert", &s.tls.cacert, true},
          {"cacert-password-file", &s.tls.cacert_password_file, true},
          {"cert", &s.tls.cert, true},
          {"key", &s.tls.key, true},
          {"cert-password-file", &s.tls.cert_password_file, true},
          {"client-config", &s.tls.client_config, true},
          {"insecure-skip-host-name-check", &s.tls.skip_host_name_check},
          {"timeout", &s.timeout},
          {"session-timeout", &s.session_timeout}};
}

std::vector<std::string> ValuesOf(const ProfileField& field) {
  if (const auto* text = std::get_if<std::string*>(&field.value)) return {**text};
  if (const auto* list = std::get_if<std::vector<std::string>*>(&field.value)) return **list;
  if (const auto* flag = std::get_if<bool*>(&field.value)) return {**flag ? "true" : "false"};
  return {absl::FormatDuration(*std::get<absl::Duration*>(field.value))};
}

// Returns what is wrong with the value, or "".
std::string SetProfileField(const ProfileField& field, const std::string& value) {
  if (value.empty()) return "has no value; give it one, or delete the line";
  if (const auto* text = std::get_if<std::string*>(&field.value)) {
    if (field.key == "servers" && !client::ServerList::Parse(value).ok())
      return "must have the form host:port,host:port[/chroot]";
    **text = value;
  } else if (const auto* list = std::get_if<std::vector<std::string>*>(&field.value)) {
    (*list)->push_back(value);
  } else if (const auto* flag = std::get_if<bool*>(&field.value)) {
    if (value != "true" && value != "false") return "must be true or false";
    **flag = value == "true";
  } else {
    const int days = field.key == "timeout" ? kMaxTimeoutDays : kMaxSessionTimeoutDays;
    const std::optional<absl::Duration> time = ParseTime(value);
    if (!time.has_value() || *time > absl::Hours(24) * days)
      return absl::StrCat("must be a time such as 30s, of at most ", days, "d");
    *std::get<absl::Duration*>(field.value) = *time;
  }
  return "";
}

// Symbolic links stay, because they may be redirected later. For that reason ".." stays too.
std::string PathFrom(const std::filesystem::path& directory, const std::string& path) {
  std::filesystem::path result;
  for (const std::filesystem::path& part : directory / path) {
    if (part != ".") result /= part;
  }
  return result.native();
}

// Without servers of its own, a profile's credentials would go to the default ones.
absl::Status CheckProfileIsComplete(const Settings& s) {
  if (!s.tls.key.empty() && s.tls.cert.empty()) return absl::InvalidArgumentError("key needs cert");
  if (!s.servers.empty()) return absl::OkStatus();
  if (!s.auth_files.empty() || !s.tls.cert.empty() || !s.tls.client_config.empty())
    return absl::InvalidArgumentError("it has credentials for the ensemble, so it needs servers");
  if (s.brokers.empty() && s.command_config.empty()) return absl::InvalidArgumentError("it needs servers or brokers");
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ProfileOptions> ParseProfile(std::string_view text, const std::string& directory) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<process::Property> lines, process::ParseProperties(text));
  Settings checked;
  const std::vector<ProfileField> fields = ProfileFields(checked);
  ProfileOptions options;
  std::set<std::string> seen;
  for (const process::Property& line : lines) {
    const auto invalid = [&line](const std::string& what) {
      return absl::InvalidArgumentError(absl::StrCat("line ", line.line, ": ", what));
    };
    if (!line.has_separator) return invalid("write KEY=VALUE");
    if (line.key == "auth") return invalid("a profile holds no password; put it into a file, and set auth-file");
    const auto field = std::ranges::find(fields, line.key, &ProfileField::key);
    if (field == fields.end()) {
      const auto key_of = [](std::string* out, const ProfileField& each) { out->append(each.key); };
      return invalid(
          absl::StrCat("unknown key \"", line.key, "\"; the keys are ", absl::StrJoin(fields, ", ", key_of)));
    }
    if (!seen.insert(line.key).second && line.key != "auth-file") return invalid(line.key + " is set twice");
    if (const std::string problem = SetProfileField(*field, line.value); !problem.empty())
      return invalid(absl::StrCat(line.key, " ", problem));
    options.emplace_back(line.key, field->is_path ? PathFrom(directory, line.value) : line.value);
  }
  SYNOD_RETURN_IF_ERROR(CheckProfileIsComplete(checked));
  return options;
}

absl::StatusOr<std::string> ProfileText(const ProfileOptions& options) {
  Settings checked;
  const std::vector<ProfileField> fields = ProfileFields(checked);
  std::string text;
  for (const auto& [key, value] : options) {
    const std::string line =
        absl::StrCat(key, "=", absl::StrReplaceAll(value, {{"\\", "\\\\"}, {"\n", "\\n"}, {"\r", "\\r"}}), "\n");
    std::string problem = SetProfileField(*std::ranges::find(fields, key, &ProfileField::key), value);
    if (const auto read = process::ParseProperties(line); !read.ok() || read->front().value != value)
      problem = "must not begin or end with white space";
    if (!problem.empty()) return absl::InvalidArgumentError(absl::StrCat("--", key, " ", problem));
    text += line;
  }
  SYNOD_RETURN_IF_ERROR(CheckProfileIsComplete(checked));
  return text;
}

absl::StatusOr<ProfileOptions> OptionsToStore(Settings settings, const std::set<std::string>& flags) {
  if (flags.contains("auth")) {
    return absl::InvalidArgumentError(
        "--auth: a profile holds no password; put USER:PASSWORD into a file, and give --auth-file");
  }
  ProfileOptions options;
  for (const ProfileField& field : ProfileFields(settings)) {
    if (!flags.contains(field.key)) continue;
    for (std::string& value : ValuesOf(field)) {
      if (value.empty()) continue;
      if (field.is_path) {
        // It may be USER:PASSWORD in place of a file's name (A18).
        if (::access(value.c_str(), F_OK) != 0 && errno != EACCES) {
          const size_t colon = value.find(':');
          return absl::InvalidArgumentError(absl::StrCat("--", field.key, " ", value.substr(0, colon),
                                                         colon == std::string::npos ? "" : ":***",
                                                         ": there is no such file; create it first"));
        }
        std::error_code error;
        value = PathFrom(value.starts_with('/') ? "/" : std::filesystem::current_path(error), value);
        if (error) return absl::InvalidArgumentError("cannot find the current directory: " + error.message());
      }
      options.emplace_back(field.key, std::move(value));
    }
  }
  return options;
}

ProfileOptions OptionsNotGiven(ProfileOptions options, const std::set<std::string>& given) {
  static constexpr std::pair<const char*, const char*> kReplaces[] = {
      {"auth", "auth-file"},
      {"cert", "key"},
      {"cert", "cert-password-file"},
      {"cacert", "cacert-password-file"},
      // These would override the file's stores.
      {"client-config", "cert"},
      {"client-config", "key"},
      {"client-config", "cert-password-file"},
      {"client-config", "cacert"},
      {"client-config", "cacert-password-file"},
  };
  std::set<std::string> replaced = given;
  for (const auto& [option, other] : kReplaces) {
    if (given.contains(option)) replaced.insert(other);
  }
  std::erase_if(options, [&replaced](const auto& option) { return replaced.contains(option.first); });
  return options;
}

void ApplyProfileOptions(const ProfileOptions& options, Settings* settings) {
  const std::vector<ProfileField> fields = ProfileFields(*settings);
  for (const auto& [key, value] : options) {
    (void)SetProfileField(*std::ranges::find(fields, key, &ProfileField::key), value);
    if (key == "servers") settings->servers_given = true;
  }
}

std::set<std::string> OptionsInEnvironment() {
  static constexpr std::pair<const char*, const char*> kVariables[] = {
      {"servers", "SYNOD_SERVERS"},
      {"brokers", "SYNOD_BROKERS"},
      {"command-config", "SYNOD_COMMAND_CONFIG"},
      {"auth", "SYNOD_AUTH"},
      {"auth-file", "SYNOD_AUTH_FILE"},
      {"tls", "SYNOD_TLS"},
      {"cacert", "SYNOD_CACERT"},
      {"cert", "SYNOD_CERT"},
      {"key", "SYNOD_KEY"},
      {"client-config", "SYNOD_CLIENT_CONFIG"},
  };
  std::set<std::string> options;
  for (const auto& [option, variable] : kVariables) {
    if (const char* value = std::getenv(variable); value != nullptr && *value != '\0') options.insert(option);
  }
  return options;
}

void ResetOptions(const std::set<std::string>& options, Settings* settings) {
  for (const ProfileField& field : ProfileFields(*settings)) {
    if (options.contains(field.key)) std::visit([](auto* value) { *value = {}; }, field.value);
  }
  if (options.contains("auth")) settings->auth.clear();
  if (options.contains("servers")) {
    settings->servers = kDefaultServers;
    settings->servers_given = false;
  }
}

}  // namespace synod::cli
