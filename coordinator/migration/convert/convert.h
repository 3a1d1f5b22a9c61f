// Converts between ZooKeeper's state and Synod's.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkdata/image.h"
#include "coordinator/raft/interfaces/snapshot_store.h"
#include "coordinator/state/statemachine/state_machine.h"
#include "coordinator/state/tree/exact_znode.h"

namespace synod::migration {

// False for /zookeeper/config, which belongs to each ensemble, and for what is below it.
bool IsMigrated(std::string_view path);

// REQUIRES a settled image.
tree::ExactFields ExactFieldsOf(const zkdata::Image& image, const zkdata::Node& node);

struct Snapshot {
  interfaces::SnapshotMeta meta;
  std::deque<std::pair<std::string, std::string>> records;  // sorted by key

  absl::Status Deliver(interfaces::RecordSink* sink) const;
};
// The state that continues a settled `image` at `zxid`. TTLs go on from `now_ms`. FailedPrecondition, with the path:
// Synod cannot hold a znode. The image is freed before the records are made.
absl::StatusOr<Snapshot> ToSnapshot(zkdata::Image image, int64_t zxid, int64_t now_ms);

// Every znode and session of `machine`, at its zxid, with the Stat fields that its clients read. For an imported state,
// the digest is that of the source.
zkdata::Image ToImage(const statemachine::StateMachine& machine);

}  // namespace synod::migration
