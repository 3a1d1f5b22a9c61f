// A non-blocking TCP connection for the threads that help a client connect.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace synod::client {

class TlsRelay;

// Owns a file descriptor. One thread.
class Descriptor {
 public:
  explicit Descriptor(int fd = -1) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(other.Release()) {}
  ~Descriptor();

  int get() const { return fd_; }
  int Release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

// Ends a wait: at the time `until` of MonotonicNow, or when the socket `cancel` is shut down. -1 is no socket.
struct WaitLimit {
  absl::Duration until;
  int cancel = -1;
};

// The host of "host:port", without the brackets of an IPv6 address.
std::string HostOf(std::string_view address);

// Waits for poll(2) events. False: the limit was reached.
bool AwaitSocket(int fd, short events, const WaitLimit& limit);

// Both return false at the limit and if the connection ends. Each transfer extends the limit to at least `idle` later.
// So does the delivery of bytes that were sent before, on the TCP socket of `relay` if there is one.
bool SendAll(int fd, std::string_view bytes, WaitLimit limit, absl::Duration idle = {},
             const TlsRelay* relay = nullptr);
// Replaces `bytes` with what has arrived, which is less than `size` after a failure.
bool ReceiveAll(int fd, size_t size, std::string* bytes, WaitLimit limit, absl::Duration idle = {},
                const TlsRelay* relay = nullptr);

// Connects to each address of the host in turn. The limit does not interrupt the name lookup. Unavailable.
absl::StatusOr<Descriptor> ConnectSocket(const std::string& address, const WaitLimit& limit);

// Whether the port answers HTTP/2's preface, and whether it answers a TLS ClientHello. Each uses a connection of its
// own, and sends no credentials.
bool SpeaksPlaintext(const std::string& address, const WaitLimit& limit);
bool SpeaksTls(const std::string& address, const WaitLimit& limit);

}  // namespace synod::client
