// The value of a server.N line:
//   host:peerPort[:electionPort[:participant|:observer]][|further addresses][;[clientHost:]clientPort[;secure client]]
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace synod::roster {

struct ServerLine {
  std::string host;  // a name, an IPv4 address, or an IPv6 address in brackets
  uint16_t peer_port = 0;
  uint16_t election_port = 0;  // 0: not given. Only shown: peers use the peer port for elections too
  bool observer = false;
  std::string client_host;
  uint16_t client_port = 0;     // 0: not given
  bool more_addresses = false;  // the line has further addresses, which are not used
  bool secure_client = false;   // the line has a client part for TLS. It is never published: ZooKeeper 3.9 refuses it
  std::string secure_client_host;
  uint16_t secure_client_port = 0;
  bool operator==(const ServerLine&) const = default;
};

// InvalidArgument says which part is wrong.
absl::StatusOr<ServerLine> ParseServerLine(absl::string_view value);

// The line as it appears in /zookeeper/config, which ZooKeeper's clients parse: with both ports and the
// role, with a client part only if the line has one.
std::string MembershipLine(uint32_t server, const ServerLine& line);

// "host:peerPort", which other servers dial.
std::string PeerAddress(const ServerLine& line);

}  // namespace synod::roster
