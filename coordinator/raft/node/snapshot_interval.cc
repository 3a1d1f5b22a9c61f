#include "coordinator/raft/node/snapshot_interval.h"

#include <algorithm>

namespace synod::node {
namespace {

constexpr uint64_t kFreeBytesToGrow = uint64_t{2} << 30;
// A cut may take its base size for each this many bytes of state, which is about an eighth of them.
constexpr uint64_t kStateBytesPerCut = uint64_t{256} << 20;
constexpr uint64_t kCutGrowthMax = 3;
constexpr uint64_t kLogGrowthMax = 8;
constexpr uint64_t kReplayedCommandsMax = 300'000;
// A snapshot this many times smaller than the log that it replaces is not worth delaying.
constexpr uint64_t kCheapSnapshotRatio = 24;

uint64_t CutLimit(uint64_t base, uint64_t state_bytes) {
  return base * std::clamp(state_bytes, kStateBytesPerCut, kCutGrowthMax * kStateBytesPerCut) / kStateBytesPerCut;
}

}  // namespace

bool SnapshotInterval::IsOver(const Progress& progress) const {
  const bool has_space = progress.disk_free_bytes >= kFreeBytesToGrow;
  const uint64_t records_max = records_may_grow && has_space ? CutLimit(records, progress.state_bytes) : records;
  if (progress.changed_records >= records_max) return true;
  if (progress.log_bytes < bytes) return false;
  if (!bytes_may_grow || !has_space) return true;
  if (progress.log_bytes >= kLogGrowthMax * bytes || progress.commands >= kReplayedCommandsMax) return true;
  // An estimate: a changed record is as large as the average command. The average weighted by size counts too, or many
  // small commands would hide the large values among them.
  const uint64_t record_bytes = std::max(progress.log_bytes / std::max<uint64_t>(progress.commands, 1),
                                         progress.squared_bytes / std::max<uint64_t>(progress.log_bytes, 1));
  const uint64_t cut_bytes = record_bytes * progress.changed_records;
  return cut_bytes >= CutLimit(bytes, progress.state_bytes) || cut_bytes * kCheapSnapshotRatio <= progress.log_bytes;
}

}  // namespace synod::node
