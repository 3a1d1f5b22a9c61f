#include "coordinator/tls/trust.h"

#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <utility>

namespace synod::tls {
namespace {

void FreeOwningStack(STACK_OF(X509) * stack) { sk_X509_pop_free(stack, X509_free); }

// As Java, tries every trusted certificate that has the issuer's name. OpenSSL would take the first.
int FindTrustedIssuer(X509** issuer, X509_STORE_CTX* verification, X509* certificate) {
  const Owned<STACK_OF(X509), FreeOwningStack> namesakes(
      X509_STORE_CTX_get1_certs(verification, X509_get_issuer_name(certificate)));
  X509* best = nullptr;
  for (int i = 0; i < sk_X509_num(namesakes.get()); ++i) {
    X509* candidate = sk_X509_value(namesakes.get(), i);
    if (X509_cmp(candidate, certificate) == 0) {
      best = candidate;
      break;
    }
    // OpenSSL checks the signature later on, so a single candidate needs no check here.
    const bool only = sk_X509_num(namesakes.get()) == 1 && X509_check_issued(candidate, certificate) == X509_V_OK;
    if (only || (IsPreferable(candidate, best) && IsSignedBy(certificate, candidate))) best = candidate;
  }
  if (best == nullptr || X509_up_ref(best) != 1) return 0;
  *issuer = best;
  return 1;
}

bool MeetsSecurityLevel(int bits, const X509_VERIFY_PARAM* parameters) {
  constexpr std::array kBitsOfLevel = {0, 80, 112, 128, 192, 256};
  return bits >= kBitsOfLevel.at(static_cast<size_t>(std::clamp(X509_VERIFY_PARAM_get_auth_level(parameters), 0, 5)));
}

// OpenSSL takes a certificate that has its authority's subject and no key identifier for a self-signed one. It goes on
// to check the certificate, but not the authority, so that must be one without restrictions.
int AcceptNamesakeOfAuthority(int ok, X509_STORE_CTX* verification) {
  if (ok == 1 || X509_STORE_CTX_get_error(verification) != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT) return ok;
  X509* leaf = X509_STORE_CTX_get0_cert(verification);
  X509* found = nullptr;
  if (FindTrustedIssuer(&found, verification, leaf) != 1) return 0;
  const X509Ptr issuer(found);
  const X509_VERIFY_PARAM* parameters = X509_STORE_CTX_get0_param(verification);
  const bool check_dates = (X509_VERIFY_PARAM_get_flags(parameters) & X509_V_FLAG_NO_CHECK_TIME) == 0;
  int signature_bits = 0;
  const bool vouches = IsSignedBy(leaf, found) && X509_check_ca(found) != 0 &&
                       (X509_get_extension_flags(found) & (EXFLAG_XKUSAGE | EXFLAG_CRITICAL | EXFLAG_INVALID)) == 0 &&
                       X509_get_ext_by_NID(found, NID_name_constraints, -1) < 0 && !HasTrustSettings(found) &&
                       (!check_dates || CheckDates(found).ok()) &&
                       X509_get_signature_info(leaf, nullptr, nullptr, &signature_bits, nullptr) == 1 &&
                       MeetsSecurityLevel(signature_bits, parameters) &&
                       MeetsSecurityLevel(EVP_PKEY_get_security_bits(X509_get0_pubkey(found)), parameters);
  if (!vouches) return 0;
  X509_STORE_CTX_set_error(verification, X509_V_OK);
  return 1;
}

const X509* SignerOfList(X509_CRL* list, const Certificates& anchors) {
  for (const X509Ptr& anchor : anchors) {
    if (X509_NAME_cmp(X509_get_subject_name(anchor.get()), X509_CRL_get_issuer(list)) == 0 &&
        X509_CRL_verify(list, X509_get0_pubkey(anchor.get())) == 1)
      return anchor.get();
  }
  return nullptr;
}

}  // namespace

Trust::Trust(Certificates anchors, std::vector<CrlPtr> revocation_lists)
    : anchors_(std::move(anchors)), lists_(std::move(revocation_lists)), store_(X509_STORE_new()) {
  // As in Java, every certificate in the store is a trust anchor, whether it is a root or not.
  X509_STORE_set_flags(store_.get(), X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_set_get_issuer(store_.get(), FindTrustedIssuer);
  X509_STORE_set_verify_cb(store_.get(), AcceptNamesakeOfAuthority);
  std::string all;
  for (const X509Ptr& anchor : anchors_) {
    X509_STORE_add_cert(store_.get(), anchor.get());
    all += ToDer(anchor.get(), i2d_X509_AUX);
  }
  for (const CrlPtr& list : lists_) {
    signers_.push_back(SignerOfList(list.get(), anchors_));
    all += ToDer(list.get(), i2d_X509_CRL);
  }
  ERR_clear_error();
  digest_.resize(SHA256_DIGEST_LENGTH);
  SHA256(reinterpret_cast<const unsigned char*>(all.data()), all.size(),
         reinterpret_cast<unsigned char*>(digest_.data()));
}

absl::Time Trust::next_update() const {
  absl::Time earliest = absl::InfiniteFuture();
  for (const CrlPtr& list : lists_) {
    if (const ASN1_TIME* next = X509_CRL_get0_nextUpdate(list.get())) earliest = std::min(earliest, FromAsn1Time(next));
  }
  return earliest;
}

// The operator has supplied the lists, so one counts even if it is out of date or its signer is unknown. Its signature
// only tells two authorities of one name apart, whose serial numbers may be the same.
bool Trust::IsRevoked(X509* certificate) const {
  for (size_t i = 0; i < lists_.size(); ++i) {
    X509_REVOKED* entry = nullptr;
    if (X509_CRL_get0_by_cert(lists_[i].get(), &entry, certificate) != 1) continue;
    if (signers_[i] == nullptr || IsSignedBy(certificate, signers_[i])) return true;
  }
  return false;
}

bool Trust::Verify(X509_STORE_CTX* verification) const {
  if (X509_verify_cert(verification) != 1) return false;
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(verification);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    X509* certificate = sk_X509_value(chain, i);
    if (!IsRevoked(certificate)) continue;
    X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_REVOKED);
    X509_STORE_CTX_set_current_cert(verification, certificate);
    return false;
  }
  return true;
}

}  // namespace synod::tls
