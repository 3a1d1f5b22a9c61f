// Owning pointers and small conversions for OpenSSL's types. Only for this folder.
#pragma once

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <string_view>

namespace synod::tls {

template <auto Free>
struct FreeWith {
  template <typename T>
  void operator()(T* object) const {
    Free(object);
  }
};
template <typename T, auto Free>
using Owned = std::unique_ptr<T, FreeWith<Free>>;

using BioPtr = Owned<BIO, BIO_free>;
using KeyPtr = Owned<EVP_PKEY, EVP_PKEY_free>;
using X509Ptr = Owned<X509, X509_free>;
using CrlPtr = Owned<X509_CRL, X509_CRL_free>;

template <typename T, typename Encode>
std::string ToDer(const T* object, Encode encode) {
  unsigned char* bytes = nullptr;
  const int size = encode(object, &bytes);
  if (size <= 0) return "";
  std::string der(reinterpret_cast<const char*>(bytes), size);
  OPENSSL_clear_free(bytes, size);
  return der;
}

// Removes an object from the start of `der`. Null if there is no such object.
template <typename T>
T* TakeDer(std::string_view* der, T* (*decode)(T**, const unsigned char**, long)) {
  const auto* const start = reinterpret_cast<const unsigned char*>(der->data());
  const unsigned char* bytes = start;
  T* object = decode(nullptr, &bytes, static_cast<long>(der->size()));
  if (object != nullptr) der->remove_prefix(static_cast<size_t>(bytes - start));
  return object;
}

template <typename T>
T* FromDer(std::string_view der, T* (*decode)(T**, const unsigned char**, long)) {
  return TakeDer(&der, decode);
}

inline std::string_view BytesOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)), static_cast<size_t>(ASN1_STRING_length(text))};
}

// The reason for the first error in this thread's queue, which is then emptied.
inline std::string TakeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

}  // namespace synod::tls
