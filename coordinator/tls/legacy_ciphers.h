// The ciphers of old key stores (RC2, RC4, DES), which must never become available to a connection.
#pragma once

#include <openssl/crypto.h>
#include <openssl/provider.h>

#include "coordinator/base/system_tarball.h"

namespace synod::tls {

// While it exists, OpenSSL calls on this thread use a private library context with the legacy provider.
class LegacyCiphers {
 public:
  LegacyCiphers() : previous_(OSSL_LIB_CTX_set0_default(Library())) {}
  ~LegacyCiphers() { OSSL_LIB_CTX_set0_default(previous_); }
  LegacyCiphers(const LegacyCiphers&) = delete;

 private:
  static OSSL_LIB_CTX* Library() {
    static OSSL_LIB_CTX* const library = [] {
      OSSL_LIB_CTX* created = OSSL_LIB_CTX_new();
      if (const auto tarball = RunningTarball())
        OSSL_PROVIDER_set_default_search_path(created, tarball->plugins.c_str());
      OSSL_PROVIDER_load(created, "default");
      OSSL_PROVIDER_load(created, "legacy");  // if it is not installed, only the old stores fail
      return created;
    }();
    return library;
  }

  OSSL_LIB_CTX* const previous_;
};

}  // namespace synod::tls
