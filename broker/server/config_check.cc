#include "broker/server/config_check.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/access/principal.h"
#include "broker/server/audit_log.h"
#include "broker/server/config.h"
#include "broker/server/ensemble_security.h"
#include "broker/server/listener_security.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/program/access_report.h"
#include "coordinator/tls/context.h"

namespace synod::broker::server {
namespace {

class OpenAccess {
 public:
  explicit OpenAccess(const BrokerConfig& config) : config_(config), options_(config.options) {}

  absl::StatusOr<std::string> Describe(std::vector<std::string>* warnings) {
    SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> found, CheckListenerSecurity(config_));
    warnings->insert(warnings->end(), found.begin(), found.end());
    for (const Listener& listener : config_.listeners) SYNOD_RETURN_IF_ERROR(KafkaListener(listener));
    if (config_.admin_enabled) SYNOD_RETURN_IF_ERROR(AdminPort());
    Authorization();
    SYNOD_RETURN_IF_ERROR(Ensemble());
    report_.Section("log directories", absl::StrJoin(options_.log_dirs, ", "));
    if (!options_.cordoned_log_dirs.empty()) report_.Fact("cordoned", absl::StrJoin(options_.cordoned_log_dirs, ", "));
    if (!config_.removed_log_dirs.empty()) report_.Fact("removed", absl::StrJoin(config_.removed_log_dirs, ", "));
    report_.Section("audit log", config_.audit_enabled ? AuditFileOf(config_) : "off");
    if (!config_.audit_enabled) report_.Next("set synod.audit.enable=true");
    return report_.text();
  }

 private:
  absl::Status Encryption(const std::optional<tls::Settings>& settings, tls::Role role) {
    report_.Fact("encryption", settings ? "TLS" : "none");
    if (!settings) return absl::OkStatus();
    SYNOD_ASSIGN_OR_RETURN(const std::shared_ptr<tls::Context> context, tls::Context::Load(*settings, role));
    const auto material = context->material();
    if (material->certificate_chain_pem().empty()) return absl::OkStatus();
    report_.Certificate(tls::SubjectOf(material->certificate_chain_pem()).value_or(""), material->not_after(),
                        settings->key_store.key);
    return absl::OkStatus();
  }

  static std::string CertificateHolders(const tls::Settings& settings) {
    return absl::StrCat("clients with a certificate from ",
                        settings.trust_store.empty() ? "any public authority" : settings.trust_store.key);
  }

  absl::Status KafkaListener(const Listener& listener) {
    const auto found = config_.security.listeners.find(listener.name);
    const ListenerSecurityConfig security =
        found == config_.security.listeners.end() ? ListenerSecurityConfig() : found->second;
    const bool inter_broker = listener.name == config_.endpoints[0].listener;
    report_.Listener(listener.name, listener.address, listener.port);
    report_.Fact("protocol", absl::StrCat(listener.protocol, inter_broker ? ", for other brokers too" : ""));
    SYNOD_RETURN_IF_ERROR(Encryption(security.tls, tls::Role::kServer));
    if (!security.tls) {
      report_.Next(inter_broker ? "add an SSL or SASL_SSL listener to every broker, then name it in "
                                  "inter.broker.listener.name, move the clients, and remove this one"
                                : "move the clients to an SSL or SASL_SSL listener, then remove this one");
    }
    std::vector<std::string> mechanisms;
    mechanisms.reserve(security.mechanisms.size());
    for (const MechanismConfig& mechanism : security.mechanisms) mechanisms.push_back(mechanism.name);
    const bool certificate = security.tls && security.tls->client_auth == tls::ClientAuth::kNeed;
    const bool anonymous = mechanisms.empty() && !certificate;
    std::string who = certificate ? CertificateHolders(*security.tls) : "clients";
    if (!mechanisms.empty()) absl::StrAppend(&who, " that log in with ", absl::StrJoin(mechanisms, " or "));
    report_.Fact("may connect", anonymous ? absl::StrCat("anybody, as ", access::kAnonymous) : who);
    if (anonymous && security.tls) report_.Next("set ssl.client.auth=required, or use SASL_SSL");
    const std::vector<std::string>& supers = options_.super_users;
    const bool all = !options_.authorizer ||
                     (anonymous && std::find(supers.begin(), supers.end(), access::kAnonymous) != supers.end());
    report_.Fact("may do", all ? "everything, including fetching as a follower"
                           : options_.allow_everyone_if_no_acl
                               ? "what ACLs allow, and anything on a resource without ACLs"
                               : "what ACLs allow");
    return absl::OkStatus();
  }

  absl::Status AdminPort() {
    report_.Listener("synod.admin.port", config_.admin_address, config_.admin_port);
    SYNOD_RETURN_IF_ERROR(Encryption(config_.admin_tls, tls::Role::kServer));
    if (!config_.admin_tls && !runtime::IsLoopback(config_.admin_address))
      report_.Next("set synod.admin.ssl.enable=true, or synod.admin.address=127.0.0.1");
    const bool gated = config_.admin_tls && config_.admin_tls->client_auth == tls::ClientAuth::kNeed;
    report_.Fact("may read status and metrics, which name topics and groups",
                 gated ? CertificateHolders(*config_.admin_tls) : "anybody");
    const auto& users = config_.admin_users;
    report_.Fact("may change the log level", !users                                 ? "callers on this machine"
                                             : users->empty() || !config_.admin_tls ? "nobody (see synod.admin.users)"
                                                                                    : absl::StrJoin(*users, "; "));
    return absl::OkStatus();
  }

  void Authorization() {
    if (!options_.authorizer) {
      report_.Section("administrators", "every client, because there is no authorizer");
      return report_.Next(
          "set authorizer.class.name=kafka.security.authorizer.AclAuthorizer, with the brokers in super.users");
    }
    std::vector<std::string> names = options_.super_users;
    names.emplace_back("principals with Alter on the cluster");
    report_.Section("administrators", absl::StrJoin(names, "; "));
    if (options_.allow_everyone_if_no_acl)
      report_.Next("add the missing ACLs, then remove allow.everyone.if.no.acl.found");
  }

  absl::Status Ensemble() {
    report_.Section("ensemble", config_.ensemble + config_.chroot);
    SYNOD_RETURN_IF_ERROR(Encryption(config_.ensemble_tls, tls::Role::kClient));
    if (!config_.ensemble_tls) report_.Next("set zookeeper.ssl.client.enable=true, and list the secure client ports");
    const bool certificate = HasEnsembleCertificate(config_);
    const std::string& user = config_.ensemble_login.user;
    const bool digest = !config_.ensemble_auth_file.empty();
    report_.Fact("identity", digest         ? "the digest in synod.zookeeper.auth.file"
                             : certificate  ? "the certificate"
                             : user.empty() ? "none"
                                            : "the SASL user " + user);
    if (!digest && !certificate && user.empty()) {
      report_.Next(
          "set synod.zookeeper.auth.file or zookeeper.ssl.keystore.location, before the ensemble enforces "
          "authentication");
    }
    report_.Fact("may change the brokers' znodes, with users and ACLs",
                 config_.ensemble_set_acl ? "the brokers; `synod cluster secure` converts znodes that are older"
                                          : "every client of the ensemble");
    if (!config_.ensemble_set_acl)
      report_.Next("set zookeeper.set.acl=true on every broker, then run `synod cluster secure`");
    return absl::OkStatus();
  }

  const BrokerConfig& config_;
  const BrokerOptions& options_;
  runtime::AccessReport report_;
};

}  // namespace

ConfigReport CheckConfigFile(const std::string& path, const std::vector<std::string>& overrides) {
  absl::StatusOr<BrokerConfig> config = LoadConfig(path, overrides);
  const absl::StatusOr<std::string> access =
      config.ok() ? OpenAccess(*config).Describe(&config->warnings) : config.status();
  ConfigReport report{.accepted = access.ok()};
  if (config.ok()) {
    for (const std::string& warning : config->warnings)
      absl::StrAppend(&report.text, "warning: ", Printable(warning), "\n");
  }
  report.text += access.ok() ? *access : Printable(absl::StrCat("error: ", access.status().message())) + "\n";
  absl::StrAppend(&report.text, path, report.accepted ? ": accepted\n" : ": the broker would refuse to start\n");
  return report;
}

}  // namespace synod::broker::server
