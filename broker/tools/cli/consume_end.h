// Where `synod consume` stops: --until-end and --until.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "absl/status/statusor.h"
#include "broker/tools/cli/consume_options.h"
#include "broker/tools/cli/kafka_client.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// Follows each assigned partition to its end. With a time, a partition ends before its first record of that time or
// later, which is where --from would start; without such a record, at the end that its log has when the time has come.
class ConsumeEnd {
 public:
  // `until_ms` is the time of --until. The other arguments must outlive it.
  ConsumeEnd(const ConsumeOptions& o, std::optional<int64_t> until_ms, BrokerConnections& brokers, KafkaClient& client);

  // Whether the partition has met a record that is too late. What still arrives from it must be ignored.
  bool stopped(const TopicPartition& partition) const { return stopped_.contains(partition); }
  // Call for each record. False: it is too late, and its partition is now stopped.
  bool Admit(const TopicPartition& partition, int64_t timestamp_ms);
  void OnEndOfLog(const TopicPartition& partition, int64_t offset) { at_end_[partition] = offset; }

  // Whether all assigned partitions have ended. Errors are those of asking the leaders.
  absl::StatusOr<bool> Reached();
  // If the end was reached: an error if it may not be that of `before`, the topic when reading began.
  absl::Status CheckSameTopic(const kafka::Topic& before) const;
  // If the end was reached, tells which partitions ended early because of an open transaction.
  void WarnOfOpenTransactions(Environment& env) const;

 private:
  const ConsumeOptions& o_;
  const std::optional<int64_t> until_ms_;
  BrokerConnections& brokers_;
  KafkaClient& client_;
  std::set<TopicPartition> stopped_;
  Offsets at_end_;
  Offsets must_reach_;  // the ends of the logs when the time came, because their last records may be on the way
  bool time_is_ahead_;
  bool reached_ = false;
};

}  // namespace synod::cli
