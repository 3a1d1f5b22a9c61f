// The SASL mechanism GSSAPI (RFC 4752) on MIT Kerberos, without a security layer (A9).
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/runtime/auth/exchange.h"
#include "coordinator/runtime/auth/jaas.h"

namespace synod::auth {

struct KerberosOptions {
  // java.security.krb5.conf: where the default realm and the KDCs are found. Empty: KRB5_CONFIG or /etc/krb5.conf.
  std::string config_file = {};
};

// Makes the file apply to accepting tickets too, with its clockskew and permitted_enctypes. GSSAPI learns of a file
// only from KRB5_CONFIG, which this sets, so call it before the process starts threads.
void UseKerberosConfig(const KerberosOptions& options);

// Whether the login module is a Krb5LoginModule.
bool IsKerberosEntry(const JaasEntry& entry);

// The default realm of krb5.conf, or else the realm of the entry's principal.
absl::StatusOr<std::string> DefaultRealm(const JaasEntry& entry, const KerberosOptions& options);

// Both check the entry's `principal` against its `keyTab` without asking the KDC, and read the keytab anew for each
// use.

// Step::user is the client's whole principal. principal="*" accepts tickets for every principal in the keytab.
absl::StatusOr<std::unique_ptr<Mechanism>> MakeGssapiServer(const JaasEntry& entry, const KerberosOptions& options);

// Begin(host) authenticates to service_name/host; the host is not looked up in DNS. Tickets are obtained and replaced
// inside Next. With useTicketCache=true and no keytab they come from the ticket cache, which kinit must keep fresh. The
// last step succeeds with a reply that must still be sent.
absl::StatusOr<std::unique_ptr<Mechanism>> MakeGssapiClient(const JaasEntry& entry, std::string service_name,
                                                            const KerberosOptions& options);

}  // namespace synod::auth
