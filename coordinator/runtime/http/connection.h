// One connection, with or without TLS, as the blocking stream that httplib reads a request from. Internal to this
// folder.
#pragma once

#include <httplib.h>

#include <array>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/tls/context.h"

namespace synod::http {

// The handshake and the request must arrive within 10 s, and the request's size is limited (A12). Every write has a
// deadline too.
class Connection final : public httplib::Stream {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Owns `socket`. The client may be silent for `idle_timeout`.
  Connection(int socket, absl::Duration idle_timeout);
  ~Connection() override;
  Connection(const Connection&) = delete;

  // Performs the handshake, unless `plaintext_allowed` and the client begins without one. Cancelled: the client has
  // sent nothing. Any other error says why the client was refused.
  absl::Status AcceptTls(tls::Context* context, bool plaintext_allowed);
  // Null for a plaintext client.
  ssl_st* ssl() const { return ssl_; }
  // Extends the limits on the request's size and time for a body of `size` bytes.
  void AllowBody(size_t size);
  // Until this is called, `read` disguises Range headers.
  void EndHeaders() { header_start_.reset(); }
  // False if the client has closed its side or is no longer trusted, or after Stop.
  bool IsOpen();
  // Ends the response, and discards input until the client closes, for at most `linger`. Closing with unread input
  // would reset the connection, and the client might lose the response.
  void Finish(std::chrono::milliseconds linger);

  // The next three may be called on any thread.
  // Since when the client has owed its request or the reading of a response; nullopt if no thread waits for it now.
  std::optional<Time> WaitingSince() const;
  // Makes all reads and writes fail.
  void Abort();
  // Ends all waiting for the client. A response that fits into the socket's buffer is still sent.
  void Stop();

  // httplib::Stream
  bool is_readable() const override { return true; }
  bool is_writable() const override { return true; }
  ssize_t read(char* data, size_t size) override;
  ssize_t write(const char* data, size_t size) override;
  void get_remote_ip_and_port(std::string& address, int& port) const override;
  void get_local_ip_and_port(std::string& address, int& port) const override;
  // httplib needs the descriptor only to refuse those that select() cannot take.
  socket_t socket() const override { return INVALID_SOCKET; }

 private:
  bool FillBuffer();
  char NextHeaderByte(std::string* line_start);
  // Once false, reads and writes fail (A6).
  bool IsTrusted();
  bool Wait(int16_t events, Time deadline);
  // After an operation that has returned `result` <= 0: whether it is worth trying again.
  bool WaitToRetry(ssize_t result, int16_t plaintext_events, Time deadline);
  Time ReadDeadline() const;

  const int socket_;
  std::chrono::milliseconds idle_timeout_;
  Time request_deadline_;
  size_t bytes_allowed_;  // still to be read
  std::shared_ptr<const tls::Material> material_;
  ssl_st* ssl_ = nullptr;
  const tls::Context* context_ = nullptr;
  std::optional<tls::PeerCertificate> peer_;
  uint64_t checked_generation_ = 0;  // of the stores that peer_ was last checked against
  Time checked_at_;
  bool trusted_ = true;
  std::optional<std::string> header_start_ = "";  // the first bytes of the current line, in lowercase
  std::array<char, 16 << 10> buffer_{};           // httplib reads the headers byte by byte
  std::string_view unread_;                       // of buffer_
  bool write_failed_ = false;
  std::atomic<Time> owed_since_;
  std::atomic<bool> waiting_ = false;
  std::atomic<bool> stopped_ = false;
};

}  // namespace synod::http
