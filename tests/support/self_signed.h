// A certificate for tests that need no authority.
#pragma once

#include <openssl/x509.h>

#include <string>

#include "coordinator/tls/openssl.h"
#include "coordinator/tls/store.h"

namespace synod::testing {

// A new certificate for own.example that is valid for an hour, followed by its key.
inline std::string SelfSignedPem() {
  const tls::KeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  const tls::X509Ptr certificate(X509_new());
  X509_NAME* name = X509_get_subject_name(certificate.get());
  X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, reinterpret_cast<const unsigned char*>("own.example"), -1, -1,
                             0);
  X509_set_issuer_name(certificate.get(), name);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), -3600);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 3600);
  X509_set_pubkey(certificate.get(), key.get());
  X509_sign(certificate.get(), key.get(), nullptr);
  return tls::EncodePem("CERTIFICATE", tls::ToDer(certificate.get(), i2d_X509)) +
         tls::EncodePem("PRIVATE KEY", tls::ToDer(key.get(), i2d_PrivateKey));
}

}  // namespace synod::testing
