// Reads the copy of a topic from the store, and hands its batches to the partitions' leaders (P2, P5, P6).
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "broker/tools/backup/catalog.h"

namespace synod::topic_backup {

// The log is to start at `start`, and to take the batches if it ends at `end`.
struct Append {
  int32_t partition = 0;
  int64_t start = 0, end = -1;
  std::string_view batches = "";
};
// Returns where each of these logs ends afterwards, once that is replicated.
using Target = absl::FunctionRef<absl::StatusOr<std::vector<int64_t>>(const std::vector<Append>&)>;
// Told the bytes of each chunk that is done. An error ends the work.
using ChunkDone = absl::FunctionRef<absl::Status(uint64_t bytes)>;

// It goes on where the logs end, so it can be interrupted and called again. OK: they end as the copy does.
absl::Status Restore(ObjectStore* store, const TopicCopy& copy, Target target, ChunkDone done);
// Reads and checks all that Restore would.
absl::Status Verify(ObjectStore* store, const TopicCopy& copy, ChunkDone done);

}  // namespace synod::topic_backup
