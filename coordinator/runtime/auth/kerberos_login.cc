#include "coordinator/runtime/auth/kerberos_login.h"

#include <profile.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/auth/kerberos_names.h"

namespace synod::auth {
namespace {

constexpr int64_t kRenewalRetrySeconds = 60;

// These options of a Krb5LoginModule are no secrets.
std::string KerberosOption(const JaasEntry& entry, const char* name) {
  const auto option = entry.options.find(name);
  return option == entry.options.end() ? "" : option->second.Reveal();
}

bool KerberosFlag(const JaasEntry& entry, const char* name) {
  return absl::EqualsIgnoreCase(KerberosOption(entry, name), "true");
}

std::string AsFileName(const std::string& path) {
  return absl::StrCat("FILE:", absl::StartsWithIgnoreCase(path, "file:") ? path.substr(5) : path);
}

}  // namespace

void UseKerberosConfig(const KerberosOptions& options) {
  if (!options.config_file.empty()) setenv("KRB5_CONFIG", options.config_file.c_str(), /*replace=*/1);
}

bool IsKerberosEntry(const JaasEntry& entry) { return entry.module.ends_with(".Krb5LoginModule"); }

absl::StatusOr<std::string> DefaultRealm(const JaasEntry& entry, const KerberosOptions& options) {
  SYNOD_ASSIGN_OR_RETURN(const auto login, KerberosLogin::Open(entry, options, KerberosLogin::Use::kRealmOnly));
  return login->default_realm();
}

absl::StatusOr<std::shared_ptr<KerberosLogin>> KerberosLogin::Open(const JaasEntry& entry,
                                                                   const KerberosOptions& options, Use use) {
  auto login = std::make_shared<KerberosLogin>();
  SYNOD_RETURN_IF_ERROR(login->OpenContext(options));
  const std::string principal = KerberosOption(entry, "principal");
  if (!principal.empty() && principal != "*") SYNOD_RETURN_IF_ERROR(login->ParsePrincipal(principal));
  if (use == Use::kRealmOnly) return login;

  const bool use_keytab = KerberosFlag(entry, "useKeyTab");
  if (use == Use::kClient && !use_keytab && KerberosFlag(entry, "useTicketCache")) {
    const std::string path = KerberosOption(entry, "ticketCache");
    const krb5_error_code code = path.empty()
                                     ? krb5_cc_default(login->context_, &login->cache_)
                                     : krb5_cc_resolve(login->context_, AsFileName(path).c_str(), &login->cache_);
    if (code != 0) return login->Error(code, "cannot open the Kerberos ticket cache");
    return login;
  }
  if (!use_keytab || principal.empty() || (use == Use::kClient && principal == "*")) {
    return absl::InvalidArgumentError("the Krb5LoginModule needs the options useKeyTab=true, keyTab and principal");
  }
  SYNOD_RETURN_IF_ERROR(login->OpenKeytab(KerberosOption(entry, "keyTab")));
  return login;
}

KerberosLogin::~KerberosLogin() {
  if (context_ == nullptr) return;
  if (cache_ != nullptr) (keys_ != nullptr ? krb5_cc_destroy : krb5_cc_close)(context_, cache_);
  if (keys_ != nullptr) krb5_kt_close(context_, keys_);
  krb5_free_principal(context_, client_);
  krb5_free_context(context_);
}

absl::Status KerberosLogin::Error(krb5_error_code code, const std::string& what) const {
  const char* message = krb5_get_error_message(context_, code);
  absl::Status status = absl::InvalidArgumentError(absl::StrCat(what, ": ", message));
  krb5_free_error_message(context_, message);
  return status;
}

absl::Status KerberosLogin::OpenContext(const KerberosOptions& options) {
  profile_t profile = nullptr;
  auto code = static_cast<krb5_error_code>(
      options.config_file.empty() ? 0 : profile_init_path(options.config_file.c_str(), &profile));
  if (code == 0) code = krb5_init_context_profile(profile, 0, &context_);
  if (profile != nullptr) profile_release(profile);
  if (code != 0) return Error(code, "cannot read " + (options.config_file.empty() ? "krb5.conf" : options.config_file));
  // From the file alone: krb5_get_default_realm may ask DNS.
  if (krb5_get_profile(context_, &profile) != 0) return absl::OkStatus();
  char* realm = nullptr;
  if (profile_get_string(profile, "libdefaults", "default_realm", nullptr, "", &realm) == 0) default_realm_ = realm;
  profile_release_string(realm);
  profile_release(profile);
  return absl::OkStatus();
}

absl::Status KerberosLogin::ParsePrincipal(const std::string& name) {
  principal_ = absl::StrContains(name, '@') ? name : absl::StrCat(name, "@", default_realm_);
  const std::optional<KerberosName> parsed = KerberosName::Parse(principal_);
  if (!parsed || parsed->realm->empty()) {
    return absl::InvalidArgumentError(absl::StrCat("the Kerberos principal \"", name, "\" must be NAME[/HOST]@REALM"));
  }
  if (default_realm_.empty()) default_realm_ = *parsed->realm;
  const krb5_error_code code = krb5_parse_name(context_, principal_.c_str(), &client_);
  return code == 0 ? absl::OkStatus() : Error(code, absl::StrCat("the Kerberos principal \"", name, "\" is malformed"));
}

absl::Status KerberosLogin::OpenKeytab(const std::string& path) {
  char default_name[MAX_KEYTAB_NAME_LEN] = "";
  krb5_error_code code = path.empty() ? krb5_kt_default_name(context_, default_name, sizeof(default_name)) : 0;
  keytab_ = path.empty() ? default_name : AsFileName(path);
  if (code == 0) code = krb5_kt_resolve(context_, keytab_.c_str(), &keys_);
  if (code == 0 && client_ == nullptr) {
    code = krb5_kt_have_content(context_, keys_);
  } else if (code == 0) {
    krb5_keytab_entry key = {};
    code = krb5_kt_get_entry(context_, keys_, client_, /*vno=*/0, /*enctype=*/0, &key);
    if (code == 0) krb5_free_keytab_entry_contents(context_, &key);
  }
  return code == 0 ? absl::OkStatus() : Error(code, absl::StrCat("cannot use the keytab ", keytab_));
}

// After 80 % of a ticket's lifetime, as in Kafka. If the KDC is down then, the old ticket serves until it expires.
absl::Status KerberosLogin::LogInIfDue() {
  const int64_t now = std::time(nullptr);
  if (keys_ == nullptr || now < renew_at_) return absl::OkStatus();
  krb5_ccache fresh = nullptr;
  krb5_creds ticket = {};
  krb5_error_code code = krb5_get_init_creds_keytab(context_, &ticket, client_, keys_, 0, nullptr, nullptr);
  if (code == 0) code = krb5_cc_new_unique(context_, "MEMORY", nullptr, &fresh);
  if (code == 0) code = krb5_cc_initialize(context_, fresh, ticket.client);
  if (code == 0) code = krb5_cc_store_cred(context_, fresh, &ticket);
  absl::Status status = code == 0 ? absl::OkStatus() : Error(code, "cannot log in to Kerberos as " + principal_);
  if (status.ok()) {
    const int64_t lifetime = static_cast<uint32_t>(ticket.times.endtime) - static_cast<uint32_t>(ticket.times.authtime);
    renew_at_ = now + lifetime * 4 / 5;
    expires_at_ = now + lifetime;
    std::swap(cache_, fresh);
  }
  krb5_free_cred_contents(context_, &ticket);
  if (fresh != nullptr) krb5_cc_destroy(context_, fresh);
  if (status.ok() || now >= expires_at_) return status;
  renew_at_ = std::min(now + kRenewalRetrySeconds, expires_at_);
  SLOG_WARN_LIMITED("{}; the current ticket is valid for another {} s", std::string(status.message()),
                    expires_at_ - now);
  return absl::OkStatus();
}

// By [domain_realm] of krb5.conf, or else the default realm, as in Java.
std::string KerberosLogin::RealmOfHost(const std::string& host) {
  char** realms = nullptr;
  if (krb5_get_host_realm(context_, host.c_str(), &realms) != 0) return default_realm_;
  std::string realm = realms[0] == nullptr ? "" : realms[0];
  krb5_free_host_realm(context_, realms);
  return realm.empty() ? default_realm_ : realm;
}

absl::Status KerberosLogin::FetchTicket(const std::string& target) {
  krb5_creds wanted = {};
  krb5_creds* ticket = nullptr;
  krb5_error_code code = krb5_cc_get_principal(context_, cache_, &wanted.client);
  if (code == 0) code = krb5_parse_name(context_, target.c_str(), &wanted.server);
  if (code == 0) code = krb5_get_credentials(context_, 0, cache_, &wanted, &ticket);
  absl::Status status = code == 0 ? absl::OkStatus() : Error(code, "cannot get a Kerberos ticket for " + target);
  if (ticket != nullptr) krb5_free_creds(context_, ticket);
  krb5_free_cred_contents(context_, &wanted);
  return status;
}

absl::Status KerberosLogin::WithTicket(
    const std::string& service, const std::string& host,
    absl::FunctionRef<absl::Status(const std::string& cache, const std::string& target)> use) {
  const std::lock_guard lock(mutex_);
  SYNOD_RETURN_IF_ERROR(LogInIfDue());
  const std::string name = absl::AsciiStrToLower(host);
  const std::string target = absl::StrCat(service, "/", name, "@", RealmOfHost(name));
  SYNOD_RETURN_IF_ERROR(FetchTicket(target));
  return use(absl::StrCat(krb5_cc_get_type(context_, cache_), ":", krb5_cc_get_name(context_, cache_)), target);
}

}  // namespace synod::auth
