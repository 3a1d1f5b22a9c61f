// Reads the copies of topics from the store, and hands their batches to the partitions' leaders (P2, P5, P6, P11).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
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
  size_t topic = 0;  // an index of the copies
};
// Returns where each of these logs ends afterwards, once that is replicated. They are sorted, and none is repeated.
using Target = absl::FunctionRef<absl::StatusOr<std::vector<int64_t>>(const std::vector<Append>&)>;
// Told the bytes of each chunk that is done. An error ends the work.
using ChunkDone = absl::FunctionRef<absl::Status(uint64_t bytes)>;

// A salvage leaves out the offsets `from` to `to` - 1.
struct SalvageGap {
  size_t topic = 0;
  int32_t partition = 0;
  int64_t from = 0, to = 0;
  std::string cause;                  // names the object
  std::vector<int64_t> aborted_from;  // the transactions that may have had a part there, and are aborted
};

struct RestoreOptions {
  // The batches of one call of the target, unless one is larger.
  size_t request_bytes = 9 << 20;  // half of a full chunk
  // If set, a topic goes on after a damaged chunk. It is told each gap before any log passes it, and again for
  // each later transaction that the gap aborts. A repeated salvage tells all again. An error ends the work.
  std::function<absl::Status(const std::vector<SalvageGap>&)> salvage = nullptr;
  // For each topic, how many gaps earlier runs have told. Its logs may have passed only those.
  std::vector<size_t> told_gaps = {};
};

// It goes on where the logs end, so it can be interrupted and called again. Returns for each topic OK if its logs end
// as its copy does, or else why it has stopped: DataLoss, or the error of a chunk that the store did not hand out.
absl::StatusOr<std::vector<absl::Status>> RestoreAll(ObjectStore* store, const std::vector<const TopicCopy*>& copies,
                                                     Target target, ChunkDone done, const RestoreOptions& options = {});
// Reads and checks all that RestoreAll would.
absl::StatusOr<std::vector<absl::Status>> VerifyAll(ObjectStore* store, const std::vector<const TopicCopy*>& copies,
                                                    ChunkDone done);

// The same for one topic.
absl::Status Restore(ObjectStore* store, const TopicCopy& copy, Target target, ChunkDone done,
                     const RestoreOptions& options = {});
absl::Status Verify(ObjectStore* store, const TopicCopy& copy, ChunkDone done);

}  // namespace synod::topic_backup
