// Creates keys, certificates and PKCS12 stores. Keys and certificates go in and out as PEM text; no file is touched.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/secret.h"

namespace synod::cli {

struct KeyAndCertificate {
  Secret key;
  std::string certificate;
};

struct CertificateRequest {
  std::string name;
  std::vector<std::string> hosts;  // names and IP addresses; empty: a certificate for a client only
  int days = 0;
};

struct CertificateSummary {
  std::vector<std::string> hosts;
  absl::Time not_after;
};

// An ECDSA P-256 key.
absl::StatusOr<Secret> NewPrivateKey();
absl::StatusOr<Secret> NewStorePassword();
absl::StatusOr<KeyAndCertificate> NewAuthority(int days);
// It expires no later than the authority. FailedPrecondition: the authority has expired, is none, or has another key.
absl::StatusOr<std::string> IssueCertificate(const KeyAndCertificate& authority, const Secret& key,
                                             const CertificateRequest& request);
absl::StatusOr<CertificateSummary> SummarizeCertificate(const std::string& certificate);

// Stores that Java 11 and later, and OpenSSL 3, can read.
absl::StatusOr<std::string> Pkcs12KeyStore(const std::string& alias, const KeyAndCertificate& own,
                                           const std::string& authority, const Secret& password);
absl::StatusOr<std::string> Pkcs12TrustStore(const std::string& authority, const Secret& password);

// A host name in lowercase or an IP address in its usual form; empty if `text` is neither.
std::string CanonicalHost(const std::string& text);

}  // namespace synod::cli
