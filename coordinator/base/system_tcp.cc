#include "coordinator/base/system_tcp.h"

#include <dirent.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <cstddef>
#include <memory>

#include "absl/strings/numbers.h"

namespace synod {

TcpState ReadTcpState(int socket) {
  // The start of the kernel's tcp_info. That of the C library lacks the counters, and the two headers conflict.
  struct {
    uint8_t state = 0;
    std::array<char, 119> others = {};
    uint64_t bytes_acked = 0, bytes_received = 0;
  } info;
  socklen_t size = sizeof info;
  if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
  return {info.state == TCP_ESTABLISHED, info.bytes_acked, info.bytes_received};
}

uint64_t TcpTrafficToPort(uint16_t port) {
  static_assert(offsetof(sockaddr_in, sin_port) == offsetof(sockaddr_in6, sin6_port));
  const std::unique_ptr<DIR, int (*)(DIR*)> descriptors(opendir("/proc/self/fd"), &closedir);
  if (descriptors == nullptr) return 0;
  uint64_t traffic = 0;
  while (const dirent* const entry = readdir(descriptors.get())) {  // NOLINT(concurrency-mt-unsafe): its own stream
    int socket = -1;
    sockaddr_in6 peer{};
    socklen_t size = sizeof peer;
    if (absl::SimpleAtoi(entry->d_name, &socket) &&
        getpeername(socket, reinterpret_cast<sockaddr*>(&peer), &size) == 0 && ntohs(peer.sin6_port) == port)
      traffic += ReadTcpState(socket).traffic();
  }
  return traffic;
}

}  // namespace synod
