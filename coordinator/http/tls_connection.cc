#include "coordinator/http/tls_connection.h"

#include <fcntl.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <string_view>

namespace synod::http {
namespace {

constexpr std::chrono::seconds kRequestTimeout{10};
constexpr std::chrono::seconds kTlsWriteTimeout{5};
constexpr size_t kMaxRequestBytes = 128 << 10;  // headers and body
constexpr char kTlsHandshakeRecord = 0x16;
constexpr std::string_view kHttpsOnly =
    "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 29\r\n\r\nthis port accepts only HTTPS\n";

// `get_name` is getpeername or getsockname.
void ReadEndpoint(int (*get_name)(int, sockaddr*, socklen_t*), int socket, std::string* address, int* port) {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
  auto* const name = reinterpret_cast<sockaddr*>(&storage);
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> service{};
  if (get_name(socket, name, &size) != 0 || getnameinfo(name, size, host.data(), host.size(), service.data(),
                                                        service.size(), NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return;
  }
  *address = host.data();
  *port = static_cast<int>(std::strtol(service.data(), nullptr, 10));
}

}  // namespace

TlsConnection::TlsConnection(int socket, absl::Duration idle_timeout)
    : socket_(socket),
      idle_timeout_(absl::ToChronoMilliseconds(idle_timeout)),
      request_deadline_(std::chrono::steady_clock::now() + kRequestTimeout) {
  fcntl(socket_, F_SETFL, fcntl(socket_, F_GETFL) | O_NONBLOCK);
}

TlsConnection::~TlsConnection() {
  if (ssl_ != nullptr && SSL_is_init_finished(ssl_) == 1) SSL_shutdown(ssl_);
  SSL_free(ssl_);
  ERR_clear_error();
  // Closing with unread input would reset the connection, and the client might lose the response or the alert.
  shutdown(socket_, SHUT_WR);
  const Deadline deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(100);
  std::array<char, 4096> unread{};
  while (Wait(POLLIN, deadline) && recv(socket_, unread.data(), unread.size(), 0) > 0) {
  }
  close(socket_);
}

absl::Status TlsConnection::Accept(tls::Context* context, bool plaintext_allowed) {
  char first = 0;
  if (!Wait(POLLIN, ReadDeadline()) || recv(socket_, &first, 1, MSG_PEEK) != 1) return absl::CancelledError();
  if (first != kTlsHandshakeRecord) {
    if (!plaintext_allowed) {
      write(kHttpsOnly.data(), kHttpsOnly.size());
      return absl::InvalidArgumentError("the client does not use TLS; use an https:// URL");
    }
    ++context->counters().plaintext_connections;
    return absl::OkStatus();
  }
  material_ = context->material();
  ssl_ = SSL_new(material_->ssl_context(tls::Role::kServer));
  if (ssl_ == nullptr || SSL_set_fd(ssl_, socket_) != 1) return absl::ResourceExhaustedError("out of memory");
  for (;;) {
    ERR_clear_error();
    const int result = SSL_accept(ssl_);
    if (result == 1) return absl::OkStatus();
    // Not the idle timeout: a client that has just started, such as a JVM, can compute for longer between two messages.
    if (WaitToRetry(result, 0, request_deadline_)) continue;
    ++context->counters().failed_handshakes;
    const int error = SSL_get_error(ssl_, result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
      return absl::DeadlineExceededError("the TLS handshake timed out");
    return absl::UnauthenticatedError(tls::DescribeHandshakeFailure(ssl_));
  }
}

ssize_t TlsConnection::read(char* data, size_t size) {
  size = std::min(size, kMaxRequestBytes - bytes_read_);
  while (size > 0) {
    ERR_clear_error();
    const ssize_t result =
        ssl_ != nullptr ? SSL_read(ssl_, data, static_cast<int>(size)) : recv(socket_, data, size, 0);
    if (result > 0) {
      bytes_read_ += static_cast<size_t>(result);
      return result;
    }
    if (!WaitToRetry(result, POLLIN, ReadDeadline())) break;
  }
  return -1;
}

// httplib does not repeat every short write.
ssize_t TlsConnection::write(const char* data, size_t size) {
  const Deadline deadline = std::chrono::steady_clock::now() + kTlsWriteTimeout;
  for (size_t done = 0; done < size;) {
    const size_t part = std::min<size_t>(size - done, 1 << 20);
    ERR_clear_error();
    const ssize_t result = ssl_ != nullptr ? SSL_write(ssl_, data + done, static_cast<int>(part))
                                           : send(socket_, data + done, part, MSG_NOSIGNAL);
    if (result > 0) {
      done += static_cast<size_t>(result);
    } else if (!WaitToRetry(result, POLLOUT, deadline)) {
      return -1;
    }
  }
  return static_cast<ssize_t>(size);
}

void TlsConnection::get_remote_ip_and_port(std::string& address, int& port) const {
  ReadEndpoint(getpeername, socket_, &address, &port);
}

void TlsConnection::get_local_ip_and_port(std::string& address, int& port) const {
  ReadEndpoint(getsockname, socket_, &address, &port);
}

bool TlsConnection::Wait(int16_t events, Deadline deadline) const {
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0) return false;
    pollfd wanted{socket_, events, 0};
    const int ready = poll(&wanted, 1, static_cast<int>(left.count()));
    if (ready >= 0 || errno != EINTR) return ready > 0;
  }
}

bool TlsConnection::WaitToRetry(ssize_t result, int16_t plaintext_events, Deadline deadline) const {
  if (ssl_ == nullptr) return result < 0 && (errno == EAGAIN || errno == EINTR) && Wait(plaintext_events, deadline);
  const int error = SSL_get_error(ssl_, static_cast<int>(result));
  if (error == SSL_ERROR_WANT_READ) return Wait(POLLIN, deadline);
  return error == SSL_ERROR_WANT_WRITE && Wait(POLLOUT, deadline);
}

TlsConnection::Deadline TlsConnection::ReadDeadline() const {
  return std::min(request_deadline_, std::chrono::steady_clock::now() + idle_timeout_);
}

}  // namespace synod::http
