#include "broker/links/source_fetcher.h"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>

#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

// From one request to the next at least, and how long the source may wait for records.
constexpr absl::Duration kBusyInterval = absl::Milliseconds(5), kBusyWait = absl::Milliseconds(100);
constexpr absl::Duration kIdleInterval = absl::Milliseconds(100), kIdleWait = absl::Seconds(2);
constexpr int64_t kLinkResponseBytes = 4'000'000;  // within ReceiveBuffer::kMaxBufferBytes
constexpr int64_t kLinkResponseBytesMin = 64 << 10;
// Long enough to hide the round trip. A broken connection loses so much, and other partitions wait so long.
constexpr absl::Duration kLinkResponseTime = absl::Seconds(5);
constexpr int32_t kSourceThrottleMsMax = 60'000;

// Kafka fills a response to its limit, with the beginning of a batch.
size_t BytesOfCutBatch(std::string_view records) {
  while (records.size() >= kBatchHeaderBytes) {
    const size_t size = BatchHeader::Decode(records).size_bytes();
    if (size < kBatchHeaderBytes || size > records.size()) break;
    records.remove_prefix(size);
  }
  return records.size();
}

}  // namespace

SourceFetcher::SourceFetcher(const LinkContext* context, BrokerId broker, TokenBuckets* throttle)
    : context_(*context), broker_(broker), throttle_(*throttle) {
  for (const bool idle : {false, true}) Schedule(idle, absl::ZeroDuration());
}

CopiedPartition* SourceFetcher::Turn::Answered(const std::string& topic, int32_t partition) const {
  const auto name = [](const Asked& one) {
    return std::tie(one.partition->name().topic, one.partition->name().partition);
  };
  const auto wanted = std::tie(topic, partition);
  const auto found =
      std::partition_point(asked.begin(), asked.end(), [&](const Asked& one) { return name(one) < wanted; });
  if (found == asked.end() || name(*found) != wanted || !found->partition->Awaits(found->request)) return nullptr;
  found->partition->BeginRequest();
  return found->partition.get();
}

void SourceFetcher::Schedule(bool idle, absl::Duration delay) {
  context_.executor->PostAfter(delay, scope_.Bind([this, idle, timer = idle ? 0 : ++busy_timer_] {
    if (idle || timer == busy_timer_) Begin(idle);
  }));
}

void SourceFetcher::Begin(bool idle) {
  const absl::Duration now = context_.clock->Monotonic();
  resting_ &= idle;
  if (context_.link().paused) return Schedule(idle, kIdleInterval);
  if (const auto rate = static_cast<double>(context_.link().throttle); rate > 0) {
    const absl::Duration delay = throttle_.Delay("", rate, 0, now);
    // The fetchers wake together, and each gets its turn. A changed rate takes effect soon.
    if (delay > absl::ZeroDuration()) return Schedule(idle, std::min(delay, kIdleWait));
  }
  std::array<Partitions, 3> by_step;
  bool replicating = false;
  // The idle request replaces the busy one, whose response may be on its way with the partition's records.
  const bool may_idle = idle ? !context_.source->Receives(broker_) : slow_;
  for (const auto& partition : partitions_) {
    if (may_idle) partition->IdleIfQuiet(now);
    if (partition->idle() != idle || partition->source_broker() != broker_) continue;
    if (partition->Ready()) {
      by_step[static_cast<size_t>(partition->cursor().step())].push_back(partition);
    } else {
      replicating |= now - partition->served_at() < kIdleWait;
    }
  }
  const absl::Duration busy_wait = replicating ? kBusyInterval : kBusyWait;
  for (size_t i = 1; i <= by_step.size(); ++i) {
    const size_t step = (last_step_ + i) % by_step.size();
    if (by_step[step].empty()) continue;
    if (!idle) last_step_ = step;
    Turn turn{idle, now};
    for (const auto& partition : by_step[step]) turn.asked.push_back({partition, partition->BeginRequest()});
    if (step == static_cast<size_t>(Cursor::Step::kCheckEpoch)) return CheckEpochs(std::move(turn));
    if (step == static_cast<size_t>(Cursor::Step::kFindStart)) return FindStarts(std::move(turn));
    // Kafka 3.6 and 3.7 cancel a read from tiered storage at the end of the wait.
    const bool starved = std::ranges::any_of(by_step[step], &CopiedPartition::starved);
    return Fetch(std::move(turn), idle || starved ? kIdleWait : busy_wait);
  }
  resting_ |= !idle;
  Schedule(idle, idle ? kIdleWait : busy_wait);
}

void SourceFetcher::CheckEpochs(Turn turn) {
  protocol::OffsetForLeaderEpochRequest request{.replica_id = -1};
  for (const auto& [partition, number] : turn.asked) {
    const TopicPartition& name = partition->name();
    if (request.topics.empty() || request.topics.back().topic != name.topic) request.topics.push_back({name.topic});
    request.topics.back().partitions.push_back(
        {name.partition, partition->source_epoch().value(), partition->replica()->log()->last_epoch().value()});
  }
  auto done = [this, turn = std::move(turn)](const auto& response, ReceiveBuffer*) {
    if (!response.ok()) return End(turn, response.status());
    for (const auto& topic : response->topics) {
      for (const auto& answer : topic.partitions) {
        if (CopiedPartition* const partition = turn.Answered(topic.topic, answer.partition)) partition->Take(answer);
      }
    }
    End(turn, absl::OkStatus(), response->throttle_time_ms);
  };
  context_.source->Call(broker_, std::move(request), scope_.Bind(std::move(done)));
}

void SourceFetcher::FindStarts(Turn turn) {
  constexpr int64_t kEarliest = -2;
  protocol::ListOffsetsRequest request;
  for (const auto& [partition, number] : turn.asked) {
    const TopicPartition& name = partition->name();
    if (request.topics.empty() || request.topics.back().name != name.topic) request.topics.push_back({name.topic});
    request.topics.back().partitions.push_back({name.partition, partition->source_epoch().value(), kEarliest});
  }
  auto done = [this, turn = std::move(turn)](const auto& response, ReceiveBuffer*) {
    if (!response.ok()) return End(turn, response.status());
    for (const auto& topic : response->topics) {
      for (const auto& answer : topic.partitions) {
        if (CopiedPartition* const partition = turn.Answered(topic.name, answer.partition_index))
          partition->Take(answer);
      }
    }
    End(turn, absl::OkStatus(), response->throttle_time_ms);
  };
  context_.source->Call(broker_, std::move(request), scope_.Bind(std::move(done)));
}

void SourceFetcher::Fetch(Turn turn, absl::Duration wait) {
  const int64_t rate = context_.link().throttle;
  const int64_t bytes = single_batches_ ? 1 : line_bytes_;
  protocol::FetchRequest request{.max_wait_ms = static_cast<int32_t>(absl::ToInt64Milliseconds(wait)),
                                 .min_bytes = 1,
                                 .max_bytes = static_cast<int32_t>(rate > 0 ? std::min(rate / 4 + 1, bytes) : bytes)};
  request.for_link = true;
  std::vector<const CopiedPartition*> order;
  order.reserve(turn.asked.size());
  for (const Asked& one : turn.asked) order.push_back(one.partition.get());
  // The source fills the response in this order, and only the first batch may exceed the limits.
  if (!turn.idle) std::ranges::stable_sort(order, {}, &CopiedPartition::served_at);
  for (const CopiedPartition* const partition : order) {
    const std::string& topic = partition->name().topic;
    if (request.topics.empty() || request.topics.back().topic != topic)
      request.topics.push_back({topic, partition->source_id()});
    request.topics.back().partitions.push_back(partition->NextFetch());
  }
  auto done = [this, turn = std::move(turn), asked_ms = context_.clock->WallMillis()](const auto& response,
                                                                                      ReceiveBuffer* buffer) {
    response.ok() ? TakeFetch(turn, *response, buffer, asked_ms) : End(turn, response.status());
  };
  context_.source->Call(broker_, std::move(request), scope_.Bind(std::move(done)));
}

void SourceFetcher::TakeFetch(const Turn& turn, const protocol::FetchResponse& response, ReceiveBuffer* buffer,
                              int64_t asked_ms) {
  if (response.error_code != 0) return End(turn, absl::UnavailableError(FaultOf("Fetch", response.error_code).detail));
  std::map<TopicId, const std::string*> names;
  for (const Asked& one : turn.asked) names.try_emplace(one.partition->source_id(), &one.partition->name().topic);
  size_t bytes = 0, cut = 0;
  for (const auto& topic : response.responses) {
    for (const auto& answer : topic.partitions) {
      bytes += answer.records.value_or("").size();
      if (line_bytes_ < kLinkResponseBytes) cut += BytesOfCutBatch(answer.records.value_or(""));
    }
  }
  const absl::Duration took = context_.clock->Monotonic() - turn.began_at;
  if (!turn.idle) slow_ = took > kLinkResponseTime / 2;
  if (!turn.idle || bytes > 0) FitToLine(took, bytes, cut);
  for (const auto& topic : response.responses) {
    const bool by_id = !topic.topic_id.empty() && names.contains(topic.topic_id);
    const std::string& name = by_id ? *names.at(topic.topic_id) : topic.topic;
    for (const auto& answer : topic.partitions) {
      if (CopiedPartition* const partition = turn.Answered(name, answer.partition_index))
        partition->Take(answer, buffer, asked_ms, bytes);
    }
  }
  if (const auto rate = static_cast<double>(context_.link().throttle); rate > 0)
    throttle_.Take("", rate, static_cast<double>(bytes), context_.clock->Monotonic());
  End(turn, absl::OkStatus(), response.throttle_time_ms);
}

void SourceFetcher::FitToLine(absl::Duration took, size_t bytes, size_t cut) {
  // A small response that came in time says nothing about the line.
  if (bytes >= static_cast<size_t>(line_bytes_) / 2 || took > kLinkResponseTime) {
    const double fitting =
        static_cast<double>(bytes) * absl::FDivDuration(kLinkResponseTime, std::max(took, kBusyInterval));
    line_bytes_ = std::clamp(static_cast<int64_t>(fitting), kLinkResponseBytesMin, kLinkResponseBytes);
  }
  // A cut batch is sent again. A round trip for each batch costs less if that wastes an eighth of the line.
  single_batches_ =
      line_bytes_ < kLinkResponseBytes && (single_batches_ ? bytes : cut) > static_cast<size_t>(line_bytes_) / 8;
}

void SourceFetcher::End(const Turn& turn, const absl::Status& status, int32_t throttle_ms) {
  for (const auto& [partition, request] : turn.asked) {
    // A response over the source's quota is empty.
    if (throttle_ms > 0 || !partition->Awaits(request)) continue;
    partition->Fail(
        FaultOf(status.ok() ? absl::DataLossError("the source's response leaves the partition out") : status));
  }
  const auto is_busy = [this](const Asked& one) {
    return !one.partition->idle() && one.partition->source_broker() == broker_;
  };
  if (turn.idle && resting_ && throttle_ms <= 0 && std::ranges::any_of(turn.asked, is_busy)) {
    resting_ = false;
    Schedule(/*idle=*/false, absl::ZeroDuration());
  }
  const absl::Duration rest = turn.began_at + (turn.idle ? kIdleInterval : kBusyInterval) - context_.clock->Monotonic();
  Schedule(turn.idle, std::max(rest, absl::Milliseconds(std::clamp(throttle_ms, 0, kSourceThrottleMsMax))));
}

void SourceFetcher::CheckInvariants() const {
  SYNOD_CHECK(broker_ > kNoBroker);
  for (size_t i = 0; i < partitions_.size(); ++i) {
    const CopiedPartition& partition = *partitions_[i];
    SYNOD_CHECK(i == 0 || partitions_[i - 1]->name() < partition.name()) << partition.name().ToString();
    SYNOD_CHECK(partition.source_broker() == broker_ || partition.source_broker() == kNoBroker)
        << partition.name().ToString() << " is with the fetcher of another broker";
  }
}

}  // namespace synod::broker::links
