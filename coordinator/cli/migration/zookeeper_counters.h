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

// The last zxid of the server at host:port, by the four-letter word `srvr`. 0 if it does not tell.
int64_t AskLastZxid(const std::string& address, absl::Duration timeout);

// Raises the sequence counter of each path to at least its number, by creating and deleting a child, up to a million
// times in all. Returns warnings about the counters that stay lower. Unavailable.
absl::StatusOr<std::vector<std::string>> RaiseZooKeeperSequences(ZooKeeperPeer& peer,
                                                                 const std::map<std::string, uint32_t>& wanted);

}  // namespace synod::cli
