#include <openssl/pem.h>

#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/tls/legacy_ciphers.h"
#include "coordinator/tls/openssl.h"
#include "coordinator/tls/store.h"

namespace synod::tls {
namespace {

struct PemBlock {
  std::string label;
  std::string headers;  // of a key that is encrypted in OpenSSL's traditional way
  std::string der;
};

std::string WritePemBlock(const PemBlock& block) {
  constexpr size_t kLineLength = 64;
  const std::string base64 = absl::Base64Escape(block.der);
  std::string text =
      absl::StrCat("-----BEGIN ", block.label, "-----\n", block.headers, block.headers.empty() ? "" : "\n");
  for (size_t at = 0; at < base64.size(); at += kLineLength)
    absl::StrAppend(&text, base64.substr(at, kLineLength), "\n");
  return absl::StrCat(text, "-----END ", block.label, "-----\n");
}

// Takes a block from the start of `text`, which follows "-----BEGIN ". Line breaks are optional: a value in a
// properties file has lost them.
std::optional<PemBlock> TakePemBlock(std::string_view* text) {
  const size_t label_end = text->find("-----");
  if (label_end == std::string_view::npos) return std::nullopt;
  PemBlock block;
  block.label = text->substr(0, label_end);
  text->remove_prefix(label_end + 5);
  const std::string footer = absl::StrCat("-----END ", block.label, "-----");
  const size_t end = text->find("-----");
  if (end == std::string_view::npos || !text->substr(end).starts_with(footer)) return std::nullopt;
  std::string base64;
  for (const absl::string_view line : absl::StrSplit(Sv(text->substr(0, end)), absl::ByAnyChar("\r\n"))) {
    if (absl::StrContains(line, ":")) {
      absl::StrAppend(&block.headers, absl::StripAsciiWhitespace(line), "\n");
    } else {
      absl::StrAppend(&base64, line);
    }
  }
  std::erase_if(base64, [](char c) { return absl::ascii_isspace(c); });
  text->remove_prefix(end + footer.size());
  if (!absl::Base64Unescape(base64, &block.der)) return std::nullopt;
  return block;
}

// Without a callback OpenSSL would prompt on the terminal.
int SupplyPemPassword(char* buffer, int size, int, void* password) {
  return static_cast<int>(static_cast<const std::string*>(password)->copy(buffer, size));
}

absl::StatusOr<Secret> DecodePemKey(const PemBlock& block, const Secret& password) {
  const LegacyCiphers legacy;
  const std::string text = WritePemBlock(block);
  const BioPtr input(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  const KeyPtr key(
      PEM_read_bio_PrivateKey(input.get(), nullptr, SupplyPemPassword, const_cast<std::string*>(&password.Reveal())));
  const Owned<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> info(key ? EVP_PKEY2PKCS8(key.get()) : nullptr);
  ERR_clear_error();
  if (info != nullptr) return Secret(ToDer(info.get(), i2d_PKCS8_PRIV_KEY_INFO));
  if (!block.label.starts_with("ENCRYPTED") && block.headers.empty())
    return absl::InvalidArgumentError("the private key is damaged or of an unsupported type");
  return absl::InvalidArgumentError(password.empty() ? "the private key is encrypted, but no password is set"
                                                     : "the password of the private key is wrong");
}

}  // namespace

std::string EncodePem(std::string_view label, std::string_view der) {
  return WritePemBlock({std::string(label), "", std::string(der)});
}

absl::StatusOr<StoreContents> ParsePem(std::string_view text, const StoreAccess& access) {
  constexpr std::string_view kBegin = "-----BEGIN ";
  const auto damaged = [](int number) {
    return absl::InvalidArgumentError(absl::StrCat("PEM block ", number, " is incomplete or damaged"));
  };
  StoreContents contents;
  int number = 1;
  for (size_t begin = 0; (begin = text.find(kBegin)) != std::string_view::npos; ++number) {
    text.remove_prefix(begin + kBegin.size());
    const std::optional<PemBlock> block = TakePemBlock(&text);
    if (!block) return damaged(number);
    const std::string& label = block->label;
    std::string_view der = block->der;
    if (label == "CERTIFICATE" || label == "X509 CERTIFICATE" || label == "TRUSTED CERTIFICATE") {
      // Windows gives a PKCS #7 bundle this label too.
      if (!TakePkcs7(&der, &contents)) contents.certificates.push_back(block->der);
    } else if (label == "PKCS7" || label == "PKCS #7 SIGNED DATA" || label == "CMS") {
      if (!TakePkcs7(&der, &contents)) return damaged(number);
    } else if (label == "X509 CRL") {
      contents.revocation_lists.push_back(block->der);
    } else if (access.read_keys && label.ends_with("PRIVATE KEY")) {
      SYNOD_ASSIGN_OR_RETURN(Secret key, DecodePemKey(*block, access.key_password));
      contents.keys.push_back(std::move(key));
    }
  }
  // The file may have been cut in the first line of a block.
  const std::string_view last_line = text.substr(text.find_last_of("\r\n") + 1);
  if (!last_line.empty() && kBegin.starts_with(last_line)) return damaged(number);
  contents.trusted = contents.certificates;
  return contents;
}

}  // namespace synod::tls
