// Decides whether a chain of certificates is trusted. Only for this folder.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/tls/certificate.h"
#include "coordinator/tls/openssl.h"

namespace synod::tls {

// The trusted certificates and the revocation lists of one generation. Immutable, so any thread may use it.
class Trust {
 public:
  Trust(Certificates anchors, std::vector<CrlPtr> revocation_lists);

  const Certificates& anchors() const { return anchors_; }
  X509_STORE* store() const { return store_.get(); }
  // Of the anchors and the lists.
  const std::string& digest() const { return digest_; }
  absl::Time next_update() const;

  // X509_verify_cert, then the revocation lists. `verification` uses store(), and has the error afterwards.
  bool Verify(X509_STORE_CTX* verification) const;

 private:
  bool IsRevoked(X509* certificate) const;

  const Certificates anchors_;
  const std::vector<CrlPtr> lists_;
  const Owned<X509_STORE, X509_STORE_free> store_;
  std::vector<const X509*> signers_;  // of each list; null: none of the anchors
  std::string digest_;
};

}  // namespace synod::tls
