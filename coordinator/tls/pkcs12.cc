#include <openssl/pkcs12.h>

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

absl::StatusOr<StoreContents> ReadPkcs12(std::string_view bytes, const StoreAccess& access) {
  const Owned<PKCS12, PKCS12_free> store(FromDer(bytes, d2i_PKCS12));
  const Owned<STACK_OF(PKCS7), FreeSafes> safes(store ? PKCS12_unpack_authsafes(store.get()) : nullptr);
  if (safes == nullptr) return absl::InvalidArgumentError("the PKCS12 store is incomplete or damaged");
  const auto verify = [&store](const char* text, int size) { return PKCS12_verify_mac(store.get(), text, size); };
  if (!access.password.empty() && PKCS12_mac_present(store.get()) && !WithPkcs12Password(access.password, verify))
    return absl::InvalidArgumentError("the password is wrong, or the PKCS12 store is damaged");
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
