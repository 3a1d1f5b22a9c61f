// Decides when RocksDB may compact the snapshot database (decision 0030).
//
// Nothing but the metadata is looked up by key, so a compaction is useful only to free space and to limit the number of
// files that a scan merges. Until one of the two is needed, compaction is switched off.
#pragma once

#include <cstdint>

namespace synod::storage {

struct DatabaseUsage {
  uint64_t table_bytes = 0;  // of all table files
  uint64_t level0_files = 0;
  uint64_t level0_bytes = 0;
  uint64_t live_bytes = 0;  // an estimate of table_bytes without obsolete records; 0 if unknown
  uint64_t free_bytes = 0;  // on the disk; 0 if unknown
};

// `compacting` is the previous answer. Compaction stays on until the database is well below the limits that started it.
bool ShouldCompact(const DatabaseUsage& usage, bool compacting);

}  // namespace synod::storage
