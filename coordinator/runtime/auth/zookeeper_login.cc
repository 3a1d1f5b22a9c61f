#include "coordinator/runtime/auth/zookeeper_login.h"

#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/digest_md5.h"
#include "coordinator/runtime/auth/kerberos_names.h"

namespace synod::auth {
namespace {

constexpr char kZooKeeperDigestRealm[] = "zk-sasl-md5";  // fixed in ZooKeeper's clients

struct PrincipalMapping {
  AuthToLocal rules;
  bool remove_host = false;
  bool remove_realm = false;

  // nullopt: no ACL could name the principal.
  std::optional<std::string> IdOf(const std::string& principal) const {
    const std::optional<KerberosName> name = KerberosName::Parse(principal);
    if (!name || !name->realm) return std::nullopt;
    absl::StatusOr<std::string> id = rules.ShortName(principal);
    if (!id.ok()) return principal;
    if (name->host && !remove_host) absl::StrAppend(&*id, "/", *name->host);
    if (!remove_realm) absl::StrAppend(&*id, "@", *name->realm);
    return *std::move(id);
  }
};

class MappedExchange final : public Exchange {
 public:
  MappedExchange(std::unique_ptr<Exchange> gssapi, PrincipalMapping mapping)
      : gssapi_(std::move(gssapi)), mapping_(std::move(mapping)) {}

  Step Next(std::string_view message) override {
    Step step = gssapi_->Next(message);
    if (step.state != Step::State::kSucceeded) return step;
    std::optional<std::string> id = mapping_.IdOf(step.user);
    if (!id) return {.user = step.user, .reason = "the principal is not PRIMARY[/HOST]@REALM"};
    step.user = *std::move(id);
    return step;
  }

 private:
  const std::unique_ptr<Exchange> gssapi_;
  const PrincipalMapping mapping_;
};

class MappedMechanism final : public Mechanism {
 public:
  MappedMechanism(std::unique_ptr<Mechanism> gssapi, PrincipalMapping mapping)
      : gssapi_(std::move(gssapi)), mapping_(std::move(mapping)) {}

  std::unique_ptr<Exchange> Begin(std::string_view server_host) const override {
    return std::make_unique<MappedExchange>(gssapi_->Begin(server_host), mapping_);
  }

 private:
  const std::unique_ptr<Mechanism> gssapi_;
  const PrincipalMapping mapping_;
};

absl::StatusOr<ZooKeeperLogin> MakeKerberosZooKeeperLogin(const JaasEntry& entry,
                                                          const ZooKeeperLoginOptions& options) {
  UseKerberosConfig(options.kerberos);
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<Mechanism> gssapi, MakeGssapiServer(entry, options.kerberos));
  SYNOD_ASSIGN_OR_RETURN(std::string realm, DefaultRealm(entry, options.kerberos));
  absl::StatusOr<AuthToLocal> rules = AuthToLocal::Parse(options.auth_to_local, std::move(realm));
  if (!rules.ok())
    return absl::InvalidArgumentError(absl::StrCat("security.auth_to_local: ", rules.status().message()));
  PrincipalMapping mapping{*std::move(rules), options.remove_host, options.remove_realm};
  return ZooKeeperLogin{"GSSAPI", std::make_shared<MappedMechanism>(std::move(gssapi), std::move(mapping))};
}

// ZooKeeper reads the user_NAME options of any module, and many files name Kafka's.
absl::Status AddDigestUsers(const JaasEntry& entry, std::map<std::string, Secret>* passwords) {
  if (entry.module != "org.apache.zookeeper.server.auth.DigestLoginModule" &&
      entry.module != "org.apache.kafka.common.security.plain.PlainLoginModule" &&
      entry.module != "org.apache.kafka.common.security.scram.ScramLoginModule") {
    return absl::InvalidArgumentError(
        absl::StrCat("the login module ", entry.module,
                     " is not supported; use org.apache.zookeeper.server.auth.DigestLoginModule or "
                     "com.sun.security.auth.module.Krb5LoginModule"));
  }
  for (const auto& [option, password] : entry.options) {
    if (!option.starts_with("user_")) continue;
    const std::string user = option.substr(5);
    if (user.empty() || !KerberosName::Parse(user)) {
      return absl::InvalidArgumentError(absl::StrCat("the option ", option, " names a user that no ACL could name"));
    }
    passwords->insert_or_assign(user, password);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ZooKeeperLogin> MakeZooKeeperLogin(const std::vector<JaasEntry>& section,
                                                  const ZooKeeperLoginOptions& options,
                                                  std::vector<std::string>* warnings) {
  const JaasEntry* kerberos = nullptr;
  std::map<std::string, Secret> passwords;
  for (const JaasEntry& entry : section) {
    if (!IsKerberosEntry(entry)) {
      SYNOD_RETURN_IF_ERROR(AddDigestUsers(entry, &passwords));
    } else if (kerberos == nullptr) {
      kerberos = &entry;
    }
  }
  if (kerberos != nullptr) {
    if (section.size() > 1) warnings->emplace_back("only the first Krb5LoginModule of the JAAS section is used");
    return MakeKerberosZooKeeperLogin(*kerberos, options);
  }
  if (passwords.empty()) return absl::InvalidArgumentError("it has no users; add user_NAME=\"PASSWORD\" for each");
  if (!options.super_password.empty() && passwords.contains("super")) {
    passwords["super"] = options.super_password;
  } else if (!options.super_password.empty()) {
    warnings->emplace_back(
        "SASLAuthenticationProvider.superPassword has no effect: the JAAS section has no user_super");
  }
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<Mechanism> digest, MakeDigestMd5Server(passwords, kZooKeeperDigestRealm));
  return ZooKeeperLogin{"DIGEST-MD5", std::move(digest), std::move(passwords)};
}

}  // namespace synod::auth
