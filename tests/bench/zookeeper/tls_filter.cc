#include "tests/bench/zookeeper/tls_filter.h"

#include <openssl/err.h>

#include <array>

#include "tests/bench/measure.h"

namespace synod::bench {
namespace {

[[noreturn]] void FailWithOpenSsl(const std::string& subject) {
  std::array<char, 256> reason{};
  ERR_error_string_n(ERR_get_error(), reason.data(), reason.size());
  Fail(subject + ": " + reason.data());
}

}  // namespace

TlsContext LoadTlsContext(const std::string& trust_store, const std::string& key_store) {
  TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  if (SSL_CTX_load_verify_file(context.get(), trust_store.c_str()) != 1) FailWithOpenSsl(trust_store);
  if (SSL_CTX_use_certificate_chain_file(context.get(), key_store.c_str()) != 1 ||
      SSL_CTX_use_PrivateKey_file(context.get(), key_store.c_str(), SSL_FILETYPE_PEM) != 1) {
    FailWithOpenSsl(key_store);
  }
  return context;
}

TlsFilter::TlsFilter(const TlsContext& context) : ssl_(SSL_new(context.get()), SSL_free) {
  SSL_set_bio(ssl_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_connect_state(ssl_.get());
}

void TlsFilter::CheckWaitsForInput(int result) const {
  const int error = SSL_get_error(ssl_.get(), result);
  // After close_notify the session sees the socket close.
  if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_ZERO_RETURN) FailWithOpenSsl("TLS");
}

std::string& TlsFilter::Encrypt(std::string* plaintext) {
  if (!plaintext->empty()) {
    const int result = SSL_write(ssl_.get(), plaintext->data(), static_cast<int>(plaintext->size()));
    result > 0 ? plaintext->clear() : CheckWaitsForInput(result);
  }
  BIO* const output = SSL_get_wbio(ssl_.get());
  const size_t before = encrypted_.size(), pending = BIO_ctrl_pending(output);
  encrypted_.resize(before + pending);
  if (pending > 0) BIO_read(output, encrypted_.data() + before, static_cast<int>(pending));
  return encrypted_;
}

size_t TlsFilter::Decrypt(std::span<char> buffer, size_t received) {
  BIO_write(SSL_get_rbio(ssl_.get()), buffer.data(), static_cast<int>(received));
  for (size_t size = 0;;) {
    const int result = SSL_read(ssl_.get(), buffer.data() + size, static_cast<int>(buffer.size() - size));
    if (result <= 0) {
      CheckWaitsForInput(result);
      return size;
    }
    size += static_cast<size_t>(result);
  }
}

}  // namespace synod::bench
