// What the kernel knows of a TCP connection. It lets a timeout measure silence, whatever buffers, threads or libraries
// lie between the socket and the code that waits.
#pragma once

#include <cstdint>

namespace synod {

// Less traffic than this during a timeout counts as silence, so that pings and a trickle do not keep a wait alive.
inline constexpr uint64_t kTcpProgressBytesMin = 4 << 10;

// All zero for a descriptor that is no TCP socket.
struct TcpState {
  bool established = false;  // neither side has closed it
  uint64_t delivered = 0;    // bytes that the peer has acknowledged
  uint64_t received = 0;

  uint64_t traffic() const { return delivered + received; }
};
TcpState ReadTcpState(int socket);

// The traffic of all connections of this process to that port, for a library that does not reveal its sockets.
uint64_t TcpTrafficToPort(uint16_t port);

}  // namespace synod
