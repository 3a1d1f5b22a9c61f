// Kafka's requests about log directories.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/model/ids.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

using ReplicaSizes = std::map<broker::TopicPartition, int64_t>;     // in bytes
using LogDirMoves = std::map<broker::TopicPartition, std::string>;  // the path that each replica goes to

// Of followers outside the ISR: why each does not advance, to complete "the replica ..."; empty if it does.
using FollowerStalls = std::map<broker::TopicPartition, std::string>;

struct LogDir {
  std::string path;
  int64_t free_bytes = -1, total_bytes = -1;  // -1: unknown
  ReplicaSizes replicas = {};
  ReplicaSizes incoming = {};  // Kafka's future replicas: unfinished copies from the broker's other directories
  bool offline = false, cordoned = false;
  int64_t scrub_age_ms = -1;  // -1: no pass has ended
  int64_t repairs = 0;
};

struct LogDirUsage {
  std::vector<LogDir> directories;
  FollowerStalls stalls = {};  // none from Kafka, or from a release before 0.6

  // Null if no online directory has the replica.
  const LogDir* Holding(const broker::TopicPartition& name) const;
};

// FailedPrecondition: the broker refused.
absl::StatusOr<LogDirUsage> DescribeLogDirs(KafkaConnection& connection);

// Asks the broker at host:port. `timeout` limits each step: connecting, sending and every read.
// Unavailable on any failure.
absl::StatusOr<LogDirUsage> DescribeLogDirs(const std::string& address, const KafkaSecurity& security,
                                            absl::Duration timeout);

// Starts the moves. FailedPrecondition: the broker refused one; the others may have started.
absl::Status AlterReplicaLogDirs(KafkaConnection& connection, const LogDirMoves& moves);

}  // namespace synod::kafka
