#include "broker/server/ensemble_security.h"

#include <algorithm>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::server {
namespace {

absl::StatusOr<bool> ReadEnsembleSwitch(const RawConfig* raw, const std::string& key) {
  const Property* property = raw->Find(key);
  if (property == nullptr || absl::EqualsIgnoreCase(property->value, "false")) return false;
  if (absl::EqualsIgnoreCase(property->value, "true")) return true;
  return InvalidProperty(*property, "must be true or false");
}

void WarnAboutOpenZnodes(RawConfig* raw) {
  const bool scram = std::any_of(raw->given.begin(), raw->given.end(), [](const auto& given) {
    return given.first.ends_with("sasl.enabled.mechanisms") && absl::StrContains(given.second.value, "SCRAM");
  });
  const bool authorizer = raw->Find("authorizer.class.name") != nullptr;
  if (!scram && !authorizer) return;
  raw->config.warnings.push_back(absl::StrCat(
      "zookeeper.set.acl is not true, so every client of the ensemble can ", authorizer ? "change Kafka's ACLs" : "",
      authorizer && scram ? " and " : "", scram ? "read and change the SCRAM credentials" : "",
      "; set it on all brokers, then run `synod cluster secure`"));
}

}  // namespace

absl::Status CompleteEnsembleSecurity(RawConfig* raw) {
  BrokerConfig& config = raw->config;
  SYNOD_ASSIGN_OR_RETURN(const bool use_tls, ReadEnsembleSwitch(raw, "zookeeper.ssl.client.enable"));
  SYNOD_ASSIGN_OR_RETURN(config.ensemble_set_acl, ReadEnsembleSwitch(raw, "zookeeper.set.acl"));
  if (use_tls) {
    raw->used.insert("zookeeper.clientCnxnSocket");  // Kafka needs it for TLS
    const tls::Lookup lookup = [raw](const std::string& key) -> std::optional<std::string> {
      raw->used.insert(key);
      const auto found = raw->given.find(key);
      return found == raw->given.end() ? std::nullopt : std::optional(found->second.value);
    };
    SYNOD_ASSIGN_OR_RETURN(config.ensemble_tls, tls::ReadKafkaEnsembleSettings(lookup));
  }
  if (!config.ensemble_set_acl) {
    WarnAboutOpenZnodes(raw);
  } else if (config.ensemble_auth_file.empty() && (!use_tls || config.ensemble_tls->key_store.empty())) {
    return InvalidProperty(*raw->Find("zookeeper.set.acl"),
                           "the broker needs an identity that owns the znodes; set synod.zookeeper.auth.file, or "
                           "zookeeper.ssl.client.enable and zookeeper.ssl.keystore.location");
  }
  return absl::OkStatus();
}

absl::StatusOr<EnsembleAccess> LoadEnsembleAccess(const BrokerConfig& config, tls::Reloader* reloader) {
  EnsembleAccess access;
  coordination::EnsembleOptions& how = access.options;
  how.servers = config.ensemble;
  how.chroot = config.chroot;
  how.session_timeout = config.session_timeout;
  how.disconnect_grace = config.disconnect_grace;
  if (config.ensemble_tls.has_value()) {
    SYNOD_ASSIGN_OR_RETURN(how.tls, reloader->Load(*config.ensemble_tls, tls::Role::kClient));
  }
  if (const std::string& digest = config.ensemble_digest.Reveal(); !digest.empty()) {
    how.credentials = {{"digest", digest}};
    how.owner = {{client::kAllPermissions, "digest", client::DigestId(digest)}};
    access.identity = "digest:" + digest.substr(0, digest.find(':'));
  } else if (how.tls != nullptr && !config.ensemble_tls->key_store.empty()) {
    SYNOD_ASSIGN_OR_RETURN(const std::string subject, tls::SubjectOf(how.tls->material()->certificate_chain_pem()));
    // The server fills in the subject, and refuses the ACL if it has not asked for the certificate.
    how.owner = client::CreatorAcl();
    access.identity = "x509:" + subject;
  }
  if (!config.ensemble_set_acl) how.owner.clear();
  return access;
}

}  // namespace synod::broker::server
