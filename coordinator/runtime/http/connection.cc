#include "coordinator/runtime/http/connection.h"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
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
#include <utility>

#include "absl/strings/ascii.h"
#include "coordinator/base/log.h"
#include "coordinator/tls/connection.h"

namespace synod::http {
namespace {

constexpr std::chrono::seconds kRequestTimeout{10};
constexpr std::chrono::seconds kTransferGrace{5};       // beyond the time that the slowest rate needs
constexpr std::chrono::seconds kTrustCheckInterval{1};  // for certificates that expire
constexpr size_t kSlowestBytesPerSecond = 128 << 10;
constexpr int kUnacknowledgedTimeoutMs = 30000;  // ends a stream whose client has left the network
constexpr size_t kMaxRequestBytes = 128 << 10;   // headers and body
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

Connection::Time Now() { return std::chrono::steady_clock::now(); }

std::chrono::seconds TransferTime(size_t bytes) { return std::chrono::seconds(bytes / kSlowestBytesPerSecond); }

// How long a socket that has sent nothing yet was in the listen backlog.
std::chrono::milliseconds TimeInBacklog(int socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size);
  return std::chrono::milliseconds(info.tcpi_last_data_sent);
}

}  // namespace

Connection::Connection(int socket, absl::Duration idle_timeout)
    : socket_(socket),
      idle_timeout_(absl::ToChronoMilliseconds(idle_timeout)),
      request_deadline_(Now() + kRequestTimeout),
      bytes_allowed_(kMaxRequestBytes),
      owed_since_(Now() - TimeInBacklog(socket)) {
  fcntl(socket_, F_SETFL, fcntl(socket_, F_GETFL) | O_NONBLOCK);
  const int yes = 1;
  setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  setsockopt(socket_, IPPROTO_TCP, TCP_USER_TIMEOUT, &kUnacknowledgedTimeoutMs, sizeof kUnacknowledgedTimeoutMs);
}

Connection::~Connection() { close(socket_); }

void Connection::Finish(std::chrono::milliseconds linger) {
  if (ssl_ != nullptr && !write_failed_ && SSL_is_init_finished(ssl_) == 1) SSL_shutdown(ssl_);
  SSL_free(std::exchange(ssl_, nullptr));
  ERR_clear_error();
  shutdown(socket_, SHUT_WR);
  const Time deadline = Now() + linger;
  while (Wait(POLLIN, deadline) && recv(socket_, buffer_.data(), buffer_.size(), 0) > 0) {
  }
}

absl::Status Connection::AcceptTls(tls::Context* context, bool plaintext_allowed) {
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
    const uint64_t written = BIO_number_written(SSL_get_wbio(ssl_));
    const int result = SSL_accept(ssl_);
    if (BIO_number_written(SSL_get_wbio(ssl_)) != written) owed_since_ = Now();
    if (result == 1) {
      context_ = context;
      peer_ = tls::PeerCertificateOf(ssl_);
      checked_generation_ = material_->generation();
      checked_at_ = Now();
      return absl::OkStatus();
    }
    // Not the idle timeout: a client that has just started, such as a JVM, can compute for longer between two messages.
    if (WaitToRetry(result, 0, request_deadline_)) continue;
    ++context->counters().failed_handshakes;
    const int error = SSL_get_error(ssl_, result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
      return absl::DeadlineExceededError("the TLS handshake timed out");
    return absl::UnauthenticatedError(tls::DescribeHandshakeFailure(ssl_));
  }
}

void Connection::AllowBody(size_t size) {
  bytes_allowed_ += size;
  request_deadline_ += TransferTime(size);
  idle_timeout_ = kTransferGrace;
}

bool Connection::IsTrusted() {
  if (!peer_ || !trusted_) return trusted_;
  const std::shared_ptr<const tls::Material> current = context_->material();
  if (current->generation() == checked_generation_ && Now() - checked_at_ < kTrustCheckInterval) return true;
  checked_generation_ = current->generation();
  checked_at_ = Now();
  trusted_ = current->StillTrusts(*peer_);
  if (!trusted_) {
    std::string address;
    int port = 0;
    get_remote_ip_and_port(address, port);
    SLOG_WARN_LIMITED("closing the HTTPS connection with {}: {}", address, tls::TrustWithdrawnError().message());
  }
  return trusted_;
}

bool Connection::IsOpen() {
  pollfd closed{socket_, POLLRDHUP, 0};
  return !stopped_ && !write_failed_ && IsTrusted() && poll(&closed, 1, 0) <= 0;
}

std::optional<Connection::Time> Connection::WaitingSince() const {
  if (!waiting_) return std::nullopt;
  return owed_since_.load();
}

void Connection::Abort() { shutdown(socket_, SHUT_RDWR); }

void Connection::Stop() {
  // Wait sets its flag before it reads this one, so one of the two sees the other.
  stopped_ = true;
  if (waiting_) Abort();
}

bool Connection::FillBuffer() {
  const size_t size = std::min(buffer_.size(), bytes_allowed_);
  while (size > 0) {
    ERR_clear_error();
    const ssize_t result = ssl_ != nullptr ? SSL_read(ssl_, buffer_.data(), static_cast<int>(size))
                                           : recv(socket_, buffer_.data(), size, 0);
    if (result > 0) {
      unread_ = {buffer_.data(), static_cast<size_t>(result)};
      bytes_allowed_ -= unread_.size();
      return IsTrusted();
    }
    if (!WaitToRetry(result, POLLIN, ReadDeadline())) break;
  }
  return false;
}

ssize_t Connection::read(char* data, size_t size) {
  if (!trusted_ || (unread_.empty() && !FillBuffer())) return -1;
  if (header_start_ && size > 0) {
    *data = NextHeaderByte(&*header_start_);
    return 1;
  }
  size = unread_.copy(data, size);
  unread_.remove_prefix(size);
  return static_cast<ssize_t>(size);
}

// Before any handler runs, httplib matches the Range header with std::regex, which takes about 600 bytes of stack for
// each character. No route serves ranges, so it is renamed to "Range-".
char Connection::NextHeaderByte(std::string* line_start) {
  constexpr std::string_view kName = "range";
  const bool renames = unread_.front() == ':' && *line_start == kName;
  const char byte = renames ? '-' : unread_.front();
  if (!renames) unread_.remove_prefix(1);
  if (byte == '\n') {
    line_start->clear();
  } else if (line_start->size() <= kName.size()) {
    *line_start += absl::ascii_tolower(static_cast<unsigned char>(byte));
  }
  return byte;
}

// httplib does not repeat every short write, and writes a body even if its headers have failed.
ssize_t Connection::write(const char* data, size_t size) {
  owed_since_ = Now();
  if (!IsTrusted()) write_failed_ = true;
  const Time deadline = Now() + kTransferGrace + TransferTime(size);
  for (size_t done = 0; done < size && !write_failed_;) {
    const size_t part = std::min<size_t>(size - done, 1 << 20);
    ERR_clear_error();
    const ssize_t result = ssl_ != nullptr ? SSL_write(ssl_, data + done, static_cast<int>(part))
                                           : send(socket_, data + done, part, MSG_NOSIGNAL);
    if (result > 0) {
      done += static_cast<size_t>(result);
    } else {
      write_failed_ = !WaitToRetry(result, POLLOUT, deadline);
    }
  }
  return write_failed_ ? -1 : static_cast<ssize_t>(size);
}

void Connection::get_remote_ip_and_port(std::string& address, int& port) const {
  ReadEndpoint(getpeername, socket_, &address, &port);
}

void Connection::get_local_ip_and_port(std::string& address, int& port) const {
  ReadEndpoint(getsockname, socket_, &address, &port);
}

bool Connection::Wait(int16_t events, Time deadline) {
  waiting_ = true;
  int ready = 0;
  while (!stopped_) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Now());
    if (left.count() <= 0) break;
    pollfd wanted{socket_, events, 0};
    ready = poll(&wanted, 1, static_cast<int>(left.count()));
    if (ready >= 0 || errno != EINTR) break;
  }
  waiting_ = false;
  return ready > 0;
}

bool Connection::WaitToRetry(ssize_t result, int16_t plaintext_events, Time deadline) {
  if (ssl_ == nullptr) return result < 0 && (errno == EAGAIN || errno == EINTR) && Wait(plaintext_events, deadline);
  const int error = SSL_get_error(ssl_, static_cast<int>(result));
  if (error == SSL_ERROR_WANT_READ) return Wait(POLLIN, deadline);
  return error == SSL_ERROR_WANT_WRITE && Wait(POLLOUT, deadline);
}

Connection::Time Connection::ReadDeadline() const { return std::min(request_deadline_, Now() + idle_timeout_); }

}  // namespace synod::http
