// What the console takes from tools/client, and its Fetch request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "broker/tools/client/aborted_batches.h"
#include "broker/tools/client/configs.h"
#include "broker/tools/client/connection.h"
#include "broker/tools/client/groups.h"
#include "broker/tools/client/list_offsets.h"
#include "broker/tools/client/metadata.h"

namespace synod::console::topics {

using broker::TopicPartition;
using kafka::Broker;
using kafka::GroupDescription;
using kafka::Isolation;
using kafka::KafkaConnection;
using kafka::kEarliest;
using kafka::kLatest;
using kafka::ListedOffsets;
using kafka::Member;
using kafka::Metadata;
using kafka::Offsets;
using kafka::Partition;
using kafka::Settings;
using kafka::Topic;

// The console decodes inside a coordinator.
inline constexpr size_t kMaxResponseBytes = 20 << 20;

// Of all topics, so that no name from a visitor reaches the brokers.
inline absl::StatusOr<Metadata> GetMetadata(KafkaConnection& connection) {
  return kafka::GetMetadata(connection, std::nullopt, kMaxResponseBytes);
}

struct FetchedPartition {
  int32_t partition = 0;
  absl::Status status;  // OutOfRange, PermissionDenied or Aborted
  int64_t start_offset = 0, end_offset = 0;
  std::string_view batches;  // the last one may be cut short
  kafka::AbortedBatches aborted;
};
// Fetches about 1 MiB from these offsets, by partition. ResourceExhausted: the first batch is too large.
absl::Status Fetch(KafkaConnection& connection, const std::string& topic, const std::map<int32_t, int64_t>& offsets,
                   Isolation isolation, const std::function<void(const FetchedPartition&)>& visit);

}  // namespace synod::console::topics
