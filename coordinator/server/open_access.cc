#include "coordinator/server/open_access.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/access/schemes.h"
#include "coordinator/runtime/program/access_report.h"
#include "coordinator/server/audit_log.h"
#include "coordinator/server/config/config_console.h"
#include "coordinator/server/frontdoor/commands/words.h"
#include "coordinator/server/service/system_znodes.h"

namespace synod::server {
namespace {

// How a listener learns who its client is.
struct Proofs {
  bool certificate = false;
  bool sasl = false;
  bool digest = true;

  bool Has(const std::string& scheme) const {
    return scheme == "x509" ? certificate : scheme == "sasl" ? sasl : scheme != "digest" || digest;
  }
};

std::vector<std::string> IdentityNames(const std::vector<access::Identity>& identities, const Proofs& proofs) {
  std::vector<std::string> names;
  for (const access::Identity& identity : identities) {
    if (proofs.Has(identity.scheme))
      names.push_back(identity.scheme + ":" + std::string(access::DisplayName(identity)));
  }
  return names;
}

bool TakesCertificates(const tls::Context* context) {
  return context != nullptr && context->settings().client_auth != tls::ClientAuth::kNone;
}

bool NeedsCertificates(const tls::Context* context) {
  return context != nullptr && context->settings().client_auth == tls::ClientAuth::kNeed;
}

std::string TrustedClients(const tls::Context& context) {
  const tls::Store& store = context.settings().trust_store;
  return absl::StrCat("clients with a certificate from ", store.empty() ? "any public authority" : store.key);
}

class OpenAccess {
 public:
  OpenAccess(const ServerConfig& config, const ListenerContexts& contexts)
      : config_(config), policy_(config.policy), security_(config.listener_security), contexts_(contexts) {}

  std::string Describe(const tls::Context* peer_context) {
    ClientPorts();
    if (ListensForPeers(config_)) PeerPort(peer_context);
    if (config_.admin_enabled) AdminPort();
    MetricsPorts();
    Words();
    Administrators();
    Znodes();
    report_.Section("audit log", config_.audit_enabled ? AuditFileOf(config_) : "off");
    if (!config_.audit_enabled) report_.Next("set audit.enable=true");
    return report_.text();
  }

 private:
  static constexpr char kAnybody[] = "anybody";

  void Encryption(const tls::Context* context, bool plaintext_too) {
    report_.Fact("encryption", context == nullptr ? "none"
                               : plaintext_too    ? "TLS or none, as the client chooses"
                                                  : "TLS");
    if (context == nullptr) return;
    const auto material = context->material();
    report_.Certificate(tls::SubjectOf(material->certificate_chain_pem()).value_or(""), material->not_after(),
                        context->settings().key_store.key);
  }

  // Whom enforce.auth admits with these proofs.
  std::string Accepted(const Proofs& proofs) const {
    if (!policy_.enforced()) return kAnybody;
    std::vector<std::string> names = IdentityNames(policy_.allowed, proofs);
    for (const std::string& scheme : policy_.schemes) {
      if (!policy_.allowed.empty() || !proofs.Has(scheme)) continue;
      if (scheme == "digest" || scheme == "ip") return kAnybody;
      names.push_back(scheme == "x509" ? "any trusted certificate" : "any SASL user");
    }
    names.emplace_back("administrators");
    return absl::StrJoin(names, "; ");
  }

  void ClientPort(const char* key, const std::string& address, uint16_t port, const tls::Context* context,
                  bool plaintext_too, bool grpc_only) {
    report_.Listener(key, address, port);
    const bool sasl = !grpc_only && config_.sasl.mechanism.server != nullptr;
    report_.Fact("protocols", absl::StrCat(grpc_only ? "gRPC" : "ZooKeeper, gRPC, four-letter commands",
                                           sasl ? ", SASL " + config_.sasl.mechanism.name : ""));
    Encryption(context, plaintext_too);
    if (context == nullptr || plaintext_too) {
      report_.Next(security_.secure_port == 0
                       ? "set secureClientPort and ssl.keyStore.location; `synod certs` creates the stores"
                       : "move the clients to secureClientPort, then remove clientPort");
    }
    const bool gated = !plaintext_too && NeedsCertificates(context);
    const std::string accepted = Accepted({TakesCertificates(context), sasl});
    report_.Fact("may connect", gated ? TrustedClients(*context) : kAnybody);
    const std::string everyone = gated ? "whoever may connect" : kAnybody;
    report_.Fact("may read and write, as znode ACLs allow", accepted == kAnybody ? everyone : accepted);
    if (accepted == kAnybody && !gated) {
      report_.Next(policy_.enforced() ? "any password or address passes enforce.auth; set enforce.auth.identities"
                                      : "set enforce.auth.enabled, enforce.auth.schemes and enforce.auth.identities");
    } else if (accepted != kAnybody && policy_.grpc_warns_only) {
      report_.Fact("may do so over gRPC", everyone);
      report_.Next("give credentials to the gRPC clients that the log names, then remove enforce.auth.grpc=warn");
    }
  }

  void ClientPorts() {
    const tls::Context* const context = contexts_.client.get();
    if (config_.client_port != 0) {
      ClientPort("clientPort", config_.client_address, config_.client_port,
                 security_.port_unification ? context : nullptr, true, false);
    }
    if (security_.secure_port != 0)
      ClientPort("secureClientPort", security_.secure_address, security_.secure_port, context, false, false);
    if (!config_.grpc_listener) return;
    const bool secure = HasOnlySecurePort(config_);
    ClientPort("grpcPort", config_.client_address, config_.grpc_port, secure ? context : nullptr, !secure, true);
  }

  void PeerPort(const tls::Context* context) {
    const PeerTlsConfig& peers = config_.peer_tls;
    report_.Listener("peer port", config_.peer_listen_address, config_.peer_port);
    Encryption(context, peers.port_unification);
    const bool gated = !peers.port_unification && NeedsCertificates(context);
    const bool named = gated && context->settings().verify_host_name;
    report_.Fact("may vote, and read and replace all data", named   ? "servers with a certificate for their own host"
                                                            : gated ? TrustedClients(*context)
                                                                    : kAnybody);
    if (context == nullptr) {
      report_.Next(
          "set ssl.quorum.keyStore.location and ssl.quorum.trustStore.location, and restart each server with "
          "portUnification=true");
    } else if (!peers.ssl_quorum) {
      report_.Next("once every server has portUnification=true, restart each with sslQuorum=true");
    } else if (peers.port_unification) {
      report_.Next("once every server has sslQuorum=true, restart each without portUnification");
    } else if (!named) {
      report_.Next("remove ssl.quorum.hostnameVerification=false");
    }
  }

  void AdminPort() {
    const tls::Context* const context = contexts_.admin.get();
    const bool plaintext = context == nullptr || security_.admin_plaintext_allowed;
    const bool gated = !plaintext && NeedsCertificates(context);
    report_.Listener("admin.serverPort", config_.admin_address, config_.admin_port);
    Encryption(context, plaintext);
    if (plaintext && !runtime::IsLoopback(config_.admin_address))
      report_.Next("set admin.forceHttps=true, or admin.serverAddress=127.0.0.1");
    const std::string everyone = gated ? TrustedClients(*context) : kAnybody;
    std::string accepted = Accepted({TakesCertificates(context)});
    if (accepted == kAnybody) accepted = everyone;
    report_.Fact("may read probes, metrics and status", everyone);
    report_.Fact("may read the configuration file and reset statistics", accepted);
    report_.Fact("may list sessions and watches", policy_.admin_users.empty() ? accepted : "administrators");
    Console(accepted);
  }

  void Console(const std::string& accepted) {
    const ConsoleConfig& console = config_.console;
    report_.Fact("console", absl::StrCat("admin.console.access=", console.access,
                                         console.access == "status" ? " (no paths, data, sessions or records)" : ""));
    if (!console.shows_data()) return;
    report_.Fact(console.access == "write" ? "may read and write znodes in the console, as their ACLs allow"
                                           : "may read znodes in the console, as their ACLs allow",
                 accepted);
    report_.Fact("may see load, sessions, topics and records in the console",
                 policy_.admin_users.empty() ? accepted : "administrators");
    if (IsConsoleOpenToNetwork(config_))
      report_.Next("set enforce.auth.enabled and enforce.auth.identities, or admin.console.access=status");
  }

  void MetricsPorts() {
    if (config_.metrics_door) {
      report_.Listener("metricsProvider.httpPort", config_.metrics_address, config_.metrics_port);
      Encryption(nullptr, true);
      report_.Fact("may read metrics", kAnybody);
      if (!runtime::IsLoopback(config_.metrics_address)) report_.Next("use metricsProvider.httpsPort instead");
    }
    if (const tls::Context* const context = contexts_.metrics.get()) {
      report_.Listener("metricsProvider.httpsPort", config_.metrics_address, security_.metrics_port);
      Encryption(context, security_.metrics_plaintext_allowed);
      const bool gated = !security_.metrics_plaintext_allowed && NeedsCertificates(context);
      report_.Fact("may read metrics", gated ? TrustedClients(*context) : kAnybody);
    }
  }

  void Words() {
    std::vector<std::string> open, guarded, listings;
    const std::vector<std::string>& listed = config_.four_letter_words;
    // A caller with nothing but an address that no entry names.
    const access::IdentitySet stranger = {{"ip", ""}};
    for (const std::string& word : frontdoor::commands::WordNames()) {
      const bool always = word == "srvr" || (word == "isro" && config_.read_only_mode);
      if (!always && !config_.all_four_letter_words && std::find(listed.begin(), listed.end(), word) == listed.end())
        continue;
      constexpr access::Channel kChannel = access::Channel::kFourLetterWord;
      const bool allowed = policy_.Decide(kChannel, word, stranger) == access::Decision::kAllow;
      (allowed ? open : guarded).push_back(word);
      if (allowed && access::RequirementOf(kChannel, word) == access::Requirement::kOperator) listings.push_back(word);
    }
    report_.Section("four-letter commands", "on the client ports");
    report_.Fact("for whoever may connect", absl::StrJoin(open, " "));
    if (!guarded.empty()) report_.Fact("for listed addresses and certificates", absl::StrJoin(guarded, " "));
    if (listings.empty()) return;
    report_.Next(absl::StrCat("set adminUsers, or remove ", absl::StrJoin(listings, ", "),
                              " from 4lw.commands.whitelist: they list clients, sessions and paths"));
  }

  void Administrators() {
    constexpr Proofs kAll{true, true, true};
    std::vector<access::Identity> super_users = policy_.super_users;
    if (!policy_.super_digest.empty()) super_users.push_back({"digest", policy_.super_digest});
    if (!config_.sasl.login.super_password.empty()) super_users.push_back({"sasl", "super"});
    std::vector<std::string> names = IdentityNames(policy_.admin_users, kAll);
    for (const std::string& name : IdentityNames(super_users, kAll)) names.push_back(name + " (super user)");
    names.push_back(absl::StrCat("whoever can read ", config_.data_dir, "/", access::kAdminTokenFile));
    report_.Section("administrators", absl::StrJoin(names, "; "));
    report_.Fact("may take backups", "administrators");
    const bool skip_acl = config_.skip_acl.value_or(false);
    report_.Fact("may change the membership", !config_.reconfig_enabled ? "nobody (reconfigEnabled=false)"
                                              : skip_acl                ? "every client (skipACL=yes)"
                                                         : "administrators; clients with WRITE on /zookeeper/config");
    report_.Fact("may transfer leadership and take snapshots",
                 policy_.admin_users.empty() ? "every client" : "administrators");
    report_.Fact("may change quotas, which can stop the writes of any client",
                 skip_acl                         ? "every client (skipACL=yes)"
                 : service::GuardsQuotas(policy_) ? "administrators; identities with ADMIN on /zookeeper/quota"
                                                  : "every client, unless /zookeeper/quota has an ACL");
    report_.Fact("may change the ACL of / and raise the zxid", skip_acl ? "every client (skipACL=yes)"
                                                               : policy_.admin_users.empty()
                                                                   ? "every client, unless / has an ACL"
                                                                   : "administrators; identities with ADMIN on /");
    if (policy_.admin_users.empty()) report_.Next("set adminUsers");
  }

  void Znodes() {
    if (!config_.skip_acl.value_or(false)) {
      report_.Section("znode ACLs", "enforced; a znode is open to every client unless its creator gives it an ACL");
      return report_.Fact("brokers' znodes", "protected only if the brokers have zookeeper.set.acl=true");
    }
    report_.Section("znode ACLs", "not enforced, so every client can change any znode, those of the brokers too");
    report_.Next("remove skipACL");
  }

  const ServerConfig& config_;
  const access::Policy& policy_;
  const ListenerSecurity& security_;
  const ListenerContexts& contexts_;
  runtime::AccessReport report_;
};

}  // namespace

std::string DescribeOpenAccess(const ServerConfig& config, const ListenerContexts& contexts,
                               const tls::Context* peer_context) {
  return OpenAccess(config, contexts).Describe(peer_context);
}

}  // namespace synod::server
