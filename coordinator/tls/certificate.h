// What a certificate says, for decisions and for messages. Only for this folder.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/tls/context.h"
#include "coordinator/tls/openssl.h"

namespace synod::tls {

using Certificates = std::vector<X509Ptr>;

absl::StatusOr<Certificates> DecodeCertificates(const std::vector<std::string>& ders);
// At least one.
absl::StatusOr<Certificates> DecodePemCertificates(std::string_view pem);

// RFC 2253, as Java's X500Principal.getName() prints it.
std::string DistinguishedName(const X509_NAME* name);
// "the certificate 'CN=a'", safe to print.
std::string Mention(const X509* certificate);
// "a.example, 10.0.0.1" or "no host name", safe to print.
std::string HostNamesOf(const X509* certificate);
// Whether there is a host that both are for.
bool ShareHostName(X509* first, X509* second);

absl::Time NotAfter(const X509* certificate);
// Unauthenticated unless it is valid now.
absl::Status CheckDates(const X509* certificate);

// `chain` starts with the leaf.
PeerCertificate ToPeerCertificate(const STACK_OF(X509) * chain);

// Why X509_verify_cert has failed.
std::string DescribeVerifyFailure(X509_STORE_CTX* verification);
bool IsUntrustedIssuer(int verify_error);

}  // namespace synod::tls
