// Continues a partition across records that the store has lost (P11).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/model/record_batch.h"

namespace synod::topic_backup {

// It sees all batches of one partition in order. A gap may have held the abort marker of any transaction that was open
// there, and the producer's next commit would then expose the aborted records. So those transactions are aborted.
// The same batches and gaps give the same output, so a salvage can be interrupted and repeated.
class PartitionSalvage {
 public:
  // Returns what to restore in place of `batch`, if that differs.
  std::optional<std::string> Pass(std::string_view batch);

  struct Bridge {
    std::vector<std::string> batches;   // the last one ends where the gap does
    std::vector<int64_t> aborted_from;  // the first offsets of the transactions
  };
  // For the offsets `from` to `to` - 1: abort markers, and a batch without records. REQUIRES: from < to.
  Bridge Cross(int64_t from, int64_t to);

 private:
  std::map<int64_t, broker::BatchHeader> open_;  // the first batch of each open transaction, by producer
  std::set<int64_t> doomed_;  // producers for whose marker a gap had no room: their next one becomes an abort
  broker::BatchHeader last_{.leader_epoch = 0};
};

}  // namespace synod::topic_backup
