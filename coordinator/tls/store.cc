#include "coordinator/tls/store.h"

#include <openssl/pkcs7.h>

#include "coordinator/base/status_macros.h"
#include "coordinator/base/text_file.h"
#include "coordinator/tls/openssl.h"

namespace synod::tls {
namespace {

bool TakeDerObject(std::string_view* der, StoreContents* contents) {
  if (const X509Ptr certificate(TakeDer(der, d2i_X509)); certificate != nullptr) {
    contents->certificates.push_back(ToDer(certificate.get(), i2d_X509));
    return true;
  }
  if (const CrlPtr list(TakeDer(der, d2i_X509_CRL)); list != nullptr) {
    contents->revocation_lists.push_back(ToDer(list.get(), i2d_X509_CRL));
    return true;
  }
  return TakePkcs7(der, contents);
}

absl::StatusOr<StoreContents> ParseDer(std::string_view bytes, const StoreAccess& access) {
  StoreContents contents;
  std::string_view rest = bytes;
  while (TakeDerObject(&rest, &contents)) {
  }
  ERR_clear_error();
  if (rest.size() == bytes.size()) return ParsePkcs12(bytes, access);
  if (rest.find_first_not_of("\r\n") != std::string_view::npos)
    return absl::InvalidArgumentError("the DER file ends with bytes that are no certificate or revocation list");
  contents.trusted = contents.certificates;
  return contents;
}

}  // namespace

bool TakePkcs7(std::string_view* der, StoreContents* contents) {
  std::string_view rest = *der;
  const Owned<PKCS7, PKCS7_free> bundle(TakeDer(&rest, d2i_PKCS7));
  ERR_clear_error();
  if (bundle == nullptr || !PKCS7_type_is_signed(bundle.get()) || bundle->d.sign == nullptr) return false;
  const PKCS7_SIGNED& parts = *bundle->d.sign;
  for (int i = 0; i < sk_X509_num(parts.cert); ++i)
    contents->certificates.push_back(ToDer(sk_X509_value(parts.cert, i), i2d_X509));
  for (int i = 0; i < sk_X509_CRL_num(parts.crl); ++i)
    contents->revocation_lists.push_back(ToDer(sk_X509_CRL_value(parts.crl, i), i2d_X509_CRL));
  *der = rest;
  return true;
}

absl::StatusOr<StoreContents> ParseStore(std::string_view bytes, const StoreAccess& access) {
  if (bytes.empty()) return absl::InvalidArgumentError("the file is empty");
  if (bytes.starts_with("\xfe\xed\xfe\xed")) return ParseJks(bytes, access);
  if (bytes.starts_with("\xce\xce\xce\xce"))
    return absl::InvalidArgumentError(
        "JCEKS is not supported; convert the store to PKCS12 with keytool -importkeystore");
  // An ASN.1 sequence of more than 127 bytes; no text starts like this.
  if (bytes.size() > 1 && bytes[0] == 0x30 && (static_cast<unsigned char>(bytes[1]) & 0xf8) == 0x80)
    return ParseDer(bytes, access);
  SYNOD_ASSIGN_OR_RETURN(const std::string_view text, SkipByteOrderMark(bytes));
  if (text.find("-----BEGIN ") == std::string_view::npos)
    return absl::InvalidArgumentError("the content is not PEM, DER, PKCS #7, PKCS12 or JKS");
  return ParsePem(text, access);
}

}  // namespace synod::tls
