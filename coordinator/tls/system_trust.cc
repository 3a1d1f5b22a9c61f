#include "coordinator/tls/system_trust.h"

#include <openssl/x509.h>
#include <unistd.h>

#include <cstdlib>

namespace synod::tls {

std::string SystemTrustFile() {
  if (const char* const chosen = std::getenv(X509_get_default_cert_file_env())) return chosen;
  for (const char* path : {X509_get_default_cert_file(),
                           "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Alpine, Arch
                           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Red Hat, Fedora, Amazon Linux
                           "/etc/ssl/ca-bundle.pem"}) {                          // SUSE
    if (::access(path, F_OK) == 0) return path;
  }
  return X509_get_default_cert_file();
}

}  // namespace synod::tls
