// One connection to an HTTPS port, as the blocking stream that httplib reads a request from. Internal to this folder.
#pragma once

#include <httplib.h>

#include <chrono>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/tls/context.h"

namespace synod::http {

// The handshake and the request must arrive within 10 s, and the request's size is limited (A12).
class TlsConnection final : public httplib::Stream {
 public:
  // Owns `socket`. The client may be silent for `idle_timeout`.
  TlsConnection(int socket, absl::Duration idle_timeout);
  ~TlsConnection() override;
  TlsConnection(const TlsConnection&) = delete;

  // Performs the handshake, unless `plaintext_allowed` and the client begins without one. Cancelled: the client has
  // sent nothing. Any other error says why the client was refused.
  absl::Status Accept(tls::Context* context, bool plaintext_allowed);
  // Null for a plaintext client.
  ssl_st* ssl() const { return ssl_; }

  // httplib::Stream
  bool is_readable() const override { return true; }
  bool is_writable() const override { return true; }
  ssize_t read(char* data, size_t size) override;
  ssize_t write(const char* data, size_t size) override;
  void get_remote_ip_and_port(std::string& address, int& port) const override;
  void get_local_ip_and_port(std::string& address, int& port) const override;
  socket_t socket() const override { return socket_; }

 private:
  using Deadline = std::chrono::steady_clock::time_point;

  bool Wait(int16_t events, Deadline deadline) const;
  // After an operation that has returned `result` <= 0: whether it is worth trying again.
  bool WaitToRetry(ssize_t result, int16_t plaintext_events, Deadline deadline) const;
  Deadline ReadDeadline() const;

  const int socket_;
  const std::chrono::milliseconds idle_timeout_;
  const Deadline request_deadline_;
  std::shared_ptr<const tls::Material> material_;
  ssl_st* ssl_ = nullptr;
  size_t bytes_read_ = 0;
};

}  // namespace synod::http
