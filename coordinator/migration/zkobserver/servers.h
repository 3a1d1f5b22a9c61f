// The servers of a ZooKeeper ensemble.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace synod::zkobserver {

struct SourceServer {
  int64_t id = -1;  // -1: not known yet
  std::string host;
  uint16_t quorum_port = 0;
  uint16_t election_port = 0;  // 0: not known
  std::string client_address;  // empty: not known
  bool voter = true;
  bool operator==(const SourceServer&) const = default;
};

// The server.N lines of a configuration as ZooKeeper prints it; other lines are skipped. A server's own line often has
// a wildcard address, which is replaced by `own_host` unless that is empty.
absl::StatusOr<std::vector<SourceServer>> ParseConfiguration(std::string_view text, std::string_view own_host = "");

// "server 2 (zk2:2888)", or "zk2:2888" if the id is not known. Safe to print.
std::string ServerName(const SourceServer& server);

inline int64_t EpochOf(int64_t zxid) { return zxid >> 32; }
// A new leader reports this zxid until its first transaction.
inline int64_t EpochStart(int64_t epoch) { return epoch << 32; }

}  // namespace synod::zkobserver
