#include "coordinator/raft/storage/compaction_policy.h"

#include <algorithm>

namespace synod::storage {
namespace {

constexpr uint64_t kLevel0FilesMax = 64;
constexpr uint64_t kLevel0FilesMin = 4;  // RocksDB merges no fewer
constexpr uint64_t kObsoleteBytesMin = uint64_t{128} << 20;
constexpr uint64_t kFreeBytesMin = uint64_t{1} << 30;
constexpr uint64_t kLargeMergeBytes = uint64_t{256} << 20;

}  // namespace

bool ShouldCompact(const DatabaseUsage& usage, bool compacting) {
  // Level 0 is merged in one step. One that cannot fit would only take the last free space from the log.
  const uint64_t merged_bytes = std::min(usage.level0_bytes, usage.live_bytes);
  if (merged_bytes > kLargeMergeBytes && usage.free_bytes != 0 && usage.free_bytes < merged_bytes / 2) return false;

  const bool little_space = usage.free_bytes < 2 * usage.table_bytes + kFreeBytesMin;
  if (little_space && (compacting || usage.level0_files >= kLevel0FilesMin)) return true;

  const uint64_t obsolete = usage.table_bytes - std::min(usage.table_bytes, usage.live_bytes);
  const uint64_t obsolete_max = usage.live_bytes / 2 + kObsoleteBytesMin;
  if (compacting) return usage.level0_files >= 2 * kLevel0FilesMin || obsolete > obsolete_max / 2;
  return usage.level0_files >= kLevel0FilesMax || obsolete > obsolete_max;
}

}  // namespace synod::storage
