// Converts between ZooKeeper's state and Synod's.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/interfaces/snapshot_store.h"
#include "coordinator/statemachine/state_machine.h"
#include "coordinator/zkdata/image.h"

namespace synod::migration {

// False for /zookeeper/config, which belongs to each ensemble.
bool IsMigrated(std::string_view path);

struct Snapshot {
  interfaces::SnapshotMeta meta;
  std::map<std::string, std::string> records;
};
// The state that continues a settled `image` at `zxid`. TTLs go on from `now_ms`. FailedPrecondition, with the path:
// Synod cannot hold a znode.
absl::StatusOr<Snapshot> ToSnapshot(zkdata::Image image, int64_t zxid, int64_t now_ms);

// Every znode and session of `machine`, at its zxid. For an imported state, the digest is that of the source.
zkdata::Image ToImage(const statemachine::StateMachine& machine);

}  // namespace synod::migration
