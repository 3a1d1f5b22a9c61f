#include "coordinator/migration/zkobserver/socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/system_clock.h"

namespace synod::zkobserver {
namespace {

constexpr size_t kReceiveBytes = 128 << 10;

absl::Status SocketError(int number) {
  const std::string text = std::generic_category().message(number);
  if (number == ECONNREFUSED) return absl::NotFoundError(text);
  return number == ECONNRESET || number == EPIPE ? absl::AbortedError(text) : absl::UnavailableError(text);
}

absl::Status ClosedByPeer() { return absl::AbortedError("it closed the connection"); }

absl::Status FinishConnect(int fd, const addrinfo& address, absl::Duration timeout, Waker* waker) {
  if (connect(fd, address.ai_addr, address.ai_addrlen) == 0) return absl::OkStatus();
  if (errno != EINPROGRESS) return SocketError(errno);
  const absl::Status waited = waker->Wait(fd, POLLOUT, timeout).status();
  SYNOD_RETURN_IF_ERROR(absl::IsDeadlineExceeded(waited) ? SocketError(ETIMEDOUT) : waited);
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  return error == 0 ? absl::OkStatus() : SocketError(error);
}

}  // namespace

Waker::Waker() : wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)), cancel_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  SYNOD_CHECK(wake_fd_ >= 0 && cancel_fd_ >= 0);
}

Waker::~Waker() {
  close(wake_fd_);
  close(cancel_fd_);
}

void Waker::Wake() { eventfd_write(wake_fd_, 1); }

void Waker::Cancel() {
  cancelled_ = true;
  eventfd_write(cancel_fd_, 1);
}

absl::StatusOr<bool> Waker::Wait(int fd, int16_t events, absl::Duration timeout, bool wakeable) {
  const SystemClock clock;
  const absl::Duration deadline = clock.Monotonic() + timeout;
  while (true) {
    pollfd fds[] = {{fd, events, 0}, {cancel_fd_, POLLIN, 0}, {wakeable ? wake_fd_ : -1, POLLIN, 0}};
    const absl::Duration left = std::clamp(deadline - clock.Monotonic(), absl::ZeroDuration(), absl::Hours(1));
    const int ready =
        poll(fds, 3, static_cast<int>(absl::ToInt64Milliseconds(absl::Ceil(left, absl::Milliseconds(1)))));
    if (ready < 0 && errno != EINTR) return SocketError(errno);
    if (cancelled_) return absl::CancelledError("cancelled");
    if (fds[0].revents != 0) return true;
    eventfd_t count = 0;
    if (fds[2].revents != 0 && eventfd_read(wake_fd_, &count) == 0) return false;
    if (left == absl::ZeroDuration()) return absl::DeadlineExceededError("timed out");
  }
}

absl::StatusOr<std::unique_ptr<Socket>> Socket::Connect(const std::string& host, uint16_t port, absl::Duration timeout,
                                                        Waker* waker) {
  const std::string name = host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(name.c_str(), absl::StrCat(port).c_str(), &hints, &found); error != 0) {
    return absl::UnavailableError(gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses(found, freeaddrinfo);
  absl::Status status;
  for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
    const int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
      status.Update(SocketError(errno));
      continue;
    }
    auto connection = std::make_unique<Socket>(fd, name, timeout, waker);
    const int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    const absl::Status connected = FinishConnect(fd, *address, timeout, waker);
    if (connected.ok()) return connection;
    status.Update(connected);
  }
  return status;
}

Socket::Socket(int fd, std::string host, absl::Duration timeout, Waker* waker)
    : fd_(fd), host_(std::move(host)), timeout_(timeout), waker_(*waker) {}

Socket::~Socket() { close(fd_); }

absl::Status Socket::StartTls(const tls::Context* tls) {
  if (tls == nullptr) return absl::OkStatus();
  material_ = tls->material();
  tls::PeerCheck check;
  if (tls->settings().verify_host_name) {
    check = [this](const tls::PeerCertificate& peer) { return tls::CheckHostName(peer, host_); };
  }
  tls_ = std::make_unique<tls::Connection>(*material_, tls::Role::kClient, host_, std::move(check));
  while (true) {
    std::string output;
    const absl::StatusOr<bool> done = tls_->Handshake(&received_, &output);
    absl::Status sent = Send(output);
    SYNOD_RETURN_IF_ERROR(done.status());
    if (*done || !sent.ok()) return sent;
    SYNOD_RETURN_IF_ERROR(Receive(false).status());
  }
}

absl::Status Socket::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      bytes.remove_prefix(static_cast<size_t>(sent));
    } else if (errno == EAGAIN || errno == EINTR) {
      SYNOD_RETURN_IF_ERROR(waker_.Wait(fd_, POLLOUT, timeout_).status());
    } else {
      return SocketError(errno);
    }
  }
  return absl::OkStatus();
}

absl::Status Socket::Write(std::string_view bytes) {
  if (tls_ == nullptr) return Send(bytes);
  std::string output;
  for (size_t at = 0; at < bytes.size(); at += tls::Connection::kRecordBytes) {
    const std::error_code error = tls_->Encrypt(bytes.substr(at, tls::Connection::kRecordBytes), &output);
    if (error) return absl::UnavailableError(error.message());
  }
  return Send(output);
}

absl::StatusOr<bool> Socket::Receive(bool wakeable) {
  const SystemClock clock;
  received_buffer_.resize(kReceiveBytes);
  while (true) {
    const absl::Duration start = clock.Monotonic();
    absl::StatusOr<bool> ready = waker_.Wait(fd_, POLLIN, timeout_ - silence_, wakeable);
    silence_ += clock.Monotonic() - start;
    if (absl::IsDeadlineExceeded(ready.status())) {
      return absl::DeadlineExceededError(absl::StrCat("it sent nothing for ", absl::FormatDuration(timeout_)));
    }
    if (!ready.ok() || !*ready) return ready;
    const ssize_t size = recv(fd_, received_buffer_.data(), received_buffer_.size(), 0);
    if (size == 0) return ClosedByPeer();
    if (size > 0) {
      silence_ = absl::ZeroDuration();
      received_ = {received_buffer_.data(), static_cast<size_t>(size)};
      return true;
    }
    if (errno != EAGAIN && errno != EINTR) return SocketError(errno);
  }
}

absl::StatusOr<bool> Socket::Fill(bool wakeable) {
  while (plain_.empty()) {
    SYNOD_RETURN_IF_ERROR(tls_end_);
    if (received_.empty() && !(tls_ != nullptr && tls_->has_plaintext())) {
      SYNOD_ASSIGN_OR_RETURN(const bool received, Receive(wakeable));
      if (!received) return false;
    }
    if (tls_ == nullptr) {
      plain_ = std::exchange(received_, {});
      continue;
    }
    plain_buffer_.resize(kReceiveBytes);
    std::string output;
    const tls::Connection::Decrypted result = tls_->Decrypt(&received_, absl::MakeSpan(plain_buffer_), &output);
    plain_ = {plain_buffer_.data(), result.bytes};
    if (result.error) tls_end_ = absl::UnauthenticatedError(absl::StrCat("TLS failed: ", result.error.message()));
    if (result.closed) tls_end_ = ClosedByPeer();
    tls_end_.Update(Send(output));
  }
  return true;
}

absl::StatusOr<bool> Socket::AwaitInput() { return Fill(true); }

absl::Status Socket::Read(char* buffer, size_t size) {
  while (size > 0) {
    if (plain_.empty()) SYNOD_RETURN_IF_ERROR(Fill(false).status());
    const size_t piece = plain_.copy(buffer, size);
    plain_.remove_prefix(piece);
    buffer += piece;
    size -= piece;
  }
  return absl::OkStatus();
}

}  // namespace synod::zkobserver
