// The Kerberos principal of this process, as a JAAS entry describes it, and its tickets.
#pragma once

#include <krb5.h>

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "coordinator/runtime/auth/kerberos.h"

namespace synod::auth {

// Thread-safe. Changes no environment variable and no default of the Kerberos library.
class KerberosLogin {
 public:
  enum class Use : uint8_t { kServer, kClient, kRealmOnly };

  static absl::StatusOr<std::shared_ptr<KerberosLogin>> Open(const JaasEntry& entry, const KerberosOptions& options,
                                                             Use use);
  KerberosLogin() = default;
  ~KerberosLogin();

  const std::string& principal() const { return principal_; }  // with its realm; empty: any
  const std::string& keytab() const { return keytab_; }        // "FILE:PATH"; empty: the ticket cache is used
  const std::string& default_realm() const { return default_realm_; }

  // Puts a ticket for service/host into a cache, and calls `use` with the names of that cache and of the service's
  // principal. Blocks while it asks the KDC.
  absl::Status WithTicket(const std::string& service, const std::string& host,
                          absl::FunctionRef<absl::Status(const std::string& cache, const std::string& target)> use);

 private:
  absl::Status Error(krb5_error_code code, const std::string& what) const;
  absl::Status OpenContext(const KerberosOptions& options);
  absl::Status ParsePrincipal(const std::string& name);
  absl::Status OpenKeytab(const std::string& path);
  absl::Status LogInIfDue();
  absl::Status FetchTicket(const std::string& target);
  std::string RealmOfHost(const std::string& host);

  std::string principal_;
  std::string keytab_;
  std::string default_realm_;

  std::mutex mutex_;  // for all below
  krb5_context context_ = nullptr;
  krb5_principal client_ = nullptr;
  krb5_keytab keys_ = nullptr;
  krb5_ccache cache_ = nullptr;  // with a keytab: private, in memory
  int64_t renew_at_ = 0;         // Unix times of the ticket-granting ticket
  int64_t expires_at_ = 0;
};

}  // namespace synod::auth
