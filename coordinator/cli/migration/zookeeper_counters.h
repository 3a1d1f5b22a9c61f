// The counters of a ZooKeeper ensemble that its client API offers no call for.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/cli/migration/zookeeper_peer.h"

namespace synod::cli {

// What the server at host:port answers to the four-letter word `srvr`; empty if it does not.
std::string AskSrvr(const std::string& address, absl::Duration timeout);
// The last zxid in that answer, or 0.
int64_t AskLastZxid(const std::string& address, absl::Duration timeout);

// Raises the sequence counter of each path to at least its number, by creating and deleting a child, up to a million
// times in all. Returns warnings about the counters that stay lower. Unavailable.
absl::StatusOr<std::vector<std::string>> RaiseZooKeeperSequences(ZooKeeperPeer& peer,
                                                                 const std::map<std::string, uint32_t>& wanted);

}  // namespace synod::cli
