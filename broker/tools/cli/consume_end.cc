#include "broker/tools/cli/consume_end.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "broker/tools/cli/kafka_groups.h"
#include "broker/tools/cli/kafka_topics.h"
#include "broker/tools/cli/long_commands.h"
#include "broker/tools/cli/partition_records.h"
#include "broker/tools/cli/record_text.h"
#include "broker/tools/cli/result_warning.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/waiting.h"

namespace synod::cli {
namespace {

constexpr absl::Duration kGroupCheckInterval = absl::Seconds(2);

// False if the offsets from the last stable one to `end` hold only records of transactions that are still open.
bool MayHideCommitted(BrokerConnections& brokers, const TopicPartition& partition, int64_t stable, int64_t end) {
  for (int64_t next = stable; next < end;) {
    const auto fetched = FetchRecords(brokers, partition, next, kafka::Isolation::kReadUncommitted);
    if (!fetched.ok() || fetched->has_finished || fetched->end <= next) return true;
    next = fetched->end;
  }
  return false;
}

}  // namespace

ConsumeEnd::ConsumeEnd(Environment& env, const ConsumeOptions& o, std::vector<TopicPartition> partitions,
                       std::optional<int64_t> until_ms, BrokerConnections& brokers, KafkaClient& client)
    : env_(env), o_(o), partitions_(std::move(partitions)), until_ms_(until_ms), brokers_(brokers), client_(client) {}

absl::Status ConsumeEnd::Begin() {
  if (!o_.has_end()) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(CheckAloneInGroup());
  return o_.until_end || until_ms_ <= absl::ToUnixMillis(absl::Now()) ? FixEnds() : absl::OkStatus();
}

absl::Status ConsumeEnd::FixEnds() {
  SYNOD_ASSIGN_OR_RETURN(const auto written, LogsOf(brokers_, partitions_));
  // Most transactions end within moments, and then the committed records behind them can be read.
  absl::Status failed;
  const auto look = [&](const Interrupts&) -> std::string {
    failed = FindEnds(written);
    if (!failed.ok() || incomplete_.empty()) return "";
    return "a transaction is open in " + PartitionsText({incomplete_.begin(), incomplete_.end()}, /*with_topics=*/true);
  };
  const auto go_on = [](const std::string&) { return absl::OkStatus(); };
  SYNOD_RETURN_IF_ERROR(WaitUntilClear(env_, {absl::Milliseconds(brokers_.timeout_ms()), go_on}, look));
  return failed;
}

absl::Status ConsumeEnd::FindEnds(const std::map<TopicPartition, LogRange>& written) {
  SYNOD_ASSIGN_OR_RETURN(const auto readable, LogsOf(brokers_, partitions_, std::nullopt, o_.isolation_level()));
  hidden_.clear();
  incomplete_.clear();
  for (const TopicPartition& partition : partitions_) {
    if (!readable.contains(partition) || !written.contains(partition))
      return absl::UnavailableError(ToString(partition) + " has no leader to read from");
    const int64_t last = written.at(partition).end, end = std::min(readable.at(partition).end, last);
    ends_[partition] = end;
    if (end < last) hidden_[partition] = last - end;
    if (MayHideCommitted(brokers_, partition, end, last)) incomplete_.insert(partition);
  }
  return absl::OkStatus();
}

// A member gets only its share of the partitions, and joining would also take records from the others.
absl::Status ConsumeEnd::CheckAloneInGroup() {
  if (!o_.joins_group() || client::MonotonicNow() < next_group_check_) return absl::OkStatus();
  const absl::StatusOr<GroupDescription> group = DescribeGroup(brokers_, o_.group);
  next_group_check_ = client::MonotonicNow() + kGroupCheckInterval;
  if (!group.ok()) return absl::OkStatus();  // the consumer meets the same trouble, and reports it
  char* const id = rd_kafka_memberid(client_.handle());
  const std::string own_id = id == nullptr ? "" : id;
  rd_kafka_mem_free(client_.handle(), id);
  const auto is_wanted = [this](const TopicPartition& one) { return std::ranges::count(o_.topics, one.topic) > 0; };
  for (const kafka::Member& member : group->members) {
    if (member.id == own_id || std::ranges::none_of(member.partitions, is_wanted)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("not all records can be read, because the member ", member.client_id, " at ", member.host,
                     " of group ", o_.group, " is reading ", o_.topic,
                     ". Stop it, or leave out --group. A member that was killed leaves after its session timeout"));
  }
  return absl::OkStatus();
}

bool ConsumeEnd::Admit(const TopicPartition& partition, int64_t offset, int64_t timestamp_ms) {
  at_end_.erase(partition);
  const bool is_late = until_ms_.has_value() && timestamp_ms >= *until_ms_;
  const auto end = ends_.find(partition);
  const bool is_beyond = !ends_.empty() && (end == ends_.end() || offset >= end->second);
  if (!is_late && !is_beyond) return true;
  if (!is_beyond) hidden_.erase(partition);
  stopped_.insert(partition);
  // It only saves the transfer of records that would be ignored.
  (void)rd_kafka_pause_partitions(client_.handle(), ToList({{partition, RD_KAFKA_OFFSET_INVALID}}).get());
  return false;
}

absl::StatusOr<bool> ConsumeEnd::Reached() {
  if (!o_.has_end()) return false;
  if (ends_.empty() && until_ms_ <= absl::ToUnixMillis(absl::Now())) SYNOD_RETURN_IF_ERROR(FixEnds());
  std::vector<TopicPartition> below;
  for (const TopicPartition& partition : partitions_) {
    if (stopped(partition)) continue;
    if (ends_.empty() || !at_end_.contains(partition)) {
      short_.clear();
      SYNOD_RETURN_IF_ERROR(CheckAloneInGroup());
      return false;
    }
    if (at_end_.at(partition) < ends_.at(partition)) below.push_back(partition);
  }
  // A new leader can take a moment to offer all that the old one did.
  if (std::exchange(short_, below) != below)
    short_until_ = client::MonotonicNow() + absl::Milliseconds(brokers_.timeout_ms());
  return reached_ = short_.empty() || client::MonotonicNow() >= short_until_;
}

// librdkafka knows topics only by name, and does not read a new partition unless it is in a group.
absl::Status ConsumeEnd::CheckComplete(const kafka::Topics& before) const {
  if (!reached_) return absl::OkStatus();
  for (const auto& [name, topic] : before) {
    SYNOD_ASSIGN_OR_RETURN(const kafka::Topic now, brokers_.Topic(name));
    const bool grew = o_.group.empty() && o_.partitions.empty() && now.partitions.size() > topic.partitions.size();
    if (now.id == topic.id && !grew) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(name, now.id == topic.id ? " got more partitions" : " was deleted and created again",
                     " while it was read, so records may be missing; read it again"));
  }
  if (short_.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the log of ", PartitionsText(short_, /*with_topics=*/true),
                                                    " was truncated while it was read; see `synod loss list`"));
}

// For read_committed, a partition ends where its oldest open transaction begins.
bool ConsumeEnd::WarnOfOpenTransactions() const {
  if (!reached_ || hidden_.empty()) return false;
  int64_t offsets = 0;
  std::vector<TopicPartition> partitions;
  for (const auto& [partition, count] : hidden_) {
    offsets += count;
    partitions.push_back(partition);
  }
  WarnOfResult(env_, "OpenTransaction",
               absl::StrCat("an open transaction kept the last ", Counted(offsets, "offset"), " of ",
                            PartitionsText(partitions, o_.topics.size() > 1),
                            " from being read; see `synod transaction list --topic ", partitions[0].topic,
                            "`, wait longer with --timeout, or use --isolation-level read_uncommitted"));
  return std::ranges::any_of(partitions, [this](const TopicPartition& one) { return incomplete_.contains(one); });
}

}  // namespace synod::cli
