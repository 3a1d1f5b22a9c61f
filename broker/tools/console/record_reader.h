// Reads the first or the last records of a topic's partitions, with a limit on their number, their bytes and the time.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/tools/console/cluster.h"
#include "broker/tools/console/record_batch.h"

namespace synod::console::topics {

struct OffsetRange {
  int64_t first = 0, end = 0;
};

// Every partition must have a leader in the metadata.
struct RecordQuery {
  std::string topic;
  std::map<int32_t, OffsetRange> ranges;  // by partition
  size_t limit = 0;
  bool last = false;  // the last records of the ranges, not the first
  Isolation isolation = Isolation::kReadCommitted;
};

struct RecordPage {
  std::vector<Record> records;  // in order of offset, and across partitions of time
  bool cut_short = false;       // by the limit on bytes or time
  // By partition. DataLoss and ResourceExhausted are about a batch, so another attempt would fail too.
  std::map<int32_t, absl::Status> failures;
};

RecordPage ReadRecords(Cluster& cluster, const Metadata& metadata, const RecordQuery& query);

}  // namespace synod::console::topics
