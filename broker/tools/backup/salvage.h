// Continues a partition across records that the store has lost (P11).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/model/record_batch.h"

namespace synod::topic_backup {

// It sees all batches of one partition in order, and aborts each transaction that a gap may have held a part of: its
// abort marker, so that the producer's next commit would expose aborted records, or some of its records.
// The same batches and gaps give the same output, so a salvage can be interrupted and repeated.
class PartitionSalvage {
 public:
  struct Passed {
    std::optional<std::string> replacement = {};  // what to restore in place of the batch
    std::optional<int64_t> aborted_from = {};     // it aborts a committed transaction that no Bridge has named
  };
  Passed Pass(std::string_view batch);

  struct Bridge {
    std::vector<std::string> batches;   // the last one ends where the gap does
    std::vector<int64_t> aborted_from;  // the first offsets of the transactions
  };
  // For the offsets `from` to `to` - 1: abort markers, and a batch without records. REQUIRES: from < to.
  Bridge Cross(int64_t from, int64_t to);

 private:
  struct Producer {
    int16_t epoch = -1;  // of its last records
    int32_t next_sequence = 0;
    size_t gaps = 0;         // before its last batch
    int64_t open_from = -1;  // the first offset of its open transaction
    bool doomed = false;     // its next marker becomes an abort
    bool named = false;      // a Bridge has named the open transaction
  };

  void PassRecords(Producer* producer) const;

  std::map<int64_t, Producer> producers_;  // the transactional ones
  size_t gaps_ = 0;
  broker::BatchHeader last_{.leader_epoch = 0};
};

}  // namespace synod::topic_backup
