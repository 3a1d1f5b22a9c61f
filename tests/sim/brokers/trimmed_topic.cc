#include "tests/sim/brokers/trimmed_topic.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/replication/follower.h"

namespace synod::sim {

using broker::protocol::DeleteRecordsRequest;
using broker::protocol::DeleteRecordsResponse;
using broker::replication::Partition;

namespace {

// Of SimProducer, with a batch header.
constexpr int64_t kLargestRecordBytes = 500;

}  // namespace

TrimmedTopic::TrimmedTopic(const RunParts& parts, NodeNumber self, absl::Duration pause, bool by_time)
    : parts_(parts),
      pause_(pause),
      by_time_(by_time),
      client_(parts.world, parts.network, self, static_cast<int>(parts.brokers->size())),
      producer_(parts.world, parts.network, self, client_.brokers(), parts.truth,
                {.partition = partition_,
                 .promise = Promise::kAtLeastOnce,
                 .think = absl::Milliseconds(50),
                 .on_timed_batch = [this](int64_t offset, int64_t timestamp) {
                   if (by_time_) timestamps_[offset] = timestamp;
                 }}) {}

std::map<std::string, std::string> TrimmedTopic::Settings() const {
  return {{by_time_ ? "retention.ms" : "retention.bytes",
           absl::StrCat(by_time_ ? kTrimmedRetentionMs : kTrimmedRetentionBytes)},
          {"segment.bytes", absl::StrCat(kTrimmedSegmentBytes)}};
}

void TrimmedTopic::Start() {
  producer_.Start();
  if (!by_time_) DeleteLater();
  Tick();
}

void TrimmedTopic::Stop() {
  stopped_ = true;
  producer_.Drain();
}

void TrimmedTopic::DeleteLater() {
  const auto most_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(pause_));
  client_.After(absl::Milliseconds(client_.random().Between(10, most_ms)), [this] {
    if (!stopped_) client_.Refresh([this] { Delete(); });
  });
}

void TrimmedTopic::Delete() {
  const auto leader = client_.LeaderOf(partition_);
  const int64_t offset = parts_.truth->acknowledged_end(partition_) - static_cast<int64_t>(client_.random().Below(20));
  if (!leader.has_value() || offset <= 0) return DeleteLater();
  requested_ = std::max(requested_, offset);
  DeleteRecordsRequest request;
  request.topics = {{partition_.topic, {{partition_.partition, offset}}}};
  request.timeout_ms = 1500;
  client_.calls().Call(
      leader->broker, kWorkLane, request, 2, absl::Seconds(2),
      [this, offset, generation = generation_](const absl::StatusOr<const DeleteRecordsResponse*>& answer) {
        DeleteLater();
        if (!answer.ok() || (*answer)->topics.at(0).partitions.at(0).error_code != 0) return;
        ++(*parts_.counts)["deletions of records answered"];
        if (generation == generation_) answered_ = std::max(answered_, offset);
      });
}

void TrimmedTopic::Tick() {
  client_.After(absl::Milliseconds(10), [this] { Tick(); });
  uint64_t rollbacks = 0;
  for (const auto& each : *parts_.brokers) rollbacks += each->counts().rolled_back;
  if (std::exchange(rollbacks_, rollbacks) != rollbacks && mixed_) {
    answered_ = 0;
    ++generation_;
  }
  const auto state = parts_.judge->states().states().find(partition_);
  if (state == parts_.judge->states().states().end()) return;
  for (const auto& each : *parts_.brokers)
    highest_end_ = std::max(highest_end_, each->durability().HighestEnd(parts_.judge->IdOf(partition_), 0));
  for (const broker::BrokerId id : state->second.isr) CheckReplica(parts_.broker(id), state->second);
}

void TrimmedTopic::CheckReplica(const SimBroker& host, const StateJudge::PartitionState& state) {
  const Partition* const replica = host.Find(partition_);
  if (replica == nullptr || replica->epoch() != state.leader_epoch) return;
  if (replica->role() != Partition::Role::kLeader && !replica->follower().IsReadable()) return;
  const int64_t start = replica->log()->start_offset();
  if (start < answered_) {
    parts_.truth->Violated(absl::StrCat(partition_.ToString(), ": broker ", host.id(), " serves from offset ", start,
                                        ", but a deletion below ", answered_, " was answered"));
  }
  if (replica->directory()->log_files()->space()->full()) dropped_ = std::max(dropped_, start);
  if (start <= std::max(requested_, highest_start_)) return;
  highest_start_ = start;
  if (by_time_) return CheckAges(host, start);
  ++(*parts_.counts)["logs shortened by retention"];
  if ((highest_end_ - start) * kLargestRecordBytes < kTrimmedRetentionBytes) {
    parts_.truth->Violated(absl::StrCat(partition_.ToString(), ": broker ", host.id(), " keeps only the offsets ",
                                        start, " to ", highest_end_, ", which is less than retention.bytes"));
  }
}

void TrimmedTopic::CheckAges(const SimBroker& host, int64_t start) {
  ++(*parts_.counts)["logs shortened by age"];
  const int64_t now_ms = kSimEpochMs + absl::ToInt64Milliseconds(client_.now());
  while (!timestamps_.empty() && timestamps_.begin()->first < start) {
    const auto [offset, timestamp] = *timestamps_.begin();
    timestamps_.erase(timestamps_.begin());
    if (now_ms - timestamp >= kTrimmedRetentionMs) continue;
    parts_.truth->Violated(absl::StrCat(partition_.ToString(), ": broker ", host.id(), " has erased offset ", offset,
                                        " at the age of ", now_ms - timestamp, " ms, before retention.ms (B42)"));
  }
}

std::string TrimmedTopic::WhyNotQuiet() const {
  if (!producer_.Idle()) return producer_.ToString();
  const int64_t most_bytes = by_time_ ? 0 : kTrimmedRetentionBytes + 2 * kTrimmedSegmentBytes;
  for (const auto& each : *parts_.brokers) {
    const Partition* const replica = each->Find(partition_);
    if (replica != nullptr && replica->log()->size_bytes() > most_bytes)
      return absl::StrCat("broker ", each->id(), " does not apply the retention of ", partition_.ToString());
  }
  return "";
}

}  // namespace synod::sim
