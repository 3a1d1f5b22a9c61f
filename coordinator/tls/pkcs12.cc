#include <openssl/hmac.h>
#include <openssl/pkcs12.h>

#include <array>
#include <climits>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/tls/legacy_ciphers.h"
#include "coordinator/tls/openssl.h"
#include "coordinator/tls/store.h"

namespace synod::tls {
namespace {

using SafeBags = STACK_OF(PKCS12_SAFEBAG);
void FreeSafeBags(SafeBags* bags) { sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free); }
void FreeSafes(STACK_OF(PKCS7) * safes) { sk_PKCS7_pop_free(safes, PKCS7_free); }

// PKCS12 distinguishes an empty password from none, and programs disagree on which of them they write.
template <typename Function>
auto WithPkcs12Password(const Secret& password, Function function) {
  auto result = function(password.Reveal().c_str(), static_cast<int>(password.Reveal().size()));
  return result || !password.empty() ? result : function(nullptr, 0);
}

bool IsTrustedByJava(const PKCS12_SAFEBAG* bag) {
  const Owned<ASN1_OBJECT, ASN1_OBJECT_free> trusted_key_usage(OBJ_txt2obj("2.16.840.1.113894.746875.1.1", 1));
  return PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != nullptr ||
         X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), trusted_key_usage.get(), -1) >= 0;
}

// PKCS12_parse is not used because it knows only one key and one password, and drops the attributes.
absl::Status ReadSafeBags(const SafeBags* bags, const StoreAccess& access, StoreContents* contents, bool* locked_key) {
  for (int i = 0; i < sk_PKCS12_SAFEBAG_num(bags); ++i) {
    const PKCS12_SAFEBAG* bag = sk_PKCS12_SAFEBAG_value(bags, i);
    const int kind = PKCS12_SAFEBAG_get_nid(bag);
    if (kind == NID_certBag) {
      const X509Ptr certificate(PKCS12_SAFEBAG_get1_cert(bag));
      if (certificate == nullptr) return absl::InvalidArgumentError("a certificate in the PKCS12 store is damaged");
      contents->certificates.push_back(ToDer(certificate.get(), i2d_X509));
      if (IsTrustedByJava(bag)) contents->trusted.push_back(contents->certificates.back());
    } else if (kind == NID_keyBag && access.read_keys) {
      contents->keys.emplace_back(ToDer(PKCS12_SAFEBAG_get0_p8inf(bag), i2d_PKCS8_PRIV_KEY_INFO));
    } else if (kind == NID_pkcs8ShroudedKeyBag && access.read_keys) {
      const auto decrypt = [bag](const char* text, int size) { return PKCS12_decrypt_skey(bag, text, size); };
      Owned<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> key(WithPkcs12Password(access.key_password, decrypt));
      // keytool ignores -keypass for this format.
      if (key == nullptr) key.reset(WithPkcs12Password(access.password, decrypt));
      if (key != nullptr) contents->keys.emplace_back(ToDer(key.get(), i2d_PKCS8_PRIV_KEY_INFO));
      *locked_key = *locked_key || key == nullptr;
    }
  }
  return absl::OkStatus();
}

void FreeAsn1Sequence(ASN1_SEQUENCE_ANY* items) { sk_ASN1_TYPE_pop_free(items, ASN1_TYPE_free); }

// The bytes that the MAC covers, for which OpenSSL has no accessor.
std::string Pkcs12Content(std::string_view bytes) {
  const Owned<ASN1_SEQUENCE_ANY, FreeAsn1Sequence> fields(FromDer(bytes, d2i_ASN1_SEQUENCE_ANY));
  const Owned<PKCS7, PKCS7_free> content(
      static_cast<PKCS7*>(ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PKCS7), sk_ASN1_TYPE_value(fields.get(), 1))));
  if (content == nullptr || !PKCS7_type_is_data(content.get()) || content->d.data == nullptr) return "";
  return std::string(BytesOf(content->d.data));
}

// Null: unknown. Without an algorithm PBKDF2 uses SHA-1.
const EVP_MD* DigestOfHmac(const X509_ALGOR* hmac) {
  int digest = NID_sha1;
  if (hmac != nullptr && EVP_PBE_find(EVP_PBE_TYPE_PRF, OBJ_obj2nid(hmac->algorithm), nullptr, &digest, nullptr) != 1)
    return nullptr;
  return EVP_get_digestbynid(digest);
}

// RFC 9579, which OpenSSL reads only from 3.4 on. Its parameters have the form of PBES2's.
absl::StatusOr<bool> VerifyPbmac1(std::string_view bytes, const X509_ALGOR& algorithm, std::string_view mac,
                                  const std::string& password) {
  constexpr long kKeyBytesMin = 20;
  std::array<unsigned char, 128> key{};
  const Owned<PBE2PARAM, PBE2PARAM_free> scheme(
      static_cast<PBE2PARAM*>(ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBE2PARAM), algorithm.parameter)));
  const bool is_pbkdf2 = scheme != nullptr && OBJ_obj2nid(scheme->keyfunc->algorithm) == NID_id_pbkdf2;
  const Owned<PBKDF2PARAM, PBKDF2PARAM_free> kdf(static_cast<PBKDF2PARAM*>(
      ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBKDF2PARAM), is_pbkdf2 ? scheme->keyfunc->parameter : nullptr)));
  const long key_size = kdf != nullptr && kdf->keylength != nullptr ? ASN1_INTEGER_get(kdf->keylength) : 0;
  const long iterations = kdf != nullptr ? ASN1_INTEGER_get(kdf->iter) : 0;
  if (kdf == nullptr || key_size < kKeyBytesMin || key_size > static_cast<long>(key.size()) || iterations < 1 ||
      iterations > INT_MAX || kdf->salt->type != V_ASN1_OCTET_STRING || DigestOfHmac(kdf->prf) == nullptr ||
      DigestOfHmac(scheme->encryption) == nullptr) {
    return absl::InvalidArgumentError(
        "the PKCS12 store's integrity check, PBMAC1, has unsupported parameters; export the store with PBKDF2 and "
        "HMAC");
  }
  const ASN1_STRING* salt = kdf->salt->value.octet_string;
  const std::string content = Pkcs12Content(bytes);
  std::array<unsigned char, EVP_MAX_MD_SIZE> computed{};
  unsigned size = 0;
  const bool done =
      PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), ASN1_STRING_get0_data(salt),
                        ASN1_STRING_length(salt), static_cast<int>(iterations), DigestOfHmac(kdf->prf),
                        static_cast<int>(key_size), key.data()) == 1 &&
      HMAC(DigestOfHmac(scheme->encryption), key.data(), static_cast<int>(key_size),
           reinterpret_cast<const unsigned char*>(content.data()), content.size(), computed.data(), &size) != nullptr;
  return done && mac == std::string_view(reinterpret_cast<const char*>(computed.data()), size);
}

absl::StatusOr<bool> VerifyPkcs12Mac(std::string_view bytes, PKCS12* store, const Secret& password) {
  const ASN1_OCTET_STRING* mac = nullptr;
  const X509_ALGOR* algorithm = nullptr;
  PKCS12_get0_mac(&mac, &algorithm, nullptr, nullptr, store);
  if (OBJ_obj2nid(algorithm->algorithm) == NID_pbmac1)
    return VerifyPbmac1(bytes, *algorithm, BytesOf(mac), password.Reveal());
  if (EVP_get_digestbyobj(algorithm->algorithm) == nullptr) {
    char name[80] = "";
    OBJ_obj2txt(name, sizeof name, algorithm->algorithm, 0);
    return absl::InvalidArgumentError(
        absl::StrCat("the PKCS12 store's MAC algorithm, ", name, ", is not supported; export the store with SHA-256"));
  }
  return PKCS12_verify_mac(store, password.Reveal().c_str(), static_cast<int>(password.Reveal().size())) == 1;
}

absl::StatusOr<StoreContents> ReadPkcs12(std::string_view bytes, const StoreAccess& access) {
  const Owned<PKCS12, PKCS12_free> store(FromDer(bytes, d2i_PKCS12));
  const Owned<STACK_OF(PKCS7), FreeSafes> safes(store ? PKCS12_unpack_authsafes(store.get()) : nullptr);
  if (safes == nullptr) return absl::InvalidArgumentError("the PKCS12 store is incomplete or damaged");
  if (!access.password.empty() && PKCS12_mac_present(store.get())) {
    SYNOD_ASSIGN_OR_RETURN(const bool intact, VerifyPkcs12Mac(bytes, store.get(), access.password));
    if (!intact) return absl::InvalidArgumentError("the password is wrong, or the PKCS12 store is damaged");
  }
  absl::Status locked = absl::InvalidArgumentError(
      access.password.empty()
          ? "the PKCS12 store is encrypted, but no password is set"
          : "the PKCS12 store cannot be decrypted: a password is wrong, or its cipher is unsupported");
  StoreContents contents;
  bool locked_key = false;
  for (int i = 0; i < sk_PKCS7_num(safes.get()); ++i) {
    PKCS7* safe = sk_PKCS7_value(safes.get(), i);
    const auto decrypt = [safe](const char* text, int size) { return PKCS12_unpack_p7encdata(safe, text, size); };
    const Owned<SafeBags, FreeSafeBags> bags(PKCS7_type_is_data(safe) ? PKCS12_unpack_p7data(safe)
                                                                      : WithPkcs12Password(access.password, decrypt));
    if (bags == nullptr) return locked;
    SYNOD_RETURN_IF_ERROR(ReadSafeBags(bags.get(), access, &contents, &locked_key));
  }
  if (locked_key && contents.keys.empty()) return locked;
  // `openssl pkcs12 -export -nokeys` marks no certificate.
  if (contents.trusted.empty()) contents.trusted = contents.certificates;
  return contents;
}

}  // namespace

absl::StatusOr<StoreContents> ParsePkcs12(std::string_view bytes, const StoreAccess& access) {
  const LegacyCiphers legacy;
  absl::StatusOr<StoreContents> contents = ReadPkcs12(bytes, access);
  ERR_clear_error();
  return contents;
}

}  // namespace synod::tls
