// Reads and erases single records, in a segment or in the repair file. Format: docs/internals/formats/log.md.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "coordinator/raft/consensus/types.h"
#include "coordinator/raft/storage/log_record.h"
#include "coordinator/runtime/files/file.h"

namespace synod::storage {

// Where a record is. Valid until the log is next changed.
struct RecordPlace {
  File* file = nullptr;
  uint64_t segment = 0;  // kRepairSegment for the repair file
  uint64_t offset = 0;
  uint64_t span = 0;  // the record is no longer than this
};

// Errors: DataLoss if no intact record of entry `index` is there, and those of the file.
absl::StatusOr<RecordHeader> ReadEntryHeader(const RecordPlace& place, LogIndex index);
absl::StatusOr<consensus::Entry> ReadEntry(const RecordPlace& place, LogIndex index);

// Overwrites [begin, end). Does not sync.
absl::Status WriteZeros(File* file, uint64_t begin, uint64_t end);

}  // namespace synod::storage
