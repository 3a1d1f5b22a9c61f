#include "coordinator/server/config/config_console.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/runtime/program/access_report.h"

namespace synod::server {
namespace {

bool HasOnlyAlphanumericsOr(absl::string_view others, absl::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [others](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || others.find(c) != absl::string_view::npos;
  });
}

runtime::Setter HostNames(std::vector<std::string>* out) {
  return [=](const Property& property, runtime::Dialect) -> absl::Status {
    *out = runtime::SplitList(property.value);
    for (const std::string& name : *out) {
      if (!HasOnlyAlphanumericsOr(".-_", name))
        return InvalidProperty(property, "must be host names separated by commas, without a scheme, port or wildcard");
    }
    return absl::OkStatus();
  };
}

runtime::Setter ConsoleUrl(std::string* out) {
  return [=](const Property& property, runtime::Dialect) -> absl::Status {
    const absl::string_view url = absl::StripSuffix(property.value, "/");
    absl::string_view rest = url;
    const bool has_scheme = absl::ConsumePrefix(&rest, "http://") || absl::ConsumePrefix(&rest, "https://");
    const absl::string_view authority = rest.substr(0, rest.find('/')), path = rest.substr(authority.size());
    if (!has_scheme || !HasOnlyAlphanumericsOr(".-_:[]", authority) || authority.front() == ':' ||
        (!path.empty() && (!HasOnlyAlphanumericsOr("/.-_~", path) || !IsValidPath(std::string(path)))))
      return InvalidProperty(property, "must be http://HOST[:PORT][/PATH] or https://HOST[:PORT][/PATH]");
    if (absl::EndsWith(path, "/ui")) return InvalidProperty(property, "must not end with /ui, which is added to it");
    *out = std::string(url);
    return absl::OkStatus();
  };
}

// Without enforce.auth.identities, every password and every address is accepted.
bool AcceptsAnybody(const access::Policy& policy) {
  const auto is_unproved = [](const std::string& scheme) { return scheme == "digest" || scheme == "ip"; };
  return !policy.enforced() ||
         (policy.allowed.empty() && std::any_of(policy.schemes.begin(), policy.schemes.end(), is_unproved));
}

}  // namespace

std::vector<std::string> ConsoleAccessLevels() { return {"off", "status", "read", "write"}; }

void AddConsoleKeys(RawConfig* raw, runtime::Setters* setters) {
  ConsoleConfig& console = raw->config.console;
  setters->merge(runtime::Setters{
      {"admin.console.access", runtime::OneOf(&console.access, ConsoleAccessLevels())},
      {"admin.console.allowedHosts", HostNames(&console.allowed_hosts)},
      {"admin.console.url", ConsoleUrl(&console.url)},
      {"admin.console.kafkaConfig", runtime::Text(&console.kafka_config)},
      {"admin.console.kafkaChroot", runtime::Text(&console.kafka_chroot)},
      {"admin.console.kafkaChanges", runtime::Boolean(&console.kafka_changes)},
      {"admin.console.schemaRegistry", runtime::Text(&console.schema_registry)},
  });
}

bool IsConsoleOpenToNetwork(const ServerConfig& config) {
  const ListenerSecurity& security = config.listener_security;
  const bool needs_certificate =
      security.admin && !security.admin_plaintext_allowed && security.admin->client_auth == tls::ClientAuth::kNeed;
  return config.admin_enabled && config.console.shows_data() && !runtime::IsLoopback(config.admin_address) &&
         !needs_certificate && AcceptsAnybody(config.policy);
}

void WarnOfConsole(ServerConfig* config) {
  if (IsConsoleOpenToNetwork(*config)) {
    config->warnings.push_back(
        absl::StrCat("admin.console.access=", config->console.access, " lets anybody who can reach ",
                     config->admin_address, config->console.access == "write" ? " read and change" : " read",
                     " the znodes that no ACL protects; set enforce.auth.enabled, enforce.auth.schemes and "
                     "enforce.auth.identities, or admin.serverAddress=127.0.0.1"));
  }
  if (config->console.kafka_changes && config->console.access != "write")
    config->warnings.emplace_back("admin.console.kafkaChanges=true has no effect without admin.console.access=write");
  const std::string& commands = config->admin_command_url;
  if (config->console.access != "off" &&
      (commands == "/ui" || commands == "/ui/assets" || commands.starts_with("/api/v1"))) {
    config->warnings.push_back(
        absl::StrCat("admin.commandURL=", commands, " hides a part of the console; choose another path to use both"));
  }
}

}  // namespace synod::server
