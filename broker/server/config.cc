#include "broker/server/config.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "broker/cluster/topic_config.h"
#include "broker/model/setting_units.h"
#include "broker/server/config_admin.h"
#include "broker/server/config_auth_file.h"
#include "broker/server/config_authorizer.h"
#include "broker/server/config_completion.h"
#include "broker/server/config_jvm.h"
#include "broker/server/config_keys.h"
#include "broker/server/config_providers.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/kerberos.h"
#include "coordinator/runtime/process/cores.h"
#include "coordinator/tls/unread_keys.h"

namespace synod::broker::server {
namespace {

// Whether the endpoint that the key is meant for uses TLS.
bool UsesTlsWith(const std::string& key, const BrokerConfig& config) {
  if (key.starts_with("synod.admin.ssl.")) return config.admin_tls.has_value();
  if (key.starts_with("zookeeper.ssl.") || key.starts_with("authorizer.zookeeper.ssl."))
    return config.ensemble_tls.has_value();
  return std::ranges::any_of(config.security.listeners, [&key](const auto& listener) {
    return listener.second.tls &&
           (key.starts_with("ssl.") ||
            absl::StartsWithIgnoreCase(key, absl::StrCat("listener.name.", listener.first, ".")));
  });
}

// Earlier releases started with any value of these keys, and their files keep working.
bool StartsDespiteBadValue(std::string_view key) {
  return key.starts_with("compression.") || key == "log.roll.jitter.ms" || key == "max.decompressed.message.bytes" ||
         key.starts_with("group.consumer.") || key.starts_with("group.share.") ||
         key.starts_with("controller.quota.") || key == "log.cleaner.backoff.ms" || key == "replica.selector.class" ||
         (IsConnectionKey(key) && key != "max.connections");
}

class Parser {
 public:
  absl::Status TakeFile(std::string_view text) {
    SYNOD_ASSIGN_OR_RETURN(std::vector<Property> properties,
                           runtime::ParseEffectiveProperties(text, &raw_.config.warnings));
    for (const Property& property : properties) raw_.given.emplace(property.key, property);
    return absl::OkStatus();
  }

  absl::Status TakeOverrides(const std::vector<std::string>& overrides) {
    for (const std::string& text : overrides) {
      const size_t equals = text.find('=');
      if (equals == 0 || equals == std::string::npos) {
        const std::string shown = runtime::RedactedValue({runtime::kOverrideLine, text, text});
        return absl::InvalidArgumentError(absl::StrCat("--override ", shown, ": must be KEY=VALUE"));
      }
      Property property{runtime::kOverrideLine, text.substr(0, equals), text.substr(equals + 1)};
      // A wrong unit is left to the key's own check, which an unknown key does not have.
      property.value = WithoutUnit(property.key, property.value).value_or(property.value);
      raw_.given[property.key] = property;
    }
    return absl::OkStatus();
  }

  absl::StatusOr<BrokerConfig> Complete(std::string_view host_name, const Surroundings& surroundings) {
    for (auto& [key, property] : raw_.given) SYNOD_RETURN_IF_ERROR(Mark(&property));
    SYNOD_RETURN_IF_ERROR(ResolveProviderVariables(surroundings, &raw_));
    ReadJvmSettings(surroundings, &raw_);
    // In the order of the lines, so that the first error is the first in the file.
    std::vector<const Property*> in_order;
    for (const auto& [key, property] : raw_.given) in_order.push_back(&property);
    std::stable_sort(in_order.begin(), in_order.end(),
                     [](const Property* a, const Property* b) { return a->line < b->line; });
    for (const Property* property : in_order) SYNOD_RETURN_IF_ERROR(Take(*property));
    raw_.config.options.topic_defaults = cluster::ReadTopicDefaults(topic_defaults_).values;
    SYNOD_RETURN_IF_ERROR(CompleteConfig(host_name, &raw_));
    SYNOD_ASSIGN_OR_RETURN(raw_.config.cores, process::UsableCores());
    SYNOD_RETURN_IF_ERROR(CompleteAuthorizer(&raw_));
    SYNOD_RETURN_IF_ERROR(CompleteAdminSecurity(&raw_));
    for (const auto& [key, property] : raw_.given) NoteEffective(property);
    for (const auto& [why, properties] : without_effect_) {
      std::vector<std::string> unused;
      for (const Property* property : properties) {
        if (raw_.used.contains(property->key)) continue;
        raw_.config.effective.erase(property->key);
        // An ignored key may hold a plugin's secret under any name. A topic setting is no secret.
        if (cluster::FindTopicSettingOfBroker(property->key) == nullptr && !StartsDespiteBadValue(property->key))
          runtime::MarkUnknownKey(&raw_.given.at(property->key));
        if (tls::NarrowsTrust(property->key, property->value) && UsesTlsWith(property->key, raw_.config))
          return InvalidProperty(*property, tls::kUnreadTrustKey);
        unused.push_back(Describe(*property));
      }
      if (!unused.empty())
        raw_.config.warnings.push_back(absl::StrCat(absl::StrJoin(unused, ", "), ": no effect: ", why));
    }
    for (const auto& [key, property] : raw_.given) {
      raw_.config.given.emplace_back(runtime::RedactedKey(property), runtime::RedactedValue(property));
    }
    return std::move(raw_.config);
  }

 private:
  void NoteEffective(const Property& property) {
    if (property.hide_key || property.value.empty()) return;
    // Kafka does not show the super users either.
    const bool secret = runtime::RedactedValue(property) != property.value || property.key == "super.users";
    raw_.config.effective[property.key] = secret ? std::nullopt : std::optional(property.value);
  }

  // A18: decides what messages may show of the line.
  absl::Status Mark(Property* property) const {
    const std::string& key = property->key;
    const bool security = key.starts_with("ssl.") || key.starts_with("synod.admin.ssl.") || key.starts_with("sasl.") ||
                          key.starts_with("listener.name.") || key.starts_with("zookeeper.ssl.");
    if (IsCompleted(key) || IsAuthorizerKey(key) || key == "config.providers" || (security && !property->hide_key) ||
        keys_.HasSetter(key) || IsConnectionKey(key) ||
        !cluster::ReadTopicDefaults({{key, property->value}}).used.empty())
      return runtime::MarkKnownKey(property);
    if (keys_.Classify(key, property->value).kind == runtime::KeyVerdict::Kind::kUnknown)
      runtime::MarkUnknownKey(property);
    return absl::OkStatus();
  }

  absl::Status Take(const Property& property) {
    if (IsCompleted(property.key)) return absl::OkStatus();
    if (keys_.HasSetter(property.key)) return TakeWithSetter(property);
    if (IsConnectionKey(property.key)) return TakeConnectionLimit(property);
    const cluster::TopicDefaults topics = cluster::ReadTopicDefaults({{property.key, property.value}});
    if (!topics.used.empty()) return TakeTopicDefault(property, topics);
    const auto [verdict, reason] = keys_.Classify(property.key, property.value);
    if (verdict == runtime::KeyVerdict::Kind::kRefused) return InvalidProperty(property, reason);
    if (verdict != runtime::KeyVerdict::Kind::kHarmless) WithoutEffect(property, reason);
    return absl::OkStatus();
  }

  absl::Status TakeWithSetter(const Property& property) {
    absl::Status status = keys_.Set(property.key, property);
    if (status.ok() || !StartsDespiteBadValue(property.key)) return status;
    WithoutEffect(property, absl::StripPrefix(status.message(), Describe(property) + ": "));
    return absl::OkStatus();
  }

  absl::Status TakeConnectionLimit(const Property& property) {
    if (property.value.empty()) return absl::OkStatus();
    const absl::Status status = raw_.config.connections.Set(property.key, property.value);
    if (status.ok()) return absl::OkStatus();
    // Ignoring a list that shuts an address out would let it in.
    for (const std::string& item : runtime::SplitList(property.value)) {
      if (int limit = -1; absl::SimpleAtoi(item.substr(item.rfind(':') + 1), &limit) && limit == 0)
        return InvalidProperty(property, status.message());
    }
    WithoutEffect(property, status.message());
    return absl::OkStatus();
  }

  absl::Status TakeTopicDefault(const Property& property, const cluster::TopicDefaults& topics) {
    const cluster::TopicSetting* setting = cluster::FindTopicSettingOfBroker(property.key);
    const bool acts = setting == nullptr || setting->effect == cluster::SettingEffect::kActs ||
                      setting->effect == cluster::SettingEffect::kBrokerOnly;
    if (!acts) {
      if (property.value != setting->default_value) WithoutEffect(property, setting->reason);
      return absl::OkStatus();
    }
    if (topics.problems.empty()) {
      topic_defaults_.emplace(property.key, property.value);
      return absl::OkStatus();
    }
    const absl::string_view problem = absl::StripPrefix(topics.problems[0], absl::StrCat(property.key, " "));
    if (!StartsDespiteBadValue(property.key)) return InvalidProperty(property, problem);
    WithoutEffect(property, problem);
    return absl::OkStatus();
  }

  // Many keys have the same reason: one line of the log for all of them.
  void WithoutEffect(const Property& property, absl::string_view why) {
    without_effect_[std::string(why)].push_back(&property);
  }

  RawConfig raw_;
  const runtime::KeyTable keys_ = MakeKeyTable(&raw_.config);
  cluster::ConfigText topic_defaults_;
  std::map<std::string, std::vector<const Property*>> without_effect_;  // by the reason
};

std::string HostName() {
  std::array<char, 256> name{};
  return gethostname(name.data(), name.size() - 1) == 0 && name[0] != 0 ? name.data() : "localhost";
}

}  // namespace

absl::StatusOr<BrokerConfig> ParseConfig(std::string_view text, const std::vector<std::string>& overrides,
                                         std::string_view host_name, const Surroundings& surroundings) {
  Parser parser;
  SYNOD_RETURN_IF_ERROR(parser.TakeFile(text));
  SYNOD_RETURN_IF_ERROR(parser.TakeOverrides(overrides));
  return parser.Complete(host_name, surroundings);
}

absl::StatusOr<BrokerConfig> LoadConfig(const std::string& path, const std::vector<std::string>& overrides) {
  SYNOD_ASSIGN_OR_RETURN(const std::string text, runtime::ReadConfigFile(path));
  if (text.empty()) return absl::NotFoundError(absl::StrCat(path, ": the file is empty"));
  const auto variable = [](const std::string& name) {
    const char* value = std::getenv(name.c_str());
    return value == nullptr ? std::nullopt : std::optional<std::string>(value);
  };
  absl::StatusOr<BrokerConfig> config = ParseConfig(text, overrides, HostName(), {variable, runtime::ReadConfigFile});
  const absl::Status status = config.ok() ? LoadAuthFile(&*config) : config.status();
  if (!status.ok()) return absl::Status(status.code(), absl::StrCat(path, ": ", status.message()));
  auth::UseKerberosConfig({config->security.JavaPath(kKerberosFileKey)});
  return config;
}

}  // namespace synod::broker::server
