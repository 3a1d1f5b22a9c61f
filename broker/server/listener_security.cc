#include "broker/server/listener_security.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "broker/access/principal.h"
#include "broker/server/principal_rules.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/jaas.h"
#include "coordinator/runtime/auth/kerberos.h"
#include "coordinator/runtime/auth/kerberos_names.h"
#include "coordinator/runtime/auth/oauth.h"
#include "coordinator/runtime/auth/plain.h"
#include "coordinator/runtime/auth/scram.h"
#include "coordinator/tls/reloader.h"

namespace synod::broker::server {
namespace {

using auth::JaasEntry;
using MechanismPtr = std::shared_ptr<const auth::Mechanism>;

constexpr char kPlainModule[] = "org.apache.kafka.common.security.plain.PlainLoginModule";
constexpr char kScramModule[] = "org.apache.kafka.common.security.scram.ScramLoginModule";
constexpr char kOAuthModule[] = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
constexpr char kKerberosModule[] = "com.sun.security.auth.module.Krb5LoginModule";

const char* LoginModuleOf(const std::string& mechanism) {
  if (mechanism == "PLAIN") return kPlainModule;
  if (mechanism == "OAUTHBEARER") return kOAuthModule;
  return mechanism == "GSSAPI" ? kKerberosModule : kScramModule;
}

absl::Status Within(const std::string& subject, const absl::Status& status) {
  return status.ok() ? status : absl::Status(status.code(), absl::StrCat(subject, ": ", status.message()));
}

std::string OptionOf(const std::map<std::string, Secret>& values, const std::string& key) {
  const auto found = values.find(key);
  return found == values.end() ? "" : found->second.Reveal();
}

auth::OAuthKeys OAuthKeysOf(const MechanismConfig& mechanism) {
  return [&mechanism](std::string_view key) -> std::optional<std::string> {
    const auto found = mechanism.keys.find(std::string(key));
    return found == mechanism.keys.end() ? std::nullopt : std::optional(found->second.Reveal());
  };
}

// A certificate for the wrong host would otherwise go unnoticed until this broker leads a partition. The other brokers
// may have other trust stores, so this is no error.
void WarnIfRefusable(const tls::Context& context, const cluster::Endpoint& endpoint) {
  const std::shared_ptr<const tls::Material> material = context.material();
  const auto own = material->Verify(material->certificate_chain_pem(), tls::Role::kServer);
  absl::Status status = own.status();
  if (own.ok() && context.settings().verify_host_name)
    status = tls::CheckHostName(*own, endpoint.host, context.settings().common_name_beside_addresses);
  if (context.settings().client_auth != tls::ClientAuth::kNone)
    status.Update(material->Verify(material->client_chain_pem(), tls::Role::kClient).status());
  if (status.ok()) return;
  SLOG_WARN("listener {}: other brokers may refuse this broker's certificate: {}", endpoint.listener,
            std::string(status.message()));
}

class SecurityLoader {
 public:
  // Without a reloader the settings are only checked.
  SecurityLoader(const BrokerConfig& config, tls::Reloader* reloader, std::shared_ptr<const auth::ScramUsers> users)
      : config_(config), reloader_(reloader), scram_users_(std::move(users)) {}

  absl::StatusOr<ListenerSecurity> Run() {
    for (const Listener& listener : config_.listeners) {
      frontdoor::ListenerAddress at{listener.name, listener.address, listener.port};
      const auto found = config_.security.listeners.find(listener.name);
      if (found != config_.security.listeners.end())
        SYNOD_RETURN_IF_ERROR(Within("listener " + listener.name, LoadListener(found->second, &at)));
      result_.listeners.insert(IsInterBroker(at) ? result_.listeners.begin() : result_.listeners.end(), at);
    }
    return std::move(result_);
  }

  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  // `name`: as whom the other brokers know this one, if they have the same rules. An ACL may still allow it, so this is
  // no error.
  void CheckOwnName(const absl::StatusOr<std::string>& name) {
    if (!name.ok()) {
      warnings_.push_back(absl::StrCat("other brokers may refuse this broker's identity: ", name.status().message()));
      return;
    }
    const std::string principal = std::string(access::kUserPrefix) + *name;
    if (!config_.options.authorizer || std::ranges::count(config_.options.super_users, principal) > 0) return;
    warnings_.push_back(absl::StrCat(
        "this broker connects to the others as ", principal,
        ", which is not in super.users. Replication and transactions stop unless it has ClusterAction on the cluster; ",
        principal == access::kAnonymous ? "set ssl.client.auth=required on the inter-broker listener"
                                        : "add the principal of each broker to super.users on all of them"));
  }

  void CheckOwnCertificate(const frontdoor::ListenerAddress& at) {
    if (at.tls->settings().client_auth == tls::ClientAuth::kNone) return CheckOwnName(std::string("ANONYMOUS"));
    const absl::StatusOr<std::string> subject = tls::SubjectOf(at.tls->material()->client_chain_pem());
    CheckOwnName(subject.ok() && at.map_subject != nullptr ? at.map_subject(*subject) : subject);
  }

  // The name in an OAuth token is not known before the first login.
  void CheckOwnLogin(const frontdoor::SaslMechanism& mechanism, const JaasEntry& entry) {
    if (mechanism.name == "OAUTHBEARER") return;
    if (mechanism.name != "GSSAPI") return CheckOwnName(OptionOf(entry.options, "username"));
    std::string principal = OptionOf(entry.options, "principal");
    if (principal.empty()) return;
    if (principal.find('@') == std::string::npos) principal += "@" + auth::DefaultRealm(entry, Kerberos()).value_or("");
    CheckOwnName(mechanism.map_name(principal));
  }

  bool IsInterBroker(const frontdoor::ListenerAddress& at) const { return at.name == config_.endpoints[0].listener; }

  absl::Status LoadListener(const ListenerSecurityConfig& settings, frontdoor::ListenerAddress* at) {
    if (settings.tls) SYNOD_RETURN_IF_ERROR(LoadTls(settings, at));
    if (settings.tls && settings.mechanisms.empty() && IsInterBroker(*at)) CheckOwnCertificate(*at);
    at->sasl.frame_bytes_max = settings.sasl_frame_bytes_max;
    at->sasl.failure_delay = settings.failure_delay;
    for (const MechanismConfig& mechanism : settings.mechanisms)
      SYNOD_RETURN_IF_ERROR(Within("SASL mechanism " + mechanism.name, LoadMechanism(mechanism, at)));
    return absl::OkStatus();
  }

  absl::Status LoadTls(const ListenerSecurityConfig& settings, frontdoor::ListenerAddress* at) {
    constexpr tls::Role kRole = tls::Role::kServer;
    SYNOD_ASSIGN_OR_RETURN(at->tls, reloader_ != nullptr ? reloader_->Load(*settings.tls, kRole)
                                                         : tls::Context::Load(*settings.tls, kRole));
    if (IsInterBroker(*at)) {
      result_.peers.tls = at->tls;
      WarnIfRefusable(*at->tls, config_.endpoints[0]);
    }
    if (settings.principal_rules.empty()) return absl::OkStatus();
    const absl::StatusOr<PrincipalRules> rules = PrincipalRules::Parse(settings.principal_rules);
    SYNOD_RETURN_IF_ERROR(Within("ssl.principal.mapping.rules", rules.status()));
    at->map_subject = [rules = *rules](std::string_view subject) { return rules.Map(subject); };
    return absl::OkStatus();
  }

  absl::Status LoadMechanism(const MechanismConfig& settings, frontdoor::ListenerAddress* at) {
    const bool for_peers = IsInterBroker(*at) && settings.name == config_.security.inter_broker_mechanism;
    SYNOD_ASSIGN_OR_RETURN(const JaasEntry entry, FindEntry(at->name, settings, for_peers));
    frontdoor::SaslMechanism mechanism{settings.name, nullptr, settings.session_max};
    SYNOD_ASSIGN_OR_RETURN(mechanism.server, MakeServer(settings, entry));
    if (settings.name == "GSSAPI") {
      SYNOD_ASSIGN_OR_RETURN(mechanism.map_name, KerberosMapper(settings, entry));
    }
    at->sasl.mechanisms.push_back(std::move(mechanism));
    if (!for_peers) return absl::OkStatus();
    absl::StatusOr<MechanismPtr> client = MakeClient(settings, entry);
    SYNOD_RETURN_IF_ERROR(Within("for connections to other brokers", client.status()));
    result_.peers.sasl = *std::move(client);
    result_.peers.mechanism = settings.name;
    CheckOwnLogin(at->sasl.mechanisms.back(), entry);
    return absl::OkStatus();
  }

  // Kafka's order: the mechanism's sasl.jaas.config, the file's section LISTENER.KafkaServer, its section KafkaServer.
  absl::StatusOr<std::vector<JaasEntry>> EntriesOf(const std::string& listener, const MechanismConfig& settings) {
    if (!settings.jaas_key.empty()) {
      absl::StatusOr<std::vector<JaasEntry>> entries = auth::ParseJaasEntries(settings.jaas.Reveal());
      SYNOD_RETURN_IF_ERROR(Within(settings.jaas_key, entries.status()));
      if (entries->size() == 1) return entries;
      return absl::InvalidArgumentError(absl::StrCat(settings.jaas_key, " must have exactly one login module"));
    }
    if (const std::string path = config_.security.JavaPath(kJaasFileKey); !sections_ && !path.empty()) {
      SYNOD_ASSIGN_OR_RETURN(sections_, auth::ReadJaasFile(path, config_.security.java_properties));
    }
    for (const std::string& name : {absl::AsciiStrToLower(listener) + ".KafkaServer", std::string("KafkaServer")}) {
      if (sections_ && sections_->contains(name)) return sections_->at(name);
    }
    return std::vector<JaasEntry>();
  }

  absl::StatusOr<JaasEntry> FindEntry(const std::string& listener, const MechanismConfig& settings, bool for_peers) {
    SYNOD_ASSIGN_OR_RETURN(const std::vector<JaasEntry> entries, EntriesOf(listener, settings));
    const std::string module = LoginModuleOf(settings.name);
    std::optional<JaasEntry> found;
    for (const JaasEntry& entry : entries) {
      const std::string& name = entry.module;
      if (name != kPlainModule && name != kScramModule && name != kOAuthModule && name != kKerberosModule) {
        return absl::InvalidArgumentError(absl::StrCat(
            "the login module ", Printable(name), " is not supported, as Java classes are not loaded; use ", module));
      }
      if (name != module) continue;
      if (!found) found = entry;
      // As in Kafka, the users of all entries count, and of two passwords the first.
      if (name == kPlainModule) found->options.insert(entry.options.begin(), entry.options.end());
    }
    if (found) return *std::move(found);
    // The servers of these two take nothing from JAAS.
    if (!for_peers && (module == kScramModule || module == kOAuthModule)) return JaasEntry{module, "required", {}};
    return absl::InvalidArgumentError(
        absl::StrCat("there is no JAAS entry for ", module, ": set listener.name.", absl::AsciiStrToLower(listener),
                     ".", absl::AsciiStrToLower(settings.name),
                     ".sasl.jaas.config, or add one to the KafkaServer section of the file in ", kJaasFileKey));
  }

  auth::KerberosOptions Kerberos() const { return {config_.security.JavaPath(kKerberosFileKey)}; }

  absl::StatusOr<MechanismPtr> MakeServer(const MechanismConfig& settings, const JaasEntry& entry) const {
    if (settings.name == "PLAIN") return auth::PlainServer(entry);
    if (const std::optional<auth::ScramHash> hash = auth::ScramHashOf(settings.name))
      return auth::ScramServer(*hash, scram_users_);
    if (settings.name == "GSSAPI") return auth::MakeGssapiServer(entry, Kerberos());
    SYNOD_ASSIGN_OR_RETURN(auth::OAuthServerSettings oauth,
                           auth::ReadOAuthServerSettings(OAuthKeysOf(settings), entry));
    return reloader_ == nullptr ? MechanismPtr() : auth::OAuthBearerServer(std::move(oauth));
  }

  absl::StatusOr<MechanismPtr> MakeClient(const MechanismConfig& settings, const JaasEntry& entry) const {
    if (settings.name == "PLAIN") return auth::PlainClient(entry);
    if (const std::optional<auth::ScramHash> hash = auth::ScramHashOf(settings.name))
      return auth::ScramClient(*hash, entry);
    if (settings.name == "OAUTHBEARER") {
      SYNOD_ASSIGN_OR_RETURN(auth::OAuthClientSettings oauth,
                             auth::ReadOAuthClientSettings(OAuthKeysOf(settings), entry));
      return auth::OAuthBearerClient(std::move(oauth));
    }
    const std::string of_key = OptionOf(settings.keys, "sasl.kerberos.service.name");
    const std::string of_jaas = OptionOf(entry.options, "serviceName");
    if (of_key.empty() && of_jaas.empty())
      return absl::InvalidArgumentError("set sasl.kerberos.service.name to the first part of the brokers' principals");
    if (!of_key.empty() && !of_jaas.empty() && of_key != of_jaas)
      return absl::InvalidArgumentError(
          "sasl.kerberos.service.name and the JAAS option serviceName differ: remove one");
    return auth::MakeGssapiClient(entry, of_key.empty() ? of_jaas : of_key, Kerberos());
  }

  absl::StatusOr<frontdoor::NameMapper> KerberosMapper(const MechanismConfig& settings, const JaasEntry& entry) const {
    constexpr char kKey[] = "sasl.kerberos.principal.to.local.rules";
    SYNOD_ASSIGN_OR_RETURN(std::string realm, auth::DefaultRealm(entry, Kerberos()));
    const auto rules = auth::AuthToLocal::Parse(OptionOf(settings.keys, kKey), std::move(realm));
    SYNOD_RETURN_IF_ERROR(Within(kKey, rules.status()));
    return frontdoor::NameMapper([rules = *rules](std::string_view principal) { return rules.ShortName(principal); });
  }

  const BrokerConfig& config_;
  tls::Reloader* const reloader_;
  const std::shared_ptr<const auth::ScramUsers> scram_users_;
  std::optional<auth::JaasSections> sections_;  // once the file is read
  ListenerSecurity result_;
  std::vector<std::string> warnings_;
};

}  // namespace

absl::StatusOr<ListenerSecurity> LoadListenerSecurity(const BrokerConfig& config, tls::Reloader* reloader,
                                                      std::shared_ptr<const auth::ScramUsers> scram_users) {
  SecurityLoader loader(config, reloader, std::move(scram_users));
  absl::StatusOr<ListenerSecurity> security = loader.Run();
  for (const std::string& warning : loader.warnings()) SLOG_WARN("{}", Printable(warning));
  return security;
}

absl::StatusOr<std::vector<std::string>> CheckListenerSecurity(const BrokerConfig& config) {
  if (config.admin_tls) SYNOD_RETURN_IF_ERROR(tls::Context::Load(*config.admin_tls, tls::Role::kServer).status());
  SecurityLoader loader(config, nullptr, std::make_shared<auth::ScramUsers>());
  SYNOD_RETURN_IF_ERROR(loader.Run().status());
  return loader.warnings();
}

std::optional<peers::PeerFetches::Address> InterBrokerAddress(const cluster::Endpoint& own,
                                                              const cluster::BrokerInfo& peer) {
  auto found = std::find_if(peer.endpoints.begin(), peer.endpoints.end(),
                            [&](const cluster::Endpoint& endpoint) { return endpoint.listener == own.listener; });
  // Brokers without TLS and SASL have never had to agree on the name.
  if (found == peer.endpoints.end() && own.protocol == "PLAINTEXT") found = peer.endpoints.begin();
  if (found != peer.endpoints.end() && found->protocol == own.protocol)
    return peers::PeerFetches::Address{found->host, found->port};
  SLOG_WARN_LIMITED(
      "cannot connect to broker {}: it advertises no listener {} with the protocol {}; every broker must advertise the "
      "inter-broker listener of the others",
      peer.id.value(), own.listener, own.protocol);
  return std::nullopt;
}

}  // namespace synod::broker::server
