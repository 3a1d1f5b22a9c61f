// Where `synod consume` stops: --until-end and --until.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/consume_options.h"
#include "broker/tools/cli/kafka_client.h"
#include "broker/tools/cli/log_position.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// A partition ends where its log ended when the command began, or when the future time of --until came. With --until it
// ends earlier at its first record of that time or later, which is where --from would start.
class ConsumeEnd {
 public:
  // `until_ms` is the time of --until. The other references must outlive it.
  ConsumeEnd(Environment& env, const ConsumeOptions& o, std::vector<TopicPartition> partitions,
             std::optional<int64_t> until_ms, BrokerConnections& brokers, KafkaClient& client);

  // Call before reading. It waits up to the timeout for open transactions. An error: not everything can be read.
  absl::Status Begin();
  // Empty if they are not fixed yet.
  const Offsets& ends() const { return ends_; }

  // What still arrives from such a partition must be ignored.
  bool stopped(const TopicPartition& partition) const { return stopped_.contains(partition); }
  // Call for each record. False: it is beyond the end, and its partition is now stopped.
  bool Admit(const TopicPartition& partition, int64_t offset, int64_t timestamp_ms);
  void OnEndOfLog(const TopicPartition& partition, int64_t offset) { at_end_[partition] = offset; }

  // Whether all partitions have ended. An error: some never will.
  absl::StatusOr<bool> Reached();
  // If the end was reached: an error if records may be missing. `before` are the topics when reading began.
  absl::Status CheckComplete(const kafka::Topics& before) const;
  // If the end was reached, tells which partitions ended early because of an open transaction. Returns whether
  // committed records may lie behind one.
  bool WarnOfOpenTransactions() const;

 private:
  absl::Status FixEnds();
  // `written` are the logs with the records of open transactions.
  absl::Status FindEnds(const std::map<TopicPartition, LogRange>& written);
  absl::Status CheckAloneInGroup();

  Environment& env_;
  const ConsumeOptions& o_;
  const std::vector<TopicPartition> partitions_;
  const std::optional<int64_t> until_ms_;
  BrokerConnections& brokers_;
  KafkaClient& client_;
  Offsets ends_;
  Offsets hidden_;                       // how many offsets lay behind an open transaction at the end
  std::set<TopicPartition> incomplete_;  // where committed records may be among those
  std::set<TopicPartition> stopped_;
  Offsets at_end_;                     // the partitions that have no more records for now
  std::vector<TopicPartition> short_;  // those of them that are below their ends
  absl::Duration short_until_, next_group_check_;
  bool reached_ = false;
};

}  // namespace synod::cli
