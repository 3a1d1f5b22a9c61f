#include "coordinator/runtime/http/acceptor.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <memory>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::http {
namespace {

constexpr std::chrono::milliseconds kAcceptRetryDelay{100};

// On the first address of `host` that can be bound; -1 if there is none.
int OpenListeningSocket(const std::string& host, uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.empty() ? nullptr : host.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) return -1;
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> addresses(found, &freeaddrinfo);
  for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
    const int socket = ::socket(address->ai_family, address->ai_socktype | SOCK_CLOEXEC, address->ai_protocol);
    if (socket < 0) continue;
    const int yes = 1, no = 0;
    setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (address->ai_family == AF_INET6) setsockopt(socket, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
    if (bind(socket, address->ai_addr, address->ai_addrlen) == 0 && listen(socket, SOMAXCONN) == 0) return socket;
    close(socket);
  }
  return -1;
}

uint16_t BoundPort(int socket) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.ss_family == AF_INET6 ? reinterpret_cast<const sockaddr_in6*>(&address)->sin6_port
                                             : reinterpret_cast<const sockaddr_in*>(&address)->sin_port);
}

}  // namespace

uint16_t Acceptor::Open(const std::string& address, uint16_t port) {
  SYNOD_CHECK(socket_ < 0);
  socket_ = OpenListeningSocket(address, port);
  if (socket_ < 0) return 0;
  const uint16_t bound = BoundPort(socket_);
  thread_ = std::thread([this, bound] { AcceptUntilClosed(bound); });
  return bound;
}

void Acceptor::Close() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    shutdown(socket_, SHUT_RDWR);  // makes accept fail
  }
  wake_.notify_all();
  pool_->Close();
  thread_.join();
  close(socket_);
}

void Acceptor::AcceptUntilClosed(uint16_t port) {
  for (;;) {
    if (const int connection = accept4(socket_, nullptr, nullptr, SOCK_CLOEXEC); connection >= 0) {
      pool_->Add(connection);
      continue;
    }
    if (errno == EINTR || errno == ECONNABORTED) continue;
    std::unique_lock lock(mutex_);
    if (wake_.wait_for(lock, kAcceptRetryDelay, [this] { return stopping_; })) return;
    SLOG_WARN_LIMITED("cannot accept an HTTP connection on port {}, retrying; check the limit on open files", port);
    // In case the socket no longer listens. Under the lock, because this would undo the shutdown in Close.
    listen(socket_, SOMAXCONN);
  }
}

}  // namespace synod::http
