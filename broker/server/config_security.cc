#include "broker/server/config_security.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/server/config_jvm.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

constexpr char kClientAuthKey[] = "ssl.client.auth";
constexpr char kMechanismsKey[] = "sasl.enabled.mechanisms";
constexpr char kDefaultMechanism[] = "GSSAPI";
constexpr const char* kMechanismNames[] = {"GSSAPI", "OAUTHBEARER", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"};

// The classes that Kafka itself uses for these keys, whose work the broker does. OAUTHBEARER's reader checks its own.
constexpr char kSecurityPackage[] = "org.apache.kafka.common.security.";
constexpr std::pair<const char*, const char*> kBuiltInClasses[] = {
    {"principal.builder.class", "authenticator.DefaultKafkaPrincipalBuilder"},
    {"sasl.server.callback.handler.class", "plain.internals.PlainServerCallbackHandler"},
    {"sasl.server.callback.handler.class", "scram.internals.ScramServerCallbackHandler"},
    {"sasl.server.callback.handler.class", "authenticator.SaslServerCallbackHandler"},
    {"sasl.client.callback.handler.class", "authenticator.SaslClientCallbackHandler"},
    {"sasl.client.callback.handler.class", "kerberos.KerberosClientCallbackHandler"},
    {"sasl.client.callback.handler.class", "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler"},
    {"sasl.login.class", "authenticator.DefaultLogin"},
    {"sasl.login.class", "kerberos.KerberosLogin"},
};

bool UsesTls(const Listener& listener) { return listener.protocol.ends_with("SSL"); }
bool UsesSasl(const Listener& listener) { return listener.protocol.starts_with("SASL_"); }

std::string PrefixOf(const Listener& listener) {
  return absl::StrCat("listener.name.", absl::AsciiStrToLower(listener.name), ".");
}

bool IsKeyOfMechanism(std::string_view key, std::string_view mechanism) {
  if (mechanism == "GSSAPI")
    return key == "sasl.kerberos.service.name" || key == "sasl.kerberos.principal.to.local.rules";
  if (mechanism != "OAUTHBEARER") return false;
  return key.starts_with("sasl.oauthbearer.") || (key.starts_with("sasl.login.") && key.ends_with(".timeout.ms")) ||
         key == "sasl.login.class" || key == "sasl.login.callback.handler.class" ||
         key == "sasl.server.callback.handler.class";
}

// The keys as one listener, or one of its mechanisms, sees them: the first prefix that has a key wins.
class ScopedKeys {
 public:
  ScopedKeys(RawConfig* raw, std::vector<std::string> prefixes) : raw_(*raw), prefixes_(std::move(prefixes)) {}

  // An empty value counts: it overrides a broader key, and it turns ssl.endpoint.identification.algorithm off.
  const Property* FindEvenEmpty(const std::string& key) const {
    const Property* first = nullptr;
    for (const std::string& prefix : prefixes_) {
      const auto found = raw_.given.find(prefix + key);
      if (found == raw_.given.end()) continue;
      raw_.used.insert(found->first);
      if (first == nullptr) first = &found->second;
    }
    return first;
  }

  const Property* Find(const std::string& key) const {
    const Property* property = FindEvenEmpty(key);
    return property == nullptr || property->value.empty() ? nullptr : property;
  }

  absl::StatusOr<int64_t> Integer(const std::string& key, int64_t absent, int64_t low, int64_t high) const {
    const Property* property = Find(key);
    if (property == nullptr) return absent;
    return runtime::ParseInteger(*property, kDialect, low, high);
  }

  absl::Status CheckBuiltIn(const std::string& key) const {
    const Property* property = Find(key);
    if (property == nullptr) return absl::OkStatus();
    for (const auto& [known_key, name] : kBuiltInClasses) {
      if (key == known_key && property->value == absl::StrCat(kSecurityPackage, name)) return absl::OkStatus();
    }
    return InvalidProperty(*property,
                           "Java classes are not loaded, so clients would not be authenticated as this class does it; "
                           "remove the key to use the built-in authentication");
  }

  std::map<std::string, Secret> OfMechanism(std::string_view mechanism) const {
    std::map<std::string, Secret> values;
    for (const std::string& prefix : prefixes_) {
      for (const auto& [given, property] : raw_.given) {
        if (!given.starts_with(prefix)) continue;
        const std::string key = given.substr(prefix.size());
        if (IsKeyOfMechanism(key, mechanism)) values.emplace(key, Secret(FindEvenEmpty(key)->value));
      }
    }
    return values;
  }

 private:
  RawConfig& raw_;
  const std::vector<std::string> prefixes_;
};

class SecurityCompletion {
 public:
  explicit SecurityCompletion(RawConfig* raw) : raw_(*raw), config_(raw->config), security_(raw->config.security) {}

  absl::Status Run() {
    SYNOD_RETURN_IF_ERROR(CheckClientProtocol());
    for (const Listener& listener : config_.listeners) SYNOD_RETURN_IF_ERROR(TakeListener(listener));
    return TakeInterBrokerMechanism();
  }

 private:
  // It is a key of clients, but a file that has it expects such a listener.
  absl::Status CheckClientProtocol() {
    const Property* property = raw_.Find("security.protocol");
    if (property == nullptr || absl::EqualsIgnoreCase(property->value, "PLAINTEXT")) return absl::OkStatus();
    for (const Listener& listener : config_.listeners) {
      if (absl::EqualsIgnoreCase(property->value, listener.protocol)) return absl::OkStatus();
    }
    return InvalidProperty(*property, "no listener uses this protocol; a broker's protocols are set in listeners");
  }

  absl::Status TakeListener(const Listener& listener) {
    if (!UsesTls(listener)) SYNOD_RETURN_IF_ERROR(CheckNoCertificateRequired(listener));
    const ScopedKeys keys(&raw_, {PrefixOf(listener), ""});
    const bool secured = UsesTls(listener) || UsesSasl(listener);
    if (secured || raw_.Find("authorizer.class.name") != nullptr)
      SYNOD_RETURN_IF_ERROR(keys.CheckBuiltIn("principal.builder.class"));
    if (!secured) return absl::OkStatus();
    SYNOD_RETURN_IF_ERROR(keys.CheckBuiltIn("security.providers"));
    SYNOD_RETURN_IF_ERROR(CheckPrefixIsLowercase(listener));
    ListenerSecurityConfig& out = security_.listeners[listener.name];
    if (UsesTls(listener)) SYNOD_RETURN_IF_ERROR(TakeTls(listener, keys, &out));
    return UsesSasl(listener) ? TakeSasl(listener, keys, &out) : absl::OkStatus();
  }

  // Kafka ignores listener.name.CLIENTS.ssl.client.auth=required, and admits everybody.
  absl::Status CheckPrefixIsLowercase(const Listener& listener) const {
    const std::string prefix = PrefixOf(listener);
    for (const auto& [key, property] : raw_.given) {
      if (!absl::StartsWithIgnoreCase(key, prefix) || key.starts_with(prefix)) continue;
      for (const char* protection : {kClientAuthKey, "ssl.crl.location", "ssl.close.expired.connections"}) {
        if (key.ends_with(protection))
          return InvalidProperty(property, absl::StrCat("would have no effect: write ", prefix, protection));
      }
    }
    return absl::OkStatus();
  }

  // The key without a prefix is meant for the TLS listeners, if there are any.
  absl::Status CheckNoCertificateRequired(const Listener& listener) const {
    const Property* property = raw_.Find(PrefixOf(listener) + kClientAuthKey);
    if (property == nullptr && std::none_of(config_.listeners.begin(), config_.listeners.end(), UsesTls))
      property = raw_.Find(kClientAuthKey);
    if (property == nullptr || !absl::EqualsIgnoreCase(property->value, "required")) return absl::OkStatus();
    return InvalidProperty(*property, absl::StrCat("the listener ", listener.name, " uses ", listener.protocol,
                                                   ", so it would admit clients without a certificate: use SSL or "
                                                   "SASL_SSL, or remove the key"));
  }

  absl::Status TakeTls(const Listener& listener, const ScopedKeys& keys, ListenerSecurityConfig* out) {
    // As in Kafka (KIP-684), SASL_SSL asks for certificates only if its own key says so.
    const ScopedKeys own(&raw_, {PrefixOf(listener)});
    const auto lookup = [&](const std::string& key) -> std::optional<std::string> {
      const Property* property = (UsesSasl(listener) && key == kClientAuthKey ? own : keys).FindEvenEmpty(key);
      return property == nullptr ? std::nullopt : std::optional(property->value);
    };
    absl::StatusOr<tls::Settings> settings = tls::ReadKafkaSettings(listener.name, lookup);
    if (!settings.ok())
      return absl::InvalidArgumentError(absl::StrCat("listener ", listener.name, ": ", settings.status().message()));
    const bool own_trust_store = !settings->trust_store.empty();
    SYNOD_RETURN_IF_ERROR(ApplyJvmTls(security_, &*settings));
    if (settings->key_store.empty()) {
      return absl::InvalidArgumentError(absl::StrCat("listener ", listener.name, " uses ", listener.protocol,
                                                     " but has no key store: set ssl.keystore.location"));
    }
    if (settings->client_auth != tls::ClientAuth::kNone && !own_trust_store) {
      config_.warnings.push_back(absl::StrCat(
          "listener ", listener.name, " has no trust store, so it accepts client certificates of every ",
          settings->trust_store.empty() ? "public certificate authority" : "authority in -Djavax.net.ssl.trustStore",
          "; set ssl.truststore.location"));
    }
    out->tls = *std::move(settings);
    if (!UsesSasl(listener)) {
      if (const Property* rules = keys.Find("ssl.principal.mapping.rules")) out->principal_rules = rules->value;
    } else if (const Property* property = keys.Find(kClientAuthKey); property != nullptr &&
                                                                     own.Find(kClientAuthKey) == nullptr &&
                                                                     !absl::EqualsIgnoreCase(property->value, "none")) {
      config_.warnings.push_back(absl::StrCat(Describe(*property), ": does not apply to the SASL_SSL listener ",
                                              listener.name, "; set ", PrefixOf(listener), kClientAuthKey));
    }
    return absl::OkStatus();
  }

  absl::Status TakeSasl(const Listener& listener, const ScopedKeys& keys, ListenerSecurityConfig* out) {
    SYNOD_ASSIGN_OR_RETURN(const int64_t size,
                           keys.Integer("sasl.server.max.receive.size", static_cast<int64_t>(out->sasl_frame_bytes_max),
                                        1, runtime::kInt32Max));
    out->sasl_frame_bytes_max = static_cast<size_t>(size);
    SYNOD_ASSIGN_OR_RETURN(const int64_t delay,
                           keys.Integer("connection.failed.authentication.delay.ms",
                                        absl::ToInt64Milliseconds(out->failure_delay), 0, runtime::kInt32Max));
    out->failure_delay = absl::Milliseconds(delay);
    raw_.used.insert({kJaasFileKey, kKerberosFileKey});

    const Property* given = keys.Find(kMechanismsKey);
    const Property enabled =
        given != nullptr ? *given : Property{runtime::kDefaultLine, kMechanismsKey, kDefaultMechanism};
    for (const std::string& name : runtime::SplitList(enabled.value)) {
      if (std::find(std::begin(kMechanismNames), std::end(kMechanismNames), name) == std::end(kMechanismNames)) {
        return InvalidProperty(enabled, absl::StrCat(name, " is not one of ", absl::StrJoin(kMechanismNames, ", ")));
      }
      if (Enables(*out, name)) continue;
      SYNOD_ASSIGN_OR_RETURN(MechanismConfig mechanism, ReadMechanism(listener, name));
      out->mechanisms.push_back(std::move(mechanism));
    }
    return out->mechanisms.empty() ? InvalidProperty(enabled, "must list at least one mechanism") : absl::OkStatus();
  }

  absl::StatusOr<MechanismConfig> ReadMechanism(const Listener& listener, const std::string& name) {
    const std::string infix = absl::AsciiStrToLower(name) + ".";
    const ScopedKeys keys(&raw_, {PrefixOf(listener) + infix, PrefixOf(listener), ""});
    SYNOD_RETURN_IF_ERROR(keys.CheckBuiltIn("sasl.client.callback.handler.class"));
    if (name != "OAUTHBEARER") {
      for (const char* key :
           {"sasl.server.callback.handler.class", "sasl.login.callback.handler.class", "sasl.login.class"})
        SYNOD_RETURN_IF_ERROR(keys.CheckBuiltIn(key));
    }
    MechanismConfig mechanism{.name = name, .keys = keys.OfMechanism(name)};
    SYNOD_ASSIGN_OR_RETURN(const int64_t millis,
                           keys.Integer("connections.max.reauth.ms", 0, -runtime::kInt64Max, runtime::kInt64Max));
    if (millis > 0) mechanism.session_max = absl::Milliseconds(millis);
    // Kafka's brokers ignore a sasl.jaas.config that does not name the mechanism.
    if (const Property* jaas = ScopedKeys(&raw_, {PrefixOf(listener) + infix, infix}).Find("sasl.jaas.config")) {
      mechanism.jaas_key = jaas->key;
      mechanism.jaas = Secret(jaas->value);
    }
    return mechanism;
  }

  absl::Status TakeInterBrokerMechanism() {
    const std::string& listener = config_.endpoints.front().listener;
    const auto found = security_.listeners.find(listener);
    if (found == security_.listeners.end() || found->second.mechanisms.empty()) return absl::OkStatus();
    constexpr char kKey[] = "sasl.mechanism.inter.broker.protocol";
    const Property* given = ScopedKeys(&raw_, {""}).Find(kKey);
    const Property property = given != nullptr ? *given : Property{runtime::kDefaultLine, kKey, kDefaultMechanism};
    if (!Enables(found->second, property.value)) {
      return InvalidProperty(
          property, absl::StrCat("must be one of the ", kMechanismsKey, " of the inter-broker listener ", listener));
    }
    security_.inter_broker_mechanism = property.value;
    return absl::OkStatus();
  }

  static bool Enables(const ListenerSecurityConfig& listener, const std::string& name) {
    return std::any_of(listener.mechanisms.begin(), listener.mechanisms.end(),
                       [&](const MechanismConfig& mechanism) { return mechanism.name == name; });
  }

  RawConfig& raw_;
  BrokerConfig& config_;
  SecurityConfig& security_;
};

}  // namespace

absl::Status CompleteSecurity(RawConfig* raw) { return SecurityCompletion(raw).Run(); }

}  // namespace synod::broker::server
