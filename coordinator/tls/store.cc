#include "coordinator/tls/store.h"

#include "coordinator/base/status_macros.h"
#include "coordinator/base/text_file.h"
#include "coordinator/tls/openssl.h"

namespace synod::tls {

absl::StatusOr<StoreContents> ParseStore(std::string_view bytes, const StoreAccess& access) {
  if (bytes.empty()) return absl::InvalidArgumentError("the file is empty");
  if (bytes.starts_with("\xfe\xed\xfe\xed")) return ParseJks(bytes, access);
  if (bytes.starts_with("\xce\xce\xce\xce"))
    return absl::InvalidArgumentError(
        "JCEKS is not supported; convert the store to PKCS12 with keytool -importkeystore");
  // An ASN.1 sequence of more than 127 bytes; no text starts like this.
  if (bytes.size() > 1 && bytes[0] == 0x30 && (static_cast<unsigned char>(bytes[1]) & 0xf8) == 0x80) {
    const X509Ptr certificate(FromDer(bytes, d2i_X509));
    ERR_clear_error();
    if (certificate == nullptr) return ParsePkcs12(bytes, access);
    const std::string der = ToDer(certificate.get(), i2d_X509);
    return StoreContents{{}, {der}, {der}};
  }
  SYNOD_ASSIGN_OR_RETURN(const std::string_view text, SkipByteOrderMark(bytes));
  if (text.find("-----BEGIN ") == std::string_view::npos)
    return absl::InvalidArgumentError("the content is not PEM, PKCS12 or JKS");
  return ParsePem(text, access);
}

}  // namespace synod::tls
