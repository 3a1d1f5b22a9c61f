// The TLS protocol of one connection, from bytes to bytes, without any I/O.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "coordinator/tls/context.h"

namespace synod::tls {

// The error of a connection whose other side is no longer trusted (A6).
std::error_code TrustWithdrawnError();
// Whether `error` comes from TLS and not from the socket. Its message is then worth logging.
bool IsTlsError(std::error_code error);

// One thread at a time. The methods consume from `input` and append to `output`. Between records it holds no buffer.
class Connection {
 public:
  static constexpr size_t kRecordBytes = 16 << 10;

  struct Decrypted {
    size_t bytes = 0;
    bool closed = false;    // the other side has ended its output, after these bytes
    std::error_code error;  // after these bytes
  };

  // `material` outlives the handshake. A client announces `host` (SNI) if it is a name. `check` may be null.
  Connection(const Material& material, Role role, const std::string& host, PeerCheck check);
  ~Connection();
  Connection(const Connection&) = delete;

  // Returns whether the handshake is complete; if not, all input is consumed. After an error `output` has the alert.
  absl::StatusOr<bool> Handshake(std::string_view* input, std::string* output);
  std::optional<PeerCertificate> peer() const { return PeerCertificateOf(ssl_); }
  std::string application_protocol() const;

  // Stops when `plain` is full or all input is consumed.
  Decrypted Decrypt(std::string_view* input, absl::Span<char> plain, std::string* output);
  // Whether Decrypt would return bytes without input.
  bool has_plaintext() const;
  // Makes one record of 1 to kRecordBytes bytes.
  std::error_code Encrypt(std::string_view plain, std::string* output);
  void CloseNotify(std::string* output);

 private:
  friend struct ConnectionBio;

  ssl_st* const ssl_;
  // Set during a call.
  std::string_view* input_ = nullptr;
  std::string* output_ = nullptr;
};

}  // namespace synod::tls
