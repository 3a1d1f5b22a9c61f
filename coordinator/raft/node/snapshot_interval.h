// How much may change between two snapshots (D7, decision 0030).
#pragma once

#include <cstdint>

namespace synod::node {

// A longer interval writes a record that changes often fewer times, and leaves fewer files to merge. It costs log on
// disk, replay at startup and memory for the cut. A limit that may grow does so only within fixed bounds on these.
struct SnapshotInterval {
  struct Progress {
    // Since the last snapshot.
    uint64_t log_bytes = 0;
    uint64_t commands = 0;
    uint64_t changed_records = 0;
    // Now.
    uint64_t state_bytes = 0;
    uint64_t disk_free_bytes = 0;
    // The sum of the squared sizes of `commands`.
    uint64_t squared_bytes = 0;
  };

  bool IsOver(const Progress& progress) const;

  uint64_t bytes = 0;    // of applied entries
  uint64_t records = 0;  // changed in the state machine
  bool bytes_may_grow = false;
  bool records_may_grow = false;
};

}  // namespace synod::node
