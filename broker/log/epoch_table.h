// Which leader epoch began at which offset (KIP-101, 279, 320): how replicas find where their logs part.
#pragma once

#include <vector>

#include "broker/log/partition_log.h"

namespace synod::broker::log {

// Epochs and offsets both rise from entry to entry.
class EpochTable {
 public:
  struct Entry {
    LeaderEpoch epoch;
    int64_t start_offset = 0;
    bool operator==(const Entry&) const = default;
  };

  // `epoch` begins at `offset`, if it is not the latest already. An epoch that had begun there and got no record is
  // forgotten.
  void Begin(LeaderEpoch epoch, int64_t offset);
  // The log ends at `offset`: what began there or later goes.
  void CutFrom(int64_t offset);
  // The log starts at `offset`: the epoch of that offset begins there.
  void CutBelow(int64_t offset);
  // The record at `offset` is known to have `epoch`. A log that never held that record may have an earlier epoch for
  // it. False, and no change: the table contradicts it.
  bool Learn(LeaderEpoch epoch, int64_t offset);
  void Clear() { entries_.clear(); }

  // Epoch of the last record of a log that ends at `end_offset`.
  LeaderEpoch LastWritten(int64_t end_offset) const;
  LeaderEpoch At(int64_t offset) const;
  // The largest known epoch that is not above `epoch`, and where it ends (specification section 14).
  EpochEnd EndOf(LeaderEpoch epoch, int64_t end_offset) const;
  const std::vector<Entry>& entries() const { return entries_; }
  void CheckInvariants() const;

 private:
  std::vector<Entry> entries_;
};

}  // namespace synod::broker::log
