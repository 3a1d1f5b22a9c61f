#include "coordinator/server/backup/entry_checksum.h"

#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/raft/interfaces/command_batch.h"

namespace synod::backup {

uint32_t LogClockChecksum(uint64_t log_clock_us) {
  ByteWriter out;
  out.U64(log_clock_us);
  return Crc32c(out.bytes());
}

bool MatchesChecksum(const consensus::Entry& entry, uint32_t checksum) {
  if (checksum == Crc32c(*entry.payload)) return true;
  if (entry.type != consensus::EntryType::kCommands) return true;
  const absl::StatusOr<interfaces::CommandBatch> batch = interfaces::DecodeBatch(*entry.payload);
  return batch.ok() && checksum == LogClockChecksum(batch->times.log_clock_us);
}

}  // namespace synod::backup
