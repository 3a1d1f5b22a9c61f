// K8: derives the sequence counters of an ensemble that is read through the client API, which does not show them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/cli/migration/zookeeper_peer.h"

namespace synod::cli {

// ClickHouse Keeper describes itself in /keeper, which no transaction has created. Any other /keeper is a user's.
bool IsKeepersOwn(const PeerNode& node);

// ZooKeeper's cversion counts the creations and deletions of children, so the counter follows from it. Keeper's does
// too, but its converter from ZooKeeper starts it at the counter itself, and no Stat tells which znodes were converted.
// There the cversion is only an upper bound.
class SourceCounters {
 public:
  // The arguments and errors are those of ZooKeeperPeer::Connect. It looks at the root, whatever the chroot.
  static absl::StatusOr<SourceCounters> Detect(const std::string& hosts, const std::vector<std::string>& auth,
                                               absl::Duration timeout);

  bool exact() const { return exact_; }
  // At least the number that the source would give the next sequential child.
  uint32_t NextOf(const client::Stat& stat) const;

 private:
  explicit SourceCounters(bool exact) : exact_(exact) {}

  bool exact_;
};

}  // namespace synod::cli
