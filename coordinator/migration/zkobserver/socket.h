// A blocking TCP connection, with or without TLS, whose waits another thread can end.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/migration/zkobserver/stream.h"
#include "coordinator/tls/connection.h"

namespace synod::zkobserver {

// Thread-safe.
class Waker {
 public:
  Waker();
  ~Waker();
  Waker(const Waker&) = delete;

  // Ends one Socket::AwaitInput.
  void Wake();
  // Ends every wait, now and later, with Cancelled.
  void Cancel();
  bool cancelled() const { return cancelled_; }
  // Waits for `events` on `fd`, which may be -1. False: woken, if `wakeable`. DeadlineExceeded after `timeout`.
  absl::StatusOr<bool> Wait(int fd, int16_t events, absl::Duration timeout, bool wakeable = false);

 private:
  const int wake_fd_, cancel_fd_;
  std::atomic<bool> cancelled_ = false;
};

// One thread.
class Socket final : public Stream {
 public:
  // `timeout` limits each wait, also later. NotFound: refused. Unavailable: not reachable. `waker` outlives the socket.
  static absl::StatusOr<std::unique_ptr<Socket>> Connect(const std::string& host, uint16_t port, absl::Duration timeout,
                                                         Waker* waker);
  Socket(int fd, std::string host, absl::Duration timeout, Waker* waker);
  ~Socket() override;
  Socket(const Socket&) = delete;

  // Does nothing if `tls` is null. Unauthenticated: either side has refused the other.
  absl::Status StartTls(const tls::Context* tls);
  absl::Status Read(char* buffer, size_t size) override;
  absl::Status Write(std::string_view bytes) override;
  // Whether there are bytes to read. False: woken. Time spent in earlier calls counts towards the timeout.
  absl::StatusOr<bool> AwaitInput();
  void set_timeout(absl::Duration timeout) { timeout_ = timeout; }

 private:
  absl::Status Send(std::string_view bytes);
  // Both return false if they were woken.
  absl::StatusOr<bool> Receive(bool wakeable);
  absl::StatusOr<bool> Fill(bool wakeable);

  const int fd_;
  const std::string host_;
  absl::Duration timeout_;
  absl::Duration silence_;  // waited since the last bytes arrived
  Waker& waker_;
  std::shared_ptr<const tls::Material> material_;
  std::unique_ptr<tls::Connection> tls_;
  absl::Status tls_end_;  // follows the plaintext
  std::string received_buffer_, plain_buffer_;
  std::string_view received_, plain_;  // what is not consumed yet
};

}  // namespace synod::zkobserver
