// Key stores and trust stores, in the formats PEM, DER, PKCS #7, PKCS12 and JKS (A4).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/secret.h"

namespace synod::tls {

// All in DER.
struct StoreContents {
  std::vector<Secret> keys;               // PKCS #8, decrypted
  std::vector<std::string> certificates;  // each may be followed by OpenSSL's trust settings
  // Those that count if this is a trust store. As in Java, a key's certificate does, but the rest of its chain does
  // not.
  std::vector<std::string> trusted;
  std::vector<std::string> revocation_lists;
};

struct StoreAccess {
  Secret password = {};  // empty: the store's integrity is not checked
  Secret key_password = {};
  bool read_keys = false;
};

// Recognizes the format by content. The errors of all four are InvalidArgument, and do not name the file.
absl::StatusOr<StoreContents> ParseStore(std::string_view bytes, const StoreAccess& access);

absl::StatusOr<StoreContents> ParsePem(std::string_view text, const StoreAccess& access);
absl::StatusOr<StoreContents> ParsePkcs12(std::string_view bytes, const StoreAccess& access);
absl::StatusOr<StoreContents> ParseJks(std::string_view bytes, const StoreAccess& access);

// If `der` starts with a PKCS #7 bundle, removes it there, adds its contents and returns true.
bool TakePkcs7(std::string_view* der, StoreContents* contents);

std::string EncodePem(std::string_view label, std::string_view der);

}  // namespace synod::tls
