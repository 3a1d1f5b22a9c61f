// Reads an endpoint's files, and finds its key and chain in them.
#include <fcntl.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/text_file.h"
#include "coordinator/tls/material.h"
#include "coordinator/tls/store.h"

namespace synod::tls {
namespace {

absl::StatusOr<std::string> ReadStoreFile(const std::string& path) {
  constexpr size_t kBytesMax = 16 << 20;
  const auto failure = [](int error) {
    return absl::InvalidArgumentError("cannot read the file: " + std::generic_category().message(error));
  };
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return failure(errno);
  std::string bytes;
  char buffer[16 << 10];
  int error = 0;
  for (ssize_t size = 0; error == 0 && (size = read(descriptor, buffer, sizeof buffer)) != 0;) {
    if (size < 0 && errno != EINTR) error = errno;
    if (size > 0) bytes.append(buffer, size);
    if (bytes.size() > kBytesMax) error = EFBIG;
  }
  close(descriptor);
  if (error != 0) return failure(error);
  return bytes;
}

absl::StatusOr<Secret> ReadPasswordFile(const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes, ReadStoreFile(path));
  SYNOD_ASSIGN_OR_RETURN(std::string_view text, SkipByteOrderMark(bytes));
  while (text.ends_with('\n') || text.ends_with('\r')) text.remove_suffix(1);
  return Secret(std::string(text));
}

absl::StatusOr<StoreContents> OpenStore(const Store& store, const Secret& key_password, bool read_keys) {
  const absl::StatusOr<Secret> password =
      store.password_path.empty() ? store.password : ReadPasswordFile(store.password_path);
  if (!password.ok()) return AboutStore({.key = "the password file", .path = store.password_path}, password.status());
  const StoreAccess access{*password, key_password.empty() ? *password : key_password, read_keys};
  if (store.path.empty()) return ParseStore(store.pem.Reveal(), access);
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes, ReadStoreFile(store.path));
  return ParseStore(bytes, access);
}

// A store may keep a certificate beside its renewal.
bool IsPreferable(const X509* candidate, const X509* best) {
  return best == nullptr ||
         std::pair(CheckDates(candidate).ok(), NotAfter(candidate)) > std::pair(CheckDates(best).ok(), NotAfter(best));
}

// Moves the issuers of the last certificate in `chain` there from `pool`.
void CompleteChain(Certificates pool, Certificates* chain) {
  while (X509_self_signed(chain->back().get(), 1) != 1) {
    X509* last = chain->back().get();
    X509Ptr* best = nullptr;
    for (X509Ptr& issuer : pool) {
      if (issuer != nullptr && X509_check_issued(issuer.get(), last) == X509_V_OK &&
          X509_verify(last, X509_get0_pubkey(issuer.get())) == 1 &&
          IsPreferable(issuer.get(), best ? best->get() : nullptr))
        best = &issuer;
    }
    if (best == nullptr) break;
    chain->push_back(std::move(*best));
  }
}

absl::Status ReadIdentity(const Settings& settings, Credentials* credentials) {
  SYNOD_ASSIGN_OR_RETURN(StoreContents contents, OpenStore(settings.key_store, settings.key_password, true));
  if (!settings.key_path.empty()) {
    Store key_file = settings.key_store;
    key_file.key = "the key file";
    key_file.path = settings.key_path;
    absl::StatusOr<StoreContents> keys = OpenStore(key_file, settings.key_password, true);
    if (!keys.ok()) return AboutStore(key_file, keys.status());
    contents.keys = std::move(keys->keys);
  }
  if (contents.keys.empty()) return absl::InvalidArgumentError("there is no private key");
  if (contents.certificates.empty()) return absl::InvalidArgumentError("there is no certificate");
  SYNOD_ASSIGN_OR_RETURN(Certificates pool, DecodeCertificates(contents.certificates));
  // A store may also hold the key of its certificate authority.
  const auto outranks = [](X509* candidate, X509* best) {
    const bool is_leaf = X509_check_ca(candidate) == 0;
    return is_leaf != (X509_check_ca(best) == 0) ? is_leaf : IsPreferable(candidate, best);
  };
  X509Ptr* leaf = nullptr;
  for (const Secret& der : contents.keys) {
    const KeyPtr key(FromDer(der.Reveal(), d2i_AutoPrivateKey));
    if (key == nullptr) return absl::InvalidArgumentError("the private key is damaged or of an unsupported type");
    for (X509Ptr& certificate : pool) {
      if (X509_check_private_key(certificate.get(), key.get()) != 1) continue;
      if (leaf != nullptr && !outranks(certificate.get(), leaf->get())) continue;
      leaf = &certificate;
      EVP_PKEY_up_ref(key.get());
      credentials->key.reset(key.get());
    }
  }
  if (leaf == nullptr)
    return absl::InvalidArgumentError("the private key does not match " + Mention(pool.front().get()));
  credentials->chain.push_back(std::move(*leaf));
  CompleteChain(std::move(pool), &credentials->chain);
  return absl::OkStatus();
}

absl::StatusOr<Certificates> ReadTrusted(const Store& store) {
  SYNOD_ASSIGN_OR_RETURN(const StoreContents contents, OpenStore(store, {}, false));
  if (contents.trusted.empty()) return absl::InvalidArgumentError("there is no certificate");
  return DecodeCertificates(contents.trusted);
}

}  // namespace

absl::Status AboutStore(const Store& store, const absl::Status& status) {
  if (status.ok()) return status;
  const char* separator = store.key.empty() || store.path.empty() ? "" : " ";
  return absl::InvalidArgumentError(absl::StrCat(store.key, separator, Printable(store.path), ": ", status.message()));
}

absl::StatusOr<Credentials> ReadCredentials(const Settings& settings) {
  Credentials credentials;
  if (!settings.key_store.empty()) {
    const absl::Status status = ReadIdentity(settings, &credentials);
    ERR_clear_error();
    SYNOD_RETURN_IF_ERROR(AboutStore(settings.key_store, status));
  }
  Store trust = settings.trust_store;
  if (trust.empty()) {
    const char* chosen = std::getenv(X509_get_default_cert_file_env());
    trust = {.key = "the system's certificate authorities", .path = chosen ? chosen : X509_get_default_cert_file()};
    // A server that asks for no certificates works without them.
    if (access(trust.path.c_str(), F_OK) != 0) return credentials;
  }
  absl::StatusOr<Certificates> trusted = ReadTrusted(trust);
  if (!trusted.ok()) return AboutStore(trust, trusted.status());
  credentials.trusted = *std::move(trusted);
  return credentials;
}

}  // namespace synod::tls
