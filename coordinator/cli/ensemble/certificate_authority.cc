#include "coordinator/cli/ensemble/certificate_authority.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

constexpr int kStoreIterations = 10'000;  // as keytool
constexpr int kClockSkewSeconds = 3600;
constexpr size_t kMaxCommonName = 64;
// Java ignores a certificate of a PKCS12 trust store that lacks this attribute.
constexpr char kJavaTrustedKeyUsage[] = "2.16.840.1.113894.746875.1.1";

template <typename T>
using SslPtr = std::unique_ptr<T, void (*)(T*)>;

absl::Status OpenSslFailure(const char* action) {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return absl::InternalError(absl::StrCat("cannot ", action, ": ", reason == nullptr ? "unknown error" : reason));
}

SslPtr<BIO> Reading(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free_all};
}

template <typename Write>
absl::StatusOr<std::string> Encoded(const char* action, Write write) {
  const SslPtr<BIO> out(BIO_new(BIO_s_mem()), &BIO_free_all);
  if (write(out.get()) != 1) return OpenSslFailure(action);
  char* bytes = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &bytes));
  return std::string(bytes, size);
}

absl::StatusOr<SslPtr<X509>> ParseCertificate(const std::string& pem) {
  SslPtr<X509> certificate(PEM_read_bio_X509(Reading(pem).get(), nullptr, nullptr, nullptr), &X509_free);
  if (certificate == nullptr) return absl::FailedPreconditionError("the certificate is not in PEM format");
  return certificate;
}

absl::StatusOr<SslPtr<EVP_PKEY>> ParsePrivateKey(const Secret& pem) {
  const auto no_password = [](char*, int, int, void*) { return -1; };
  SslPtr<EVP_PKEY> key(PEM_read_bio_PrivateKey(Reading(pem.Reveal()).get(), nullptr, no_password, nullptr),
                       &EVP_PKEY_free);
  if (key == nullptr) return absl::FailedPreconditionError("the private key is encrypted or not in PEM format");
  return key;
}

absl::StatusOr<std::string> RandomHex(size_t bytes) {
  std::string random(bytes, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(random.data()), static_cast<int>(bytes)) != 1)
    return OpenSslFailure("get random bytes");
  return ToHex(random);
}

std::string IpAddressText(int family, const void* bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  return inet_ntop(family, bytes, text.data(), text.size());
}

// Empty if `text` is no IP address.
std::string CanonicalIpAddress(const std::string& text) {
  std::array<unsigned char, 16> bytes{};
  for (const int family : {AF_INET, AF_INET6}) {
    if (inet_pton(family, text.c_str(), bytes.data()) == 1) return IpAddressText(family, bytes.data());
  }
  return "";
}

using Extensions = std::vector<std::pair<int, std::string>>;

// Self-signed if `issuer` is null.
absl::StatusOr<std::string> SignCertificate(const std::string& name, int days, Extensions extensions, EVP_PKEY* key,
                                            X509* issuer, EVP_PKEY* issuer_key) {
  const SslPtr<X509> certificate(X509_new(), &X509_free);
  X509* const own = certificate.get();
  const SslPtr<BIGNUM> serial(BN_new(), &BN_free);
  if (issuer == nullptr) issuer = own;
  bool ok = X509_set_version(own, X509_VERSION_3) == 1 &&
            BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
            BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(own)) != nullptr &&
            X509_NAME_add_entry_by_NID(X509_get_subject_name(own), NID_commonName, MBSTRING_UTF8,
                                       reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0) == 1 &&
            X509_set_issuer_name(own, X509_get_subject_name(issuer)) == 1 && X509_set_pubkey(own, key) == 1 &&
            X509_gmtime_adj(X509_getm_notBefore(own), -kClockSkewSeconds) != nullptr &&
            X509_time_adj_ex(X509_getm_notAfter(own), days, 0, nullptr) != nullptr;
  if (ok && ASN1_TIME_compare(X509_get0_notAfter(own), X509_get0_notAfter(issuer)) > 0)
    ok = X509_set1_notAfter(own, X509_get0_notAfter(issuer)) == 1;
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  if (issuer != own) extensions.emplace_back(NID_authority_key_identifier, "keyid,issuer");
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, own, nullptr, nullptr, 0);
  for (const auto& [nid, value] : extensions) {
    const SslPtr<X509_EXTENSION> extension(X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()),
                                           &X509_EXTENSION_free);
    ok = ok && extension != nullptr && X509_add_ext(own, extension.get(), -1) == 1;
  }
  if (!ok || X509_sign(own, issuer_key, EVP_sha256()) <= 0) return OpenSslFailure("create the certificate");
  return Encoded("encode the certificate", [own](BIO* out) { return PEM_write_bio_X509(out, own); });
}

absl::StatusOr<std::string> EncodeStore(PKCS12* created, const Secret& password) {
  const SslPtr<PKCS12> store(created, &PKCS12_free);
  if (store == nullptr ||
      PKCS12_set_mac(store.get(), password.Reveal().c_str(), -1, nullptr, 0, kStoreIterations, EVP_sha256()) != 1)
    return OpenSslFailure("create the PKCS12 store");
  return Encoded("encode the PKCS12 store", [&store](BIO* out) { return i2d_PKCS12_bio(out, store.get()); });
}

}  // namespace

absl::StatusOr<Secret> NewPrivateKey() {
  const SslPtr<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), &EVP_PKEY_free);
  if (key == nullptr) return OpenSslFailure("create a private key");
  SYNOD_ASSIGN_OR_RETURN(std::string pem, Encoded("encode the private key", [&key](BIO* out) {
                           return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
                         }));
  return Secret(std::move(pem));
}

absl::StatusOr<Secret> NewStorePassword() {
  SYNOD_ASSIGN_OR_RETURN(std::string password, RandomHex(16));
  return Secret(std::move(password));
}

absl::StatusOr<KeyAndCertificate> NewAuthority(int days) {
  KeyAndCertificate authority;
  SYNOD_ASSIGN_OR_RETURN(authority.key, NewPrivateKey());
  SYNOD_ASSIGN_OR_RETURN(const auto key, ParsePrivateKey(authority.key));
  // Its own name, so that messages and trust stores can tell two authorities apart.
  SYNOD_ASSIGN_OR_RETURN(const std::string suffix, RandomHex(4));
  const Extensions extensions = {{NID_basic_constraints, "critical,CA:TRUE"},
                                 {NID_key_usage, "critical,keyCertSign,cRLSign"}};
  SYNOD_ASSIGN_OR_RETURN(authority.certificate,
                         SignCertificate("Synod CA " + suffix, days, extensions, key.get(), nullptr, key.get()));
  return authority;
}

absl::StatusOr<std::string> IssueCertificate(const KeyAndCertificate& authority, const Secret& key,
                                             const CertificateRequest& request) {
  SYNOD_ASSIGN_OR_RETURN(const auto issuer, ParseCertificate(authority.certificate));
  SYNOD_ASSIGN_OR_RETURN(const auto issuer_key, ParsePrivateKey(authority.key));
  SYNOD_ASSIGN_OR_RETURN(const auto own_key, ParsePrivateKey(key));
  if (X509_check_ca(issuer.get()) == 0) return absl::FailedPreconditionError("ca.pem is not a CA certificate");
  if (X509_check_private_key(issuer.get(), issuer_key.get()) != 1)
    return absl::FailedPreconditionError("ca.key is not the key of ca.pem");
  if (X509_cmp_current_time(X509_get0_notAfter(issuer.get())) <= 0)
    return absl::FailedPreconditionError("ca.pem has expired; create a new CA in another directory");
  // Servers are also clients of each other.
  Extensions extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                           {NID_key_usage, "critical,digitalSignature"},
                           {NID_ext_key_usage, request.hosts.empty() ? "clientAuth" : "serverAuth,clientAuth"}};
  if (!request.hosts.empty()) {
    extensions.emplace_back(NID_subject_alt_name,
                            absl::StrJoin(request.hosts, ",", [](std::string* out, const std::string& host) {
                              absl::StrAppend(out, CanonicalIpAddress(host).empty() ? "DNS:" : "IP:", host);
                            }));
  }
  return SignCertificate(request.name.substr(0, kMaxCommonName), request.days, std::move(extensions), own_key.get(),
                         issuer.get(), issuer_key.get());
}

absl::StatusOr<CertificateSummary> SummarizeCertificate(const std::string& certificate) {
  SYNOD_ASSIGN_OR_RETURN(const auto parsed, ParseCertificate(certificate));
  tm end{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(parsed.get()), &end) != 1) return OpenSslFailure("read the expiry date");
  CertificateSummary summary{{}, absl::FromTM(end, absl::UTCTimeZone())};
  const SslPtr<GENERAL_NAMES> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(parsed.get(), NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const auto* value =
        static_cast<ASN1_STRING*>(GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
    if (type != GEN_DNS && type != GEN_IPADD) continue;
    const std::string bytes(reinterpret_cast<const char*>(value->data), static_cast<size_t>(value->length));
    if (type == GEN_DNS) {
      summary.hosts.push_back(bytes);
    } else if (bytes.size() == 4 || bytes.size() == 16) {
      summary.hosts.push_back(IpAddressText(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data()));
    }
  }
  return summary;
}

absl::StatusOr<std::string> Pkcs12KeyStore(const std::string& alias, const KeyAndCertificate& own,
                                           const std::string& authority, const Secret& password) {
  SYNOD_ASSIGN_OR_RETURN(const auto key, ParsePrivateKey(own.key));
  SYNOD_ASSIGN_OR_RETURN(const auto certificate, ParseCertificate(own.certificate));
  SYNOD_ASSIGN_OR_RETURN(const auto issuer, ParseCertificate(authority));
  const SslPtr<STACK_OF(X509)> chain(sk_X509_new_null(), [](STACK_OF(X509) * stack) { sk_X509_free(stack); });
  sk_X509_push(chain.get(), issuer.get());
  return EncodeStore(PKCS12_create(password.Reveal().c_str(), alias.c_str(), key.get(), certificate.get(), chain.get(),
                                   NID_aes_256_cbc, NID_aes_256_cbc, kStoreIterations, -1, 0),
                     password);
}

absl::StatusOr<std::string> Pkcs12TrustStore(const std::string& authority, const Secret& password) {
  SYNOD_ASSIGN_OR_RETURN(const auto certificate, ParseCertificate(authority));
  STACK_OF(PKCS12_SAFEBAG)* bags = nullptr;
  STACK_OF(PKCS7)* safes = nullptr;
  PKCS12_SAFEBAG* bag = PKCS12_add_cert(&bags, certificate.get());
  const auto* any_usage = reinterpret_cast<const unsigned char*>(OBJ_nid2obj(NID_anyExtendedKeyUsage));
  const bool ok = bag != nullptr && PKCS12_add_friendlyname(bag, "ca", -1) == 1 &&
                  PKCS12_add1_attr_by_txt(bag, kJavaTrustedKeyUsage, V_ASN1_OBJECT, any_usage, -1) == 1 &&
                  PKCS12_add_safe(&safes, bags, NID_aes_256_cbc, kStoreIterations, password.Reveal().c_str()) == 1;
  PKCS12* store = ok ? PKCS12_add_safes(safes, 0) : nullptr;
  sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
  sk_PKCS7_pop_free(safes, PKCS7_free);
  return EncodeStore(store, password);
}

std::string CanonicalHost(const std::string& text) {
  if (std::string address = CanonicalIpAddress(text); !address.empty()) return address;
  const auto allowed = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_';
  };
  for (const absl::string_view label : absl::StrSplit(absl::StripPrefix(text, "*."), '.')) {
    if (label.empty() || label.size() > 63 || !std::all_of(label.begin(), label.end(), allowed)) return "";
  }
  return text.size() <= 253 ? absl::AsciiStrToLower(text) : "";
}

}  // namespace synod::cli
