// Turns plain streams into TLS streams. The cryptography of a handshake runs off the loop.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/runtime/net/byte_stream.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/tls/context.h"

namespace synod::net {

// The stream fails once a reload has withdrawn the trust in `peer`'s issuer (A6).
struct SecuredStream {
  std::unique_ptr<ByteStream> stream;
  std::optional<tls::PeerCertificate> peer;  // nullopt: the client sent none
  std::string application_protocol = {};     // selected by ALPN, or empty
};

// For accepted connections whose handshake has not finished (A12).
struct HandshakeLimits {
  absl::Duration timeout = absl::Seconds(10);
  size_t pending_max = 4096;
  size_t pending_per_address_max = 2048;
};

// Loop only, but it may be created and destroyed while the loop is not running. Each instance has its own thread and
// its own limits, so clients cannot delay the handshakes of peers.
class TlsHandshaker {
 public:
  // Runs on the loop, at most once, never inside a call and never after the handshaker's destruction. An error says why
  // the handshake failed, for the caller's log; the stream is then closed. ResourceExhausted: a limit is reached.
  using Done = absl::AnyInvocable<void(absl::StatusOr<SecuredStream>)>;

  static std::unique_ptr<TlsHandshaker> Create(process::Loop* loop, HandshakeLimits limits);
  virtual ~TlsHandshaker() = default;

  // `received`: the bytes that the caller has already read from `plain`. `check` replaces the comparison of the
  // client's certificate with its address that Settings::verify_client_host_name asks for.
  virtual void Accept(std::unique_ptr<ByteStream> plain, std::string received, std::shared_ptr<tls::Context> context,
                      Done done, tls::PeerCheck check = nullptr) = 0;
  // Verifies that the server's certificate is for `host`, unless the context's settings turn that off.
  virtual void Connect(std::unique_ptr<ByteStream> plain, std::string host, std::shared_ptr<tls::Context> context,
                       Done done) = 0;

  virtual size_t pending() const = 0;
};

}  // namespace synod::net
