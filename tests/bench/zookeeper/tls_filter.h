// The client's side of a TLS connection, on buffers: the session keeps its socket.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <span>
#include <string>

namespace synod::bench {

using TlsContext = std::shared_ptr<SSL_CTX>;

// Both files are PEM; `key_store` holds the key and its certificate. Fails if they cannot be read.
TlsContext LoadTlsContext(const std::string& trust_store, const std::string& key_store);

// One thread. A TLS error ends the run.
class TlsFilter {
 public:
  // The most that Decrypt can return beyond what it was given: the rest of a record.
  static constexpr size_t kRecordBytes = SSL3_RT_MAX_PACKET_SIZE;

  explicit TlsFilter(const TlsContext& context);

  // Continues the handshake, and once that is complete empties `plaintext`. Returns the bytes that wait to be sent,
  // which the caller clears when they are.
  std::string& Encrypt(std::string* plaintext);
  // Replaces the first `received` bytes of `buffer` by plaintext, and returns its length.
  size_t Decrypt(std::span<char> buffer, size_t received);

 private:
  void CheckWaitsForInput(int result) const;

  const std::unique_ptr<SSL, void (*)(SSL*)> ssl_;
  std::string encrypted_;
};

}  // namespace synod::bench
