// Finds and reads the objects of a topic backup. Errors name the object (P6).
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

// How far back the writer of that point was told to keep points, or the default.
absl::Duration KeepOf(const Point& point);

// Those from that time on, oldest first.
absl::StatusOr<std::vector<PointName>> ListPoints(ObjectStore* store, int64_t from_ms = 0);
// These return DataLoss for an object that is damaged or missing.
absl::StatusOr<Point> ReadPoint(ObjectStore* store, const PointName& name);
// `bytes` gets the object, which begins with the batches of the pieces. If it is null, only the footer is read.
absl::StatusOr<std::vector<Piece>> ReadChunk(ObjectStore* store, const std::string& name, std::string* bytes);

// Renames the points that a wrong clock has dated after `now_ms`. The newest gets that time, and the others keep their
// distance from it, so none is dated before it was stored (P8). A damaged one is deleted. Returns their number.
absl::StatusOr<size_t> RedatePoints(ObjectStore* store, int64_t now_ms);

}  // namespace synod::topic_backup
