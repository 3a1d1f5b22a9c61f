// Reads an endpoint's files, and finds its key and chain in them.
#include <openssl/x509v3.h>
#include <unistd.h>

#include <cstdlib>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_file.h"
#include "coordinator/base/text_file.h"
#include "coordinator/tls/material.h"
#include "coordinator/tls/store.h"
#include "coordinator/tls/system_trust.h"

namespace synod::tls {
namespace {

absl::StatusOr<std::string> ReadStoreFile(const std::string& path) {
  absl::StatusOr<std::string> bytes = ReadSmallFile(path);
  if (bytes.ok()) return bytes;
  return absl::InvalidArgumentError("cannot read the file: " + std::string(bytes.status().message()));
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

// Moves the issuers of the last certificate in `chain` there from `pool`.
void CompleteChain(Certificates pool, Certificates* chain) {
  while (X509_self_signed(chain->back().get(), 1) != 1) {
    X509* last = chain->back().get();
    X509Ptr* best = nullptr;
    for (X509Ptr& issuer : pool) {
      if (issuer != nullptr && X509_check_issued(issuer.get(), last) == X509_V_OK && IsSignedBy(last, issuer.get()) &&
          IsPreferable(issuer.get(), best ? best->get() : nullptr))
        best = &issuer;
    }
    if (best == nullptr) break;
    chain->push_back(std::move(*best));
  }
}

absl::StatusOr<StoreContents> ReadKeyStore(const Store& store, const std::string& key_path,
                                           const Secret& key_password) {
  SYNOD_ASSIGN_OR_RETURN(StoreContents contents, OpenStore(store, key_password, true));
  if (!key_path.empty()) {
    Store key_file = store;
    key_file.key = "the key file";
    key_file.path = key_path;
    absl::StatusOr<StoreContents> keys = OpenStore(key_file, key_password, true);
    if (!keys.ok()) return AboutStore(key_file, keys.status());
    contents.keys = std::move(keys->keys);
  }
  if (contents.keys.empty()) return absl::InvalidArgumentError("there is no private key");
  if (contents.certificates.empty()) return absl::InvalidArgumentError("there is no certificate");
  return contents;
}

// A store may also hold the key of its certificate authority, one key for each role, a renewal, or an old DSA key.
bool Outranks(X509* candidate, X509* best, Role role) {
  const auto rank = [role](X509* certificate) {
    return std::tuple(X509_check_ca(certificate) == 0, FitsRole(certificate, role),
                      EVP_PKEY_is_a(X509_get0_pubkey(certificate), "DSA") != 1);
  };
  return rank(candidate) != rank(best) ? rank(candidate) > rank(best) : IsPreferable(candidate, best);
}

absl::Status ChooseOwnCertificate(const StoreContents& contents, Role role, OwnCertificate* own) {
  SYNOD_ASSIGN_OR_RETURN(Certificates pool, DecodeCertificates(contents.certificates));
  X509Ptr* leaf = nullptr;
  for (const Secret& der : contents.keys) {
    const KeyPtr key(FromDer(der.Reveal(), d2i_AutoPrivateKey));
    if (key == nullptr) return absl::InvalidArgumentError("the private key is damaged or of an unsupported type");
    for (X509Ptr& certificate : pool) {
      if (X509_check_private_key(certificate.get(), key.get()) != 1) continue;
      if (leaf != nullptr && !Outranks(certificate.get(), leaf->get(), role)) continue;
      leaf = &certificate;
      EVP_PKEY_up_ref(key.get());
      own->key.reset(key.get());
    }
  }
  if (leaf == nullptr)
    return absl::InvalidArgumentError("the private key does not match " + Mention(pool.front().get()));
  own->chain.push_back(std::move(*leaf));
  CompleteChain(std::move(pool), &own->chain);
  // A root is never sent, and the other side may have its renewal.
  X509* last = own->chain.back().get();
  if (own->chain.size() > 1 && X509_self_signed(last, 0) == 1 && !CheckDates(last).ok()) own->chain.pop_back();
  return absl::OkStatus();
}

absl::Status ReadOwnCertificates(const Settings& settings, Credentials* credentials) {
  const auto choose = [](const Store& store, const absl::StatusOr<StoreContents>& contents, Role role,
                         OwnCertificate* own) {
    own->store = {.key = store.key, .path = store.path};
    return AboutStore(store, contents.ok() ? ChooseOwnCertificate(*contents, role, own) : contents.status());
  };
  const Store& client_store = settings.client_key_store;
  if (!settings.key_store.empty()) {
    const auto contents = ReadKeyStore(settings.key_store, settings.key_path, settings.key_password);
    SYNOD_RETURN_IF_ERROR(choose(settings.key_store, contents, Role::kServer, &credentials->server));
    if (client_store.empty()) return choose(settings.key_store, contents, Role::kClient, &credentials->client);
  }
  if (client_store.empty()) return absl::OkStatus();
  return choose(client_store, ReadKeyStore(client_store, settings.client_key_path, settings.client_key_password),
                Role::kClient, &credentials->client);
}

absl::Status AddRevocationLists(const StoreContents& contents, Credentials* credentials) {
  for (const std::string& der : contents.revocation_lists) {
    if (credentials->revocation_lists.emplace_back(FromDer(der, d2i_X509_CRL)) == nullptr)
      return absl::InvalidArgumentError("a revocation list is damaged");
  }
  return absl::OkStatus();
}

absl::Status ReadRevocationLists(const Store& store, Credentials* credentials) {
  SYNOD_ASSIGN_OR_RETURN(const StoreContents contents, OpenStore(store, {}, false));
  if (contents.revocation_lists.empty()) return absl::InvalidArgumentError("there is no revocation list");
  return AddRevocationLists(contents, credentials);
}

absl::Status ReadTrusted(const Store& store, Credentials* credentials) {
  SYNOD_ASSIGN_OR_RETURN(const StoreContents contents, OpenStore(store, {}, false));
  if (contents.trusted.empty()) return absl::InvalidArgumentError("there is no certificate");
  SYNOD_ASSIGN_OR_RETURN(credentials->trusted, DecodeCertificates(contents.trusted));
  return AddRevocationLists(contents, credentials);
}

absl::Status ReadAllStores(const Settings& settings, Credentials* credentials) {
  SYNOD_RETURN_IF_ERROR(ReadOwnCertificates(settings, credentials));
  if (const Store& lists = settings.revocation_lists; !lists.empty())
    SYNOD_RETURN_IF_ERROR(AboutStore(lists, ReadRevocationLists(lists, credentials)));
  Store trust = settings.trust_store;
  if (trust.empty()) {
    trust = {.key = "the system's certificate authorities", .path = SystemTrustFile()};
    // A server that asks for no certificates works without them.
    if (::access(trust.path.c_str(), F_OK) != 0) return absl::OkStatus();
  }
  return AboutStore(trust, ReadTrusted(trust, credentials));
}

}  // namespace

absl::Status AboutStore(const Store& store, const absl::Status& status) {
  if (status.ok()) return status;
  const char* separator = store.key.empty() || store.path.empty() ? "" : " ";
  return absl::InvalidArgumentError(absl::StrCat(store.key, separator, Printable(store.path), ": ", status.message()));
}

absl::StatusOr<Credentials> ReadCredentials(const Settings& settings) {
  Credentials credentials;
  const absl::Status status = ReadAllStores(settings, &credentials);
  ERR_clear_error();
  SYNOD_RETURN_IF_ERROR(status);
  return credentials;
}

}  // namespace synod::tls
