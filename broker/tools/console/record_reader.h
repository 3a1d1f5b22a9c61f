// Reads the first or the last records of a topic's partitions, with a limit on their number, their bytes and the time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/tools/client/record_filter.h"
#include "broker/tools/console/cluster.h"
#include "broker/tools/console/record_batch.h"
#include "broker/tools/schemas/record_decoder.h"

namespace synod::console::topics {

struct RecordSource {
  std::string topic;
  std::optional<int32_t> partition;  // nullopt: all
  Isolation isolation = Isolation::kReadCommitted;
  std::shared_ptr<schemas::RecordDecoder> decoder = nullptr;  // null without a registry
};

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
  // Not with `last`. A search asks one broker at a time, pauses between fetches, and starts none after `scan_bytes`.
  kafka::RecordFilter filter = {};
  int64_t scan_bytes = 0;
  std::shared_ptr<schemas::RecordDecoder> decoder = nullptr;
};

struct RecordPage {
  std::vector<Record> records;  // in order of offset, and across partitions of time
  bool cut_short = false;       // by a limit on bytes or time
  int64_t scanned_bytes = 0;
  int64_t undecoded = 0;  // as in RecordSearch
  // By partition, how far the range was read without a gap: from its start, or for the last records from its end.
  std::map<int32_t, int64_t> reached;
  std::map<int32_t, size_t> matches;  // by partition, those that were left out too
  // By partition. DataLoss and ResourceExhausted are about a batch, so another attempt would fail too.
  std::map<int32_t, absl::Status> failures;
};

RecordPage ReadRecords(Cluster& cluster, const Metadata& metadata, const RecordQuery& query);
// PermissionDenied if a Kafka ACL has denied a fetch.
absl::Status CheckReadable(const std::string& topic, const RecordPage& page);

}  // namespace synod::console::topics
