// Reads the snapshot of a stopped server without changing, creating or deleting a file.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/raft/interfaces/snapshot_store.h"

namespace synod::storage {

// Passes all records to `sink` in key order. nullopt: the store has no snapshot yet. NotFound: there is no store.
// DataLoss: it is damaged, or belongs to another storage id. The caller holds the lock of the data directory.
absl::StatusOr<std::optional<interfaces::SnapshotMeta>> ReadSnapshotStore(const std::string& directory,
                                                                          StorageId storage,
                                                                          interfaces::RecordSink* sink);

}  // namespace synod::storage
