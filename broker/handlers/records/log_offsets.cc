#include "broker/handlers/records/log_offsets.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/metadata/read_only_topic.h"
#include "broker/handlers/records/leader_check.h"
#include "broker/handlers/records/leaders.h"
#include "broker/handlers/records/load_missing.h"
#include "broker/handlers/records/read_failure.h"
#include "broker/replication/replica_start.h"

namespace synod::broker::handlers {
namespace {

// What negative timestamps ask for, and since which version.
constexpr int64_t kLatest = -1;
constexpr int64_t kEarliest = -2;
constexpr int64_t kLargestTimestamp = -3;
constexpr int64_t kEarliestLocal = -4;
constexpr int64_t kLatestTiered = -5;
constexpr int64_t kEarliestPendingUpload = -6;

constexpr int16_t kKnowsOffsetNotAvailable = 5;

int16_t SinceVersion(int64_t timestamp) {
  if (timestamp >= kEarliest) return 0;
  if (timestamp == kLargestTimestamp) return 7;
  if (timestamp == kEarliestLocal) return 8;
  if (timestamp == kLatestTiered) return 9;
  return timestamp == kEarliestPendingUpload ? 11 : INT16_MAX;
}

// A linked log lacks the later epochs that clients learn from ListOffsets and from copied group offsets (C2).
log::EpochEnd EndOfEpochIn(const replication::Partition& partition, LeaderEpoch epoch) {
  const log::PartitionLog& log = *partition.log();
  if (!partition.linked() || epoch <= log.last_epoch() || epoch > partition.epoch()) return log.EndOfEpoch(epoch);
  return {log.last_epoch() == kNoEpoch ? epoch : log.last_epoch(), log.end_offset()};
}

}  // namespace

void LogOffsets::List(const RequestInfo& info, const protocol::ListOffsetsRequest& request,
                      Respond<protocol::ListOffsetsResponse> respond) {
  List(info, request, 0, std::move(respond));
}

void LogOffsets::List(const RequestInfo& info, const protocol::ListOffsetsRequest& request, int round,
                      Respond<protocol::ListOffsetsResponse> respond) {
  protocol::ListOffsetsResponse response;
  std::map<TopicPartition, int> mentions;
  for (const auto& topic : request.topics) {
    for (const auto& asked : topic.partitions) ++mentions[{topic.name, asked.partition_index}];
  }
  for (const auto& topic : request.topics) {
    auto& out = response.topics.emplace_back();
    out.name = topic.name;
    for (const auto& asked : topic.partitions) {
      const int times = std::exchange(mentions[{topic.name, asked.partition_index}], 0);
      if (times == 0) continue;
      Found& found = out.partitions.emplace_back();
      found.partition_index = asked.partition_index;
      std::optional<ErrorCode> error = ErrorCode::kInvalidRequest;  // the same partition twice
      if (times == 1) {
        const Led led = FindLed(parts_, topic.name, asked.partition_index, asked.current_leader_epoch);
        const Question question{
            asked.timestamp, replication::IsolationOf(request.replica_id != -1, request.isolation_level), info.version};
        error = led.error == ErrorCode::kNone ? Answer(question, *led.partition, &found) : led.error;
        if (!error.has_value()) {
          // By then the broker may lead other partitions: everything is asked again.
          return LoadMissing(parts_, *led.partition, round,
                             scope_.Bind([this, info, request, round, respond = std::move(respond)]() mutable {
                               List(info, request, round + 1, std::move(respond));
                             }));
        }
      }
      found.error_code = static_cast<int16_t>(*error);
      if (found.offset >= 0) found.old_style_offsets = {found.offset};  // version 0 has a list
    }
  }
  respond(response);
}

std::optional<ErrorCode> LogOffsets::Answer(const Question& question, const replication::Partition& partition,
                                            Found* found) const {
  if (question.version < SinceVersion(question.timestamp)) return ErrorCode::kUnsupportedVersion;
  const log::PartitionLog& log = *partition.log();
  if (question.timestamp == kEarliest || question.timestamp == kEarliestLocal) {
    found->offset = log.start_offset();
    found->leader_epoch = log.EpochAt(found->offset).value();
    if (found->offset > 0) found->deleted_below = partition.start().deleted_below();
    return ErrorCode::kNone;
  }
  if (question.timestamp == kLatestTiered || question.timestamp == kEarliestPendingUpload)
    return ErrorCode::kNone;  // nothing is tiered: -1
  // A new leader does not know at once how far the old one had acknowledged. "Latest" must not go back (KIP-207).
  if (question.isolation != replication::Isolation::kReplica &&
      partition.high_watermark() < partition.leadership()->epoch_start()) {
    return question.version < kKnowsOffsetNotAvailable ? ErrorCode::kLeaderNotAvailable
                                                       : ErrorCode::kOffsetNotAvailable;
  }
  const int64_t limit = partition.ReadLimit(question.isolation);
  if (question.timestamp != kLatest) return AnswerByTime(question, partition, limit, found);
  found->offset = limit;
  if (limit == partition.high_watermark()) found->trailing_markers = partition.trailing_markers();
  found->leader_epoch = partition.epoch().value();
  return ErrorCode::kNone;
}

std::optional<ErrorCode> LogOffsets::AnswerByTime(const Question& question, const replication::Partition& partition,
                                                  int64_t limit, Found* found) const {
  const absl::StatusOr<log::TimeMatch> match = question.timestamp == kLargestTimestamp
                                                   ? partition.log()->FindLargestTime(limit)
                                                   : FindTimeUnlessDamaged(partition, question.timestamp, limit);
  if (absl::IsUnavailable(match.status())) return std::nullopt;
  if (!match.ok()) return OnSearchFailed(parts_, partition, match.status());
  found->timestamp = match->timestamp_ms;
  found->offset = match->offset;
  found->leader_epoch = match->epoch.value();
  return ErrorCode::kNone;
}

void LogOffsets::FindEpochEnds(const RequestInfo&, const protocol::OffsetForLeaderEpochRequest& request,
                               Respond<protocol::OffsetForLeaderEpochResponse> respond) {
  protocol::OffsetForLeaderEpochResponse response;
  // Entries that name a later epoch than this leader's, which they are told is undefined unless it was replaced (B18).
  struct Doubt {
    LeaderEpoch own_epoch = kNoEpoch;
    std::vector<std::pair<size_t, size_t>> entries;
  };
  std::map<TopicPartition, Doubt> doubts;
  for (const auto& topic : request.topics) {
    auto& out = response.topics.emplace_back();
    out.topic = topic.topic;
    for (const auto& asked : topic.partitions) {
      auto& found = out.partitions.emplace_back();
      found.partition = asked.partition;
      if (IsOffsetsPartition(*parts_.image, topic.topic,
                             asked.partition)) {  // it has no epochs, so the end is undefined
        found.error_code = Code(CheckOffsetsLeader(*parts_.image, parts_.options->id, asked.partition));
        continue;
      }
      const Led led = FindLed(parts_, topic.topic, asked.partition, asked.current_leader_epoch);
      found.error_code = static_cast<int16_t>(led.error);
      if (led.error != ErrorCode::kNone) continue;
      const log::EpochEnd end = EndOfEpochIn(*led.partition, LeaderEpoch(asked.leader_epoch));
      found.leader_epoch = end.epoch.value();
      found.end_offset = end.end_offset;
      if (asked.leader_epoch <= led.partition->epoch().value()) continue;
      Doubt& doubt = doubts[led.partition->name()];
      doubt.own_epoch = led.partition->epoch();
      doubt.entries.emplace_back(response.topics.size() - 1, out.partitions.size() - 1);
    }
  }
  if (doubts.empty()) return respond(response);
  std::vector<TopicPartition> partitions;
  partitions.reserve(doubts.size());
  for (const auto& [name, doubt] : doubts) partitions.push_back(name);
  auto finish = [response = std::move(response), doubts = std::move(doubts),
                 respond = std::move(respond)](const LedEpochs& led) mutable {
    for (const auto& [name, doubt] : doubts) {
      if (const auto epoch = led.find(name); epoch != led.end() && epoch->second == doubt.own_epoch) continue;
      for (const auto& [t, p] : doubt.entries)
        response.topics[t].partitions[p].error_code = static_cast<int16_t>(ErrorCode::kNotLeaderOrFollower);
    }
    respond(response);
  };
  CheckLeaders(parts_, std::move(partitions), std::move(finish));
}

void LogOffsets::DeleteRecords(const RequestInfo&, const protocol::DeleteRecordsRequest& request,
                               Respond<protocol::DeleteRecordsResponse> respond) {
  using Answer = Gathering<protocol::DeleteRecordsResponse>;
  auto answer = std::make_shared<Answer>(std::move(respond));
  // All entries are there before the first is filled: they stay where they are.
  for (const auto& topic : request.topics) {
    auto& out = answer->response.topics.emplace_back();
    out.name = topic.name;
    for (const auto& asked : topic.partitions) out.partitions.emplace_back().partition_index = asked.partition_index;
  }
  for (size_t t = 0; t < request.topics.size(); ++t) {
    const std::string& name = request.topics[t].name;
    for (size_t p = 0; p < request.topics[t].partitions.size(); ++p) {
      const auto& asked = request.topics[t].partitions[p];
      auto* const entry = &answer->response.topics[t].partitions[p];
      entry->low_watermark = -1;
      const Led led = FindLed(parts_, name, asked.partition_index);
      ErrorCode error = led.error;
      if (error == ErrorCode::kNone) {
        const TopicSettings settings = parts_.config->Settings(name);
        if (settings.compact && !settings.delete_old) error = ErrorCode::kPolicyViolation;
      }
      const int64_t offset =
          asked.offset == -1 && led.partition != nullptr ? led.partition->high_watermark() : asked.offset;
      if (error == ErrorCode::kNone)
        error = offset < 0 ? ErrorCode::kOffsetOutOfRange : led.partition->start().DeleteBelow(offset);
      entry->error_code = static_cast<int16_t>(error);
      if (error != ErrorCode::kNone) continue;
      const int64_t low = std::max(offset, led.partition->log()->start_offset());
      answer->Open();
      Done done = Within(parts_.loop, request.timeout_ms, [answer, entry, low](const EntryResult& outcome) {
        entry->error_code = outcome.code();
        if (outcome.ok()) entry->low_watermark = low;
        answer->Close();
      });
      led.partition->WhenDeletedEverywhere(offset, [done = std::move(done)](ErrorCode end) mutable {
        done({end, ""});
      });
    }
  }
  answer->Close();
}

}  // namespace synod::broker::handlers
