// Preloaded into a server, it redirects that process's IPv4 connections from some ports to others, as given by
// SYNOD_PEER_ROUTES="PORT:PORT,...". All servers can then share one list of addresses, as online membership requires,
// while each pair still talks through its own proxy.
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <cstring>

namespace {

uint16_t RoutedPort(uint16_t port) {
  for (char* next = std::getenv("SYNOD_PEER_ROUTES"); next != nullptr && *next != '\0';) {
    const auto from = std::strtoul(next, &next, 10);
    if (*next != ':') break;
    const auto to = std::strtoul(next + 1, &next, 10);
    if (from == port) return static_cast<uint16_t>(to);
    if (*next == ',') ++next;
  }
  return port;
}

}  // namespace

extern "C" int connect(int fd, const sockaddr* address, socklen_t length) {
  sockaddr_in routed{};
  if (length == sizeof routed && address->sa_family == AF_INET) {
    std::memcpy(&routed, address, sizeof routed);
    routed.sin_port = htons(RoutedPort(ntohs(routed.sin_port)));
    address = reinterpret_cast<const sockaddr*>(&routed);
  }
  return static_cast<int>(syscall(SYS_connect, fd, address, length));
}
