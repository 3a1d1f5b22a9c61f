// A TCP server on 127.0.0.1 for fakes that speak with blocking calls.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "coordinator/base/check.h"

namespace synod::testing {

// Calls `serve` for each connection, on a thread of its own, and ends the connection when it returns. The destructor
// ends all connections, and waits for these calls.
class LoopbackServer {
 public:
  explicit LoopbackServer(std::function<void(int socket)> serve) : serve_(std::move(serve)) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    SYNOD_CHECK_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&address), size), 0);
    SYNOD_CHECK_EQ(listen(listener_, SOMAXCONN), 0);
    SYNOD_CHECK_EQ(getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    port_ = ntohs(address.sin_port);
    acceptor_ = std::thread([this] { Accept(); });
  }
  ~LoopbackServer() {
    shutdown(listener_, SHUT_RDWR);
    acceptor_.join();
    close(listener_);
    for (auto& [connection, thread] : connections_) {
      shutdown(connection, SHUT_RDWR);
      thread.join();
      close(connection);
    }
  }

  uint16_t port() const { return port_; }

  // Fewer bytes than `size` if the connection ends first.
  static std::string Receive(int socket, size_t size) {
    std::string bytes(size, '\0');
    const ssize_t received = recv(socket, bytes.data(), size, MSG_WAITALL);
    bytes.resize(received < 0 ? 0 : static_cast<size_t>(received));
    return bytes;
  }
  static bool Send(int socket, std::string_view bytes) {
    return send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(bytes.size());
  }
  // Discards what arrives until the connection ends.
  static void Drain(int socket) {
    while (!Receive(socket, 1).empty()) {
    }
  }

 private:
  void Accept() {
    for (;;) {
      const int connection = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
      if (connection < 0) return;
      connections_.emplace_back(connection, [this, connection] {
        serve_(connection);
        shutdown(connection, SHUT_RDWR);
      });
    }
  }

  const std::function<void(int)> serve_;
  const int listener_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  uint16_t port_ = 0;
  std::vector<std::pair<int, std::thread>> connections_;  // the acceptor's while it runs
  std::thread acceptor_;
};

}  // namespace synod::testing
