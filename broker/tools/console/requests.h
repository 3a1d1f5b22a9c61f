// The Kafka requests of the console. None of them changes anything, and each covers many partitions or groups.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "broker/tools/client/aborted_batches.h"
#include "broker/tools/client/connection.h"
#include "broker/tools/client/list_offsets.h"

namespace synod::console::topics {

using broker::TopicPartition;
using kafka::Isolation;
using kafka::KafkaConnection;
using kafka::kEarliest;
using kafka::kLatest;
using kafka::ListedOffsets;
using Offsets = std::map<TopicPartition, int64_t>;

struct Partition {
  int32_t leader = -1;  // -1: none
  std::vector<int32_t> replicas, in_sync;
};
struct Topic {
  std::string id;
  std::map<int32_t, Partition> partitions;
};
struct Broker {
  std::string address;
  std::optional<std::string> rack;
};
struct Metadata {
  std::map<int32_t, Broker> brokers;  // those that are online
  int32_t controller = -1;
  std::map<std::string, Topic> topics;
  bool has_brokers = true;  // false: none has ever registered

  // Null if there is no such partition.
  const Partition* Find(const TopicPartition& partition) const;
  // Empty if the partition has no leader.
  std::string LeaderAddress(const TopicPartition& partition) const;
};
// Of all topics, so that no name from a visitor reaches the brokers.
absl::StatusOr<Metadata> GetMetadata(KafkaConnection& connection);

struct Setting {
  std::optional<std::string> value;
  bool is_default = false;
  bool is_own = false;  // set for this topic
};
using Settings = std::map<std::string, Setting>;
absl::StatusOr<Settings> DescribeTopicSettings(KafkaConnection& connection, const std::string& topic);

struct Member {
  std::string id, client_id, host;
  std::vector<TopicPartition> partitions;
};
struct GroupDescription {
  std::string state, assignor;
  std::vector<Member> members;
};
// These two call `visit` for each group that has no error.
absl::Status DescribeGroups(KafkaConnection& connection, std::span<const std::string> groups,
                            const std::function<void(const std::string&, GroupDescription)>& visit);
absl::Status FetchCommitted(KafkaConnection& connection, std::span<const std::string> groups,
                            const std::function<void(const std::string&, Offsets)>& visit);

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
