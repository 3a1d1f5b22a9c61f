#include "coordinator/tls/verification.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/tls/certificate.h"
#include "coordinator/tls/trust.h"

namespace synod::tls {
namespace {

// Attached to an SSL object, which owns it.
struct Verdict {
  PeerCheck check;
  std::string refusal;
};

Verdict& VerdictOf(SSL* connection) {
  static const int index = SSL_get_ex_new_index(
      0, nullptr, nullptr, nullptr,
      [](void*, void* verdict, CRYPTO_EX_DATA*, int, long, void*) { delete static_cast<Verdict*>(verdict); });
  if (SSL_get_ex_data(connection, index) == nullptr) SSL_set_ex_data(connection, index, new Verdict);
  return *static_cast<Verdict*>(SSL_get_ex_data(connection, index));
}

// What follows "the other side refused this side's certificate", if the alert is about one.
const char* CertificateAlertReason(int reason) {
  switch (reason - SSL_AD_REASON_OFFSET) {
    case SSL_AD_CERTIFICATE_EXPIRED:
      return "it has expired or is not yet valid (alert certificate_expired)";
    case SSL_AD_CERTIFICATE_REVOKED:
      return "it has been revoked (alert certificate_revoked)";
    case SSL_AD_UNKNOWN_CA:
      return "it has an untrusted issuer (alert unknown_ca)";
    case SSL_AD_BAD_CERTIFICATE:
      return "it does not match the host name, or is missing or unusable (alert bad_certificate)";
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
      return "it lacks the key usage for its role (alert unsupported_certificate)";
    case SSL_AD_CERTIFICATE_UNKNOWN:
      return "no reason was given; check its dates, issuer and host names (alert certificate_unknown)";
    default:
      return nullptr;
  }
}

}  // namespace

void SetPeerCheck(SSL* connection, PeerCheck check) { VerdictOf(connection).check = std::move(check); }

int VerifyDuringHandshake(X509_STORE_CTX* verification, void* trust) {
  Verdict& verdict =
      VerdictOf(static_cast<SSL*>(X509_STORE_CTX_get_ex_data(verification, SSL_get_ex_data_X509_STORE_CTX_idx())));
  if (!static_cast<const Trust*>(trust)->Verify(verification)) {
    verdict.refusal = DescribeVerifyFailure(verification);
    // OpenSSL would send decrypt_error for some foreign issuers, and bad_certificate for a date in the future.
    const int error = X509_STORE_CTX_get_error(verification);
    if (IsUntrustedIssuer(error)) X509_STORE_CTX_set_error(verification, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY);
    if (error == X509_V_ERR_CERT_NOT_YET_VALID) X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_HAS_EXPIRED);
    return 0;
  }
  if (!verdict.check) return 1;
  const absl::Status status = verdict.check(ToPeerCertificate(X509_STORE_CTX_get0_chain(verification)));
  if (status.ok()) return 1;
  verdict.refusal = std::string(status.message());
  X509_STORE_CTX_set_error(verification, X509_V_ERR_HOSTNAME_MISMATCH);
  return 0;
}

std::string DescribeSslReason(int reason) {
  if (const char* why = CertificateAlertReason(reason))
    return absl::StrCat("the other side refused this side's certificate: ", why);
  switch (reason) {
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return "the other side requires a client certificate; configure a key store";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the client sent no certificate, but one is required; Java sends none if its issuer is untrusted here";
    case SSL_R_SSLV3_ALERT_UNEXPECTED_MESSAGE:
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
      return "the other side uses plaintext, but this side uses TLS";
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
      return "the two sides have no TLS version in common";
    case SSL_R_NO_SHARED_CIPHER:
      return "the two sides have no cipher suite in common";
    case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
      return "the other side has no cipher suite in common, or requires a client certificate (alert handshake_failure)";
    default:
      const char* text = ERR_reason_error_string(ERR_PACK(ERR_LIB_SSL, 0, reason));
      return absl::StrCat("TLS error: ", text != nullptr ? text : "no reason is known");
  }
}

std::optional<PeerCertificate> PeerCertificateOf(ssl_st* connection) {
  const STACK_OF(X509)* chain = SSL_get0_verified_chain(connection);
  if (sk_X509_num(chain) <= 0 || SSL_get_verify_result(connection) != X509_V_OK) return std::nullopt;
  PeerCertificate peer = ToPeerCertificate(chain);
  peer.role = SSL_is_server(connection) == 1 ? Role::kClient : Role::kServer;
  return peer;
}

std::string DescribeHandshakeFailure(ssl_st* connection) {
  int reason = 0;
  while (const unsigned long error = ERR_get_error()) {
    if (reason == 0 && ERR_GET_LIB(error) == ERR_LIB_SSL) reason = ERR_GET_REASON(error);
  }
  if (const std::string& refusal = VerdictOf(connection).refusal; !refusal.empty()) return refusal;
  if (reason == 0 || reason == SSL_R_UNEXPECTED_EOF_WHILE_READING)
    return "the other side closed the connection during the TLS handshake";
  std::string text = DescribeSslReason(reason);
  const X509* own = SSL_get_certificate(connection);
  if (own == nullptr || CertificateAlertReason(reason) == nullptr) return text;
  if (const absl::Status dates = CheckDates(own); !dates.ok()) return absl::StrCat(text, "; ", dates.message());
  return absl::StrCat(text, "; ", Mention(own), " is for ", HostNamesOf(own), " and was issued by '",
                      Printable(DistinguishedName(X509_get_issuer_name(own))), "'");
}

}  // namespace synod::tls
