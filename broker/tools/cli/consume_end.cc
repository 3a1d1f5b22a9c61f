#include "broker/tools/cli/consume_end.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/long_commands.h"
#include "broker/tools/cli/record_text.h"
#include "broker/tools/cli/result_warning.h"
#include "coordinator/base/status_macros.h"

namespace synod::cli {

ConsumeEnd::ConsumeEnd(const ConsumeOptions& o, std::optional<int64_t> until_ms, BrokerConnections& brokers,
                       KafkaClient& client)
    : o_(o),
      until_ms_(until_ms),
      brokers_(brokers),
      client_(client),
      time_is_ahead_(!o.until_end && until_ms > absl::ToUnixMillis(absl::Now())) {}

bool ConsumeEnd::Admit(const TopicPartition& partition, int64_t timestamp_ms) {
  at_end_.erase(partition);
  if (!until_ms_.has_value() || timestamp_ms < *until_ms_) return true;
  stopped_.insert(partition);
  // It only saves the transfer of records that would be ignored.
  (void)rd_kafka_pause_partitions(client_.handle(), ToList({{partition, RD_KAFKA_OFFSET_INVALID}}).get());
  return false;
}

absl::StatusOr<bool> ConsumeEnd::Reached() {
  if (!o_.until_end && !until_ms_.has_value()) return false;
  rd_kafka_topic_partition_list_t* assigned = nullptr;
  if (rd_kafka_assignment(client_.handle(), &assigned) != RD_KAFKA_RESP_ERR_NO_ERROR) return false;
  const PartitionList list(assigned);
  if (list->cnt == 0) return false;
  std::vector<TopicPartition> open;
  for (int i = 0; i < list->cnt; ++i) {
    const TopicPartition partition{list->elems[i].topic, list->elems[i].partition};
    if (!stopped(partition)) open.push_back(partition);
  }
  if (time_is_ahead_ && !open.empty()) {
    if (*until_ms_ > absl::ToUnixMillis(absl::Now())) return false;
    SYNOD_ASSIGN_OR_RETURN(const auto logs, LogsOf(brokers_, open, std::nullopt, o_.isolation_level()));
    for (const TopicPartition& partition : open) {
      if (!logs.contains(partition))
        return absl::UnavailableError(ToString(partition) +
                                      " has no leader, so its last records may not have been read");
      must_reach_[partition] = logs.at(partition).end;
    }
    time_is_ahead_ = false;
  }
  for (const TopicPartition& partition : open) {
    if (!at_end_.contains(partition) || at_end_.at(partition) < must_reach_[partition]) return false;
  }
  reached_ = true;
  return true;
}

// librdkafka knows topics only by name, and does not read a new partition unless it is in a group.
absl::Status ConsumeEnd::CheckSameTopic(const kafka::Topic& before) const {
  if (!reached_) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const kafka::Topic now, brokers_.Topic(o_.topic));
  const bool grew = o_.group.empty() && o_.partitions.empty() && now.partitions.size() > before.partitions.size();
  if (now.id == before.id && !grew) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(o_.topic, now.id == before.id ? " got more partitions" : " was deleted and created again",
                   " while it was read, so records may be missing; read it again"));
}

// For read_committed, a partition ends where its oldest open transaction begins.
void ConsumeEnd::WarnOfOpenTransactions(Environment& env) const {
  if (!reached_ || o_.isolation_level() != kafka::Isolation::kReadCommitted) return;
  std::vector<TopicPartition> partitions;
  for (const auto& [partition, offset] : at_end_) partitions.push_back(partition);
  if (partitions.empty() || !brokers_.Refresh(std::vector{partitions[0].topic}).ok()) return;
  // In this order, records that arrive in between are not taken for hidden ones.
  const auto written = OffsetsFromLeaders(brokers_, partitions, kafka::kLatest);
  const auto stable = OffsetsFromLeaders(brokers_, partitions, kafka::kLatest, kafka::Isolation::kReadCommitted);
  if (!written.ok() || !stable.ok()) return;
  int64_t hidden = 0;
  std::vector<int32_t> ids;
  for (const auto& [partition, offset] : stable->offsets) {
    if (!written->offsets.contains(partition) || written->offsets.at(partition) <= offset) continue;
    hidden += written->offsets.at(partition) - offset;
    ids.push_back(partition.partition);
  }
  if (ids.empty()) return;
  WarnOfResult(env, "OpenTransaction",
               absl::StrCat("an open transaction kept the last ", Counted(hidden, "offset"), " of ",
                            PartitionsText(ids), " from being read; see `synod transaction list --topic ",
                            partitions[0].topic, "`, or use --isolation-level read_uncommitted"));
}

}  // namespace synod::cli
