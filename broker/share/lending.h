// Reads a partition's log for a share group, and lends the records that were read (Q3, Q5).
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/cluster/group_settings.h"
#include "broker/replication/partition.h"
#include "broker/share/record_window.h"

namespace synod::broker::share {

struct Loan {
  std::string records;  // whole batches, each with at least one lent record
  std::vector<Delivery> deliveries;
};

// Whether the log has an available offset within the window. Deleted ones count, so that they get skipped.
bool HasAvailable(const replication::Partition& partition, const RecordWindow& window,
                  const cluster::ShareSettings& settings);

// Appends to `loan`, and subtracts its bytes from `bytes_left`. A fetch without records gets one batch of any size.
// Errors: as PartitionLog::Read. What was lent before an error stays lent.
absl::Status LendFromLog(const replication::Partition& partition, const cluster::ShareSettings& settings,
                         absl::Duration now, RecordWindow* window, Demand* demand, size_t* bytes_left, Loan* loan);

}  // namespace synod::broker::share
