#include "coordinator/server/config/config.h"

#include <cstdlib>
#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/text_file.h"
#include "coordinator/runtime/process/cores.h"
#include "coordinator/runtime/process/properties.h"
#include "coordinator/server/config/config_authentication.h"
#include "coordinator/server/config/config_completion.h"
#include "coordinator/server/config/config_jvm_flags.h"
#include "coordinator/server/config/config_keys.h"
#include "coordinator/tls/unread_keys.h"

namespace synod::server {
namespace {

using Verdict = runtime::KeyVerdict::Kind;

// Whether the endpoint that a key of TlsKeys is meant for uses TLS.
bool UsesTlsWith(const std::string& key, const ServerConfig& config) {
  const ListenerSecurity& listeners = config.listener_security;
  if (key.starts_with("ssl.quorum.")) return config.peer_tls.enabled() || listeners.admin.has_value();
  return key.starts_with("metricsProvider.") ? listeners.metrics.has_value() : listeners.client.has_value();
}

class Parser {
 public:
  Parser(std::vector<std::string>* refused, auth::JaasProperties jvm_properties, UnreadJvmFlags unread)
      : refused_(refused), unread_(std::move(unread)) {
    raw_.config.sasl.jvm_properties = std::move(jvm_properties);
  }

  absl::StatusOr<ServerConfig> Parse(std::string_view text, std::string_view my_id,
                                     std::optional<std::string_view> dynamic) {
    SYNOD_RETURN_IF_ERROR(TakeFile(text));
    SYNOD_RETURN_IF_ERROR(TakeDynamicFile(dynamic));
    for (const Property& flag : ObeyedJvmFlags(&raw_)) {
      const std::string key = CanonicalKey(flag.key);
      raw_.given.emplace(key, flag.line);
      SYNOD_RETURN_IF_ERROR(Take(key, flag));
    }
    return Complete(my_id);
  }

  absl::Status TakeFile(std::string_view text) {
    SYNOD_ASSIGN_OR_RETURN(std::vector<Property> properties,
                           runtime::ParseEffectiveProperties(text, &raw_.config.warnings, CanonicalKey));
    for (const Property& property : properties) {
      const std::string key = CanonicalKey(property.key);
      raw_.given.emplace(key, property.line);
      SYNOD_RETURN_IF_ERROR(Take(key, property));
    }
    return absl::OkStatus();
  }

  // The server lines that ZooKeeper moved there at the first reconfig.
  absl::Status TakeDynamicFile(std::optional<std::string_view> text) {
    if (!raw_.given.contains(kDynamicFile)) return absl::OkStatus();
    if (!raw_.servers.empty())
      return absl::InvalidArgumentError(
          "server.N lines must be either in this file or in the dynamicConfigFile, not in both");
    if (!text) return absl::InvalidArgumentError("the dynamicConfigFile was not read");
    const size_t warned = raw_.config.warnings.size();
    absl::Status taken = TakeServersOf(*text);
    if (!taken.ok()) return absl::InvalidArgumentError(absl::StrCat(kDynamicFile, ": ", taken.message()));
    for (size_t i = warned; i < raw_.config.warnings.size(); ++i) {
      raw_.config.warnings[i] = absl::StrCat(kDynamicFile, ": ", raw_.config.warnings[i]);
    }
    return absl::OkStatus();
  }

  absl::StatusOr<ServerConfig> Complete(std::string_view my_id) {
    const absl::StatusOr<std::string_view> id = SkipByteOrderMark(my_id);
    if (!id.ok())
      return absl::InvalidArgumentError(absl::StrCat(raw_.config.data_dir, "/myid: ", id.status().message()));
    SYNOD_RETURN_IF_ERROR(CompleteConfig(*id, &raw_));
    SYNOD_ASSIGN_OR_RETURN(raw_.config.cores, process::UsableCores());
    SYNOD_RETURN_IF_ERROR(CheckIgnoredJvmFlags(unread_, &raw_));
    for (auto [key, property] : raw_.tls_keys.unused()) {
      runtime::MarkUnknownKey(&property);
      if (tls::NarrowsTrust(key, property.value) && UsesTlsWith(key, raw_.config))
        return InvalidProperty(property, tls::kUnreadTrustKey);
      for (auto& [shown_key, shown_value] : raw_.config.given) {
        if (shown_key == property.key) shown_value = runtime::RedactedValue(property);
      }
      const auto [verdict, reason] = keys_.Classify(key, property.value);
      if (verdict != Verdict::kHarmless) Warn(property, absl::StrCat("has no effect: ", reason), &raw_);
    }
    return std::move(raw_.config);
  }

 private:
  absl::Status TakeServersOf(std::string_view text) {
    SYNOD_ASSIGN_OR_RETURN(std::vector<Property> properties,
                           runtime::ParseEffectiveProperties(text, &raw_.config.warnings, CanonicalKey));
    for (Property& property : properties) {
      const std::string key = CanonicalKey(property.key);
      const bool belongs = absl::StartsWith(key, "server.") || key == "version" ||
                           keys_.Classify(key, property.value).kind == Verdict::kRefused;
      if (!belongs) {
        runtime::MarkUnknownKey(&property);
        return InvalidProperty(property, "only server.N lines are allowed in this file");
      }
      SYNOD_RETURN_IF_ERROR(Take(key, property));
    }
    return absl::OkStatus();
  }

  absl::Status Take(const std::string& key, Property property) {
    if (keys_.HasSetter(key) || key == kDynamicFile || absl::StartsWith(key, "server.") ||
        IsAuthenticationKey(key, property.value) || (TlsKeys::Covers(key) && !property.hide_key)) {
      SYNOD_RETURN_IF_ERROR(runtime::MarkKnownKey(&property));
    } else if (keys_.Classify(key, property.value).kind != Verdict::kRefused) {
      runtime::MarkUnknownKey(&property);
    }
    raw_.config.given.emplace_back(runtime::RedactedKey(property), runtime::RedactedValue(property));
    if (key == kDynamicFile) {
      raw_.config.dynamic_file = property.value;
      return absl::OkStatus();
    }
    if (keys_.HasSetter(key)) return keys_.Set(key, property);
    if (TlsKeys::Covers(key)) {
      raw_.tls_keys.Add(key, property);
      return absl::OkStatus();
    }
    if (IsAuthenticationKey(key, property.value)) {
      raw_.authentication.insert_or_assign(key, property);
      return absl::OkStatus();
    }
    const auto [verdict, reason] = keys_.Classify(key, property.value);
    if (verdict == Verdict::kUnknown && absl::StartsWith(key, "server.")) return TakeServerLine(property, &raw_);
    if (verdict == Verdict::kRefused) return Refuse(property, reason);
    if (verdict != Verdict::kHarmless) Warn(property, absl::StrCat("has no effect: ", reason), &raw_);
    return absl::OkStatus();
  }

  absl::Status Refuse(const Property& property, absl::string_view reason) {
    absl::Status refusal =
        InvalidProperty(property, absl::StrCat(reason, ". Remove this key to start the server without the feature"));
    if (refused_ == nullptr) return refusal;
    refused_->emplace_back(refusal.message());
    return absl::OkStatus();
  }

  std::vector<std::string>* const refused_;
  const UnreadJvmFlags unread_;
  RawConfig raw_;
  const runtime::KeyTable keys_ = MakeKeyTable(&raw_);
};

// The value in force; empty if the key is not there.
std::string ValueOf(const std::vector<Property>& properties, const std::string& key) {
  std::string value;
  for (const Property& property : properties) {
    if (CanonicalKey(property.key) == key) value = property.value;
  }
  return value;
}

// In the order in which zkServer.sh passes them to Java.
auth::JaasProperties JvmPropertiesOfEnvironment() {
  std::string flags;
  for (const char* name : {"SERVER_JVMFLAGS", "JVMFLAGS"}) {
    if (const char* value = std::getenv(name)) absl::StrAppend(&flags, value, " ");
  }
  return auth::JvmProperties(flags);
}

// The variables of Java, of Kafka's script for ZooKeeper and of Debian's, and the scripts that zkServer.sh runs.
UnreadJvmFlags UnreadJvmFlagsFor(const std::string& config_path) {
  UnreadJvmFlags unread;
  for (const char* name :
       {"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "JAVA_OPTS", "KAFKA_OPTS", "EXTRA_ARGS"}) {
    if (const char* value = std::getenv(name)) unread[name] = auth::JvmProperties(value);
  }
  for (const char* name : {"java.env", "zookeeper-env.sh", "environment"}) {
    const std::string path = std::filesystem::path(config_path).replace_filename(name).string();
    const absl::StatusOr<std::string> script = runtime::ReadConfigFile(path);
    if (script.ok()) unread[path] = JvmPropertiesOfScript(*script);
  }
  return unread;
}

absl::StatusOr<ServerConfig> Load(const std::string& path, const std::string& text, std::vector<std::string>* refused) {
  SYNOD_ASSIGN_OR_RETURN(std::vector<Property> properties, process::ParseProperties(text));
  for (Property& property : properties) {
    if (CanonicalKey(property.key) == kDynamicFile) SYNOD_RETURN_IF_ERROR(runtime::MarkKnownKey(&property));
  }
  const std::string data_dir = ValueOf(properties, "dataDir"), dynamic_path = ValueOf(properties, kDynamicFile);
  if (data_dir.empty())
    return absl::InvalidArgumentError("dataDir is missing: set it to the directory for this server's data");
  std::optional<std::string> dynamic;
  if (!dynamic_path.empty()) {
    SYNOD_ASSIGN_OR_RETURN(dynamic, runtime::ReadConfigFile(dynamic_path));
  }
  const absl::StatusOr<std::string> my_id = runtime::ReadConfigFile(data_dir + "/myid");
  Parser parser(refused, JvmPropertiesOfEnvironment(), UnreadJvmFlagsFor(path));
  SYNOD_ASSIGN_OR_RETURN(ServerConfig config, parser.Parse(text, my_id.value_or(""), dynamic));
  SYNOD_RETURN_IF_ERROR(LoadSaslMechanism(&config));
  return config;
}

}  // namespace

absl::StatusOr<ServerConfig> ParseConfig(std::string_view text, std::string_view my_id,
                                         std::optional<std::string_view> dynamic, std::vector<std::string>* refused) {
  return Parser(refused, {}, {}).Parse(text, my_id, dynamic);
}

absl::StatusOr<ServerConfig> LoadConfig(const std::string& path, std::vector<std::string>* refused) {
  SYNOD_ASSIGN_OR_RETURN(std::string text, runtime::ReadConfigFile(path));
  absl::StatusOr<ServerConfig> config = Load(path, text, refused);
  if (!config.ok()) return absl::Status(config.status().code(), absl::StrCat(path, ": ", config.status().message()));
  return config;
}

}  // namespace synod::server
