// Reads and writes the records of single partitions, for commands that need no consumer and no producer.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/model/record_batch.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/client/list_offsets.h"

namespace synod::cli {

struct OwnedRecord {
  int64_t time_ms = 0;
  std::optional<std::string> key, value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
  broker::Codec codec = broker::Codec::kNone;  // of its batch
  bool aborted = false;                        // known only with read_committed

  // Of the last header with that name. Empty if there is none.
  std::string Header(const std::string& name) const;
};

struct FetchedRecords {
  std::map<int64_t, OwnedRecord> records;  // by offset, without transaction markers
  int64_t end = 0;                         // the offset at which the next fetch begins
  bool undecided = false;                  // with read_committed: the offset is behind an open transaction
  bool has_finished = false;               // some batch is a marker, or belongs to no transaction
};

// At least one batch from `offset` on. If the log has no such offset, `end` is `offset`.
absl::StatusOr<FetchedRecords> FetchRecords(BrokerConnections& brokers, const TopicPartition& partition, int64_t offset,
                                            kafka::Isolation isolation);

// As one batch with the codec of the first, the timestamp `time_ms` and acks=all. Returns the offset of the first, or
// -1 if there is none. DeadlineExceeded: it may have been written.
absl::StatusOr<int64_t> AppendRecords(BrokerConnections& brokers, const TopicPartition& partition,
                                      const std::vector<OwnedRecord>& records, int64_t time_ms);

}  // namespace synod::cli
