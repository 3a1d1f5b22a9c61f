// Finds, reads and prunes the objects of a topic backup. Errors name the object (P6).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/tools/backup/format.h"
#include "coordinator/cli/stores/object_store.h"

namespace synod::topic_backup {

using stores::ObjectStore;

// A writer that has stored no point for this long starts again from the newest one, under a new name.
inline constexpr absl::Duration kWriterIdleMax = absl::Hours(1);
// Twice that, so the point from which a writer continues outlasts it, even if clocks differ (P4).
inline constexpr absl::Duration kKeepMin = absl::Hours(2);

// Oldest first.
absl::StatusOr<std::vector<PointName>> ListPoints(ObjectStore* store);
// These return DataLoss for an object that is damaged or missing.
absl::StatusOr<Point> ReadPoint(ObjectStore* store, const PointName& name);
// `bytes` gets the object, which begins with the batches of the pieces. If it is null, only the footer is read.
absl::StatusOr<std::vector<Piece>> ReadChunk(ObjectStore* store, const std::string& name, std::string* bytes);

// Deletes the points that no restore to `oldest_ms` or later needs, and then the chunks that only those named (P4).
// Cancelled: `stop` has returned true; call it again. REQUIRES: `oldest_ms` is at least kKeepMin ago.
absl::Status Prune(ObjectStore* store, int64_t oldest_ms, absl::FunctionRef<bool()> stop);

}  // namespace synod::topic_backup
