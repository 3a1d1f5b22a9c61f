#include "broker/tools/cli/links/rewind_survey.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "broker/tools/cli/links/queries.h"
#include "broker/tools/client/call.h"
#include "broker/tools/client/configs.h"

namespace synod::cli {
namespace {

namespace cluster = broker::cluster;

// What a fetch of one batch tells.
struct LogProbe {
  std::optional<broker::BatchHeader> batch;  // the first that ends after the offset
  std::map<int64_t, int64_t> aborted;        // by producer: where a transaction began that was open at the offset
  int64_t stable_offset = -1, compacted_offset = -1, tombstones_from = -1;
  int16_t error_code = 0;
};
using LogProbes = std::map<TopicPartition, LogProbe>;

LogProbe ReadProbe(const broker::protocol::FetchResponse& response, int64_t offset) {
  if (response.responses.empty() || response.responses[0].partitions.empty())
    return {.error_code = Code(broker::ErrorCode::kThrottlingQuotaExceeded)};
  const auto& answer = response.responses[0].partitions[0];
  if (answer.error_code == Code(broker::ErrorCode::kOffsetOutOfRange)) return {};
  LogProbe probe{.stable_offset = answer.last_stable_offset,
                 .compacted_offset = answer.compacted_offset,
                 .tombstones_from = answer.tombstones_from,
                 .error_code = answer.error_code};
  const std::string_view records = answer.records.value_or("");
  if (records.size() >= broker::kBatchHeaderBytes) probe.batch = broker::BatchHeader::Decode(records);
  if (probe.batch.has_value() && !probe.batch->Fault().empty()) probe.batch.reset();
  if (!answer.aborted_transactions.has_value()) return probe;
  for (const auto& aborted : *answer.aborted_transactions) {
    if (aborted.first_offset < offset) probe.aborted[aborted.producer_id] = aborted.first_offset;
  }
  return probe;
}

absl::StatusOr<LogProbes> ProbeLogs(BrokerConnections& brokers, const Offsets& offsets, bool committed = false) {
  LogProbes probes;
  std::map<int32_t, std::vector<TopicPartition>> led;
  std::vector<int32_t> leaders;
  for (const auto& [name, offset] : offsets) {
    probes[name].error_code = Code(broker::ErrorCode::kLeaderNotAvailable);
    const int32_t leader = brokers.LeaderOf(name);
    if (leader < 0) continue;
    if (!led.contains(leader)) leaders.push_back(leader);
    led[leader].push_back(name);
  }
  const auto fetch = [&](int32_t leader, kafka::KafkaConnection& to) {
    const std::vector<TopicPartition>& names = led.at(leader);
    std::vector<broker::protocol::FetchRequest> requests(names.size());
    for (size_t i = 0; i < names.size(); ++i) {
      requests[i].max_bytes = 1;
      requests[i].isolation_level = committed ? 1 : 0;
      requests[i].for_link = true;
      requests[i].topics.push_back(
          {.topic = names[i].topic,
           .partitions = {
               {.partition = names[i].partition, .fetch_offset = offsets.at(names[i]), .partition_max_bytes = 1}}});
    }
    return kafka::CallEach(to, requests, [&](size_t i, const broker::protocol::FetchResponse& response) {
      probes.at(names[i]) = ReadProbe(response, offsets.at(names[i]));
    });
  };
  for (const auto& [leader, outcome] : brokers.AskEach(leaders, fetch)) SYNOD_RETURN_IF_ERROR(outcome.status());
  for (const auto& [name, probe] : probes) {
    if (probe.error_code != 0)
      return absl::UnavailableError(kafka::Refusal(name.ToString(), probe.error_code).message());
  }
  return probes;
}

bool HaveSameBatch(const LogProbe& a, const LogProbe& b, int64_t below) {
  return a.batch && b.batch && cluster::IsSameBatch(*a.batch, *b.batch) && a.batch->next_offset() <= below;
}

absl::Status ReadBounds(LinkCommand& command, RewindSurvey* survey) {
  std::vector<TopicPartition> here, there;
  std::vector<std::string> topics;
  LeaderEpochs latest;
  for (const auto& [name, partition] : *survey) {
    here.push_back(name);
    if (command.source->metadata().Find(name) != nullptr) there.push_back(name);
    if (topics.empty() || topics.back() != name.topic) topics.push_back(name.topic);
    latest[name] = broker::LeaderEpoch(INT32_MAX);
  }
  SYNOD_ASSIGN_OR_RETURN(const Offsets starts, AllOffsets(*command.local, here, kafka::kEarliest));
  SYNOD_ASSIGN_OR_RETURN(const LogPositions ends, EndsOfLeaderEpochs(*command.local, latest));
  SYNOD_ASSIGN_OR_RETURN(const Offsets source_starts, AllOffsets(*command.source, there, kafka::kEarliest));
  SYNOD_ASSIGN_OR_RETURN(auto described,
                         command.local->AskAny([&](auto& to) { return kafka::DescribeTopicSettings(to, topics); }));
  for (auto& [name, partition] : *survey) {
    cluster::ComparedLogs& logs = partition.logs;
    logs.start = starts.at(name);
    logs.end = ends.at(name);
    logs.end.offset = std::max(logs.end.offset, logs.start);
    if (source_starts.contains(name)) {
      logs.source_start = source_starts.at(name);
      logs.epochs_may_repeat = command.source->metadata().Find(name)->leader_epoch <= logs.end.epoch.value();
    }
    kafka::Settings& settings = described[name.topic].settings;
    int64_t tombstone_ms = 0;
    if (!absl::SimpleAtoi(settings["delete.retention.ms"].value.value_or(""), &tombstone_ms))
      return absl::PermissionDeniedError("cannot read the settings of topic " + name.topic +
                                         " here; this needs DescribeConfigs on it");
    if (absl::StrContains(settings["cleanup.policy"].value.value_or(""), "compact")) logs.tombstone_ms = tombstone_ms;
  }
  return absl::OkStatus();
}

// As a follower does: each side names the end of the latest epoch that the other may have too.
absl::Status CompareEpochs(LinkCommand& command, RewindSurvey* survey) {
  constexpr int kRoundsMax = 1000;
  LeaderEpochs open;
  for (auto& [name, partition] : *survey) {
    cluster::ComparedLogs& logs = partition.logs;
    if (logs.source_start < 0 || logs.start == logs.end.offset) continue;
    logs.epochs_agree_to = logs.end.offset;
    open[name] = logs.end.epoch;
  }
  for (int round = 0; round < kRoundsMax && !open.empty(); ++round) {
    SYNOD_ASSIGN_OR_RETURN(const LogPositions theirs, EndsOfLeaderEpochs(*command.source, open));
    for (auto& [name, epoch] : open) epoch = theirs.at(name).epoch;
    SYNOD_ASSIGN_OR_RETURN(const LogPositions ours, EndsOfLeaderEpochs(*command.local, open));
    for (const auto& [name, there] : theirs) {
      int64_t& agreed = survey->at(name).logs.epochs_agree_to;
      agreed = std::max<int64_t>(std::min({agreed, there.offset, ours.at(name).offset}), -1);
      open[name] = ours.at(name).epoch;
      if (open[name] == there.epoch || agreed <= 0) open.erase(name);
    }
  }
  for (const auto& [name, epoch] : open) survey->at(name).logs.epochs_agree_to = -1;
  return absl::OkStatus();
}

// Unrelated logs have equal epochs too, so a batch must show that these have one origin.
absl::Status FindSharedBatches(LinkCommand& command, const StoredLink& link, RewindSurvey* survey) {
  Offsets last, first, found;
  for (const auto& [name, partition] : *survey) {
    if (partition.logs.epochs_agree_to > 0) last[name] = partition.logs.epochs_agree_to - 1;
  }
  SYNOD_ASSIGN_OR_RETURN(const LogProbes ours, ProbeLogs(*command.local, last));
  SYNOD_ASSIGN_OR_RETURN(const LogProbes theirs, ProbeLogs(*command.source, last));
  const int64_t now_ms = absl::ToUnixMillis(absl::Now());
  for (const auto& [name, offset] : last) {
    cluster::ComparedLogs& logs = survey->at(name).logs;
    const LogProbe &here = ours.at(name), &there = theirs.at(name);
    const bool has_last = here.batch && here.batch->base_offset <= offset;
    const bool both_have_last = has_last && there.batch && there.batch->base_offset <= offset;
    logs.share_a_batch = both_have_last ? HaveSameBatch(here, there, offset + 1) : logs.share_a_batch;
    // Compaction may have removed the last batch, and left the source's first.
    const int64_t from = std::max(logs.start, logs.source_start);
    if (!both_have_last && !logs.share_a_batch && from <= offset) first[name] = from;
    survey->at(name).compacted_offset = here.compacted_offset;
    logs.tombstones_from = there.tombstones_from;
    // The time that the leader will go by.
    const StoredLink::Topic& topic = link.topics.at(name.topic);
    const bool keeps_time = topic.since_ms > 0 || logs.epochs_agree_to == logs.end.offset;
    int64_t current_ms = std::max(topic.since_ms, keeps_time ? topic.partition(name.partition).current_ms : 0);
    if (current_ms == 0 && has_last && here.batch->max_timestamp <= now_ms)
      current_ms = std::max<int64_t>(here.batch->max_timestamp, 0);
    logs.behind_ms = cluster::BehindMs(current_ms, topic.stale_before_ms, now_ms);
  }
  SYNOD_ASSIGN_OR_RETURN(const LogProbes oldest, ProbeLogs(*command.source, first));
  for (const auto& [name, probe] : oldest) {
    if (probe.batch && probe.batch->last_offset() <= last.at(name)) found[name] = probe.batch->last_offset();
  }
  SYNOD_ASSIGN_OR_RETURN(const LogProbes same, ProbeLogs(*command.local, found));
  for (const auto& [name, probe] : same)
    survey->at(name).logs.share_a_batch = HaveSameBatch(probe, oldest.at(name), last.at(name) + 1);
  return absl::OkStatus();
}

absl::Status FindUndoneTransactions(LinkCommand& command, RewindSurvey* survey) {
  Offsets cuts;
  std::vector<TopicPartition> names;
  for (const auto& [name, partition] : *survey) {
    if (partition.plan.cut <= partition.logs.start || partition.plan.cut == partition.logs.end.offset) continue;
    cuts[name] = partition.plan.cut;
    names.push_back(name);
  }
  SYNOD_ASSIGN_OR_RETURN(const LogProbes ours, ProbeLogs(*command.local, cuts, /*committed=*/true));
  SYNOD_ASSIGN_OR_RETURN(const LogProbes theirs, ProbeLogs(*command.source, cuts, /*committed=*/true));
  SYNOD_ASSIGN_OR_RETURN(const auto producers, ProducersOf(*command.local, names));
  for (const auto& [name, cut] : cuts) {
    SurveyedPartition& partition = survey->at(name);
    const LogProbe& there = theirs.at(name);
    partition.undone = there.aborted;
    for (const auto& [producer, first] : ours.at(name).aborted) partition.undone.erase(producer);
    // A log tells of aborted transactions only below its last stable offset, and until it is compacted.
    const bool compacted = there.compacted_offset < 0 ? partition.logs.tombstone_ms >= 0 : there.compacted_offset > cut;
    partition.undone_is_exact = there.stable_offset >= cut && !compacted;
  }
  for (const PartitionProducer& producer : producers) {
    if (producer.open_from >= 0 && producer.open_from < cuts[producer.partition])
      survey->at(producer.partition).undone.erase(producer.id);
  }
  for (const auto& [name, here] : ours) {
    SurveyedPartition& partition = survey->at(name);
    const bool hides = here.stable_offset <= cuts.at(name) || here.compacted_offset > cuts.at(name);
    if (hides && !partition.undone.empty()) partition.undone_is_exact = false;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<RewindSurvey> SurveyForRewind(LinkCommand& command, const StoredLink& link,
                                             const std::vector<TopicPartition>& partitions) {
  std::set<TopicPartition> diverged, stale;
  for (const cluster::LinkFault& fault : link.report.faults) {
    if (fault.reason == cluster::kLinkDiverged) diverged.insert({fault.topic, fault.partition});
    if (fault.reason == cluster::kLinkStale) stale.insert({fault.topic, fault.partition});
  }
  RewindSurvey survey;
  for (const TopicPartition& name : partitions) {
    const cluster::LinkedPartition stored = link.topics.at(name.topic).partition(name.partition);
    const bool doubtful = stored.unconfirmed || diverged.contains(name);
    const bool is_stale = stored.stale || stale.contains(name);
    // A leader finds a partition stale only after it has verified the log.
    if (doubtful || is_stale) survey[name].logs = {.share_a_batch = !doubtful || is_stale, .stale = is_stale};
  }
  if (survey.empty()) return survey;
  SYNOD_RETURN_IF_ERROR(ReadBounds(command, &survey));
  SYNOD_RETURN_IF_ERROR(CompareEpochs(command, &survey));
  SYNOD_RETURN_IF_ERROR(FindSharedBatches(command, link, &survey));
  for (auto& [name, partition] : survey) partition.plan = cluster::PlanRewind(partition.logs);
  SYNOD_RETURN_IF_ERROR(FindUndoneTransactions(command, &survey));
  return survey;
}

}  // namespace synod::cli
