#include "broker/replication/replica_repair.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/protocol/peer_client.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kRangeTimeout = absl::Seconds(5);
constexpr absl::Duration kPauseAfterFailedRound = absl::Milliseconds(500);
// Of one broker. Each answer has about a megabyte.
constexpr int kMaxRangesInFlight = 8;
constexpr absl::Duration kPauseForOtherRepairs = absl::Milliseconds(50);

}  // namespace

bool ReplicaRepair::IsInForce() const {
  return cluster::IsInForce(partition_.directory()->image(), cluster::kRepairFeature);
}

bool ReplicaRepair::HasGivenUp() const {
  const std::optional<log::OffsetRange> range = partition_.log()->RepairableRange();
  return !range.has_value() || refused_ == std::pair(partition_.epoch(), range->from) || !IsInForce();
}

bool ReplicaRepair::IsPromising() const {
  return !failed_ && partition_.log()->damaged_end() <= partition_.high_watermark() && !HasGivenUp();
}

void ReplicaRepair::Reset() {
  round_.reset();
  refused_.reset();
  failed_ = false;
  repaired_from_ = -1;
}

protocol::ReadRangeRequest ReplicaRepair::RequestFor(const log::OffsetRange& range) const {
  return {.topic_id = partition_.topic_id(),
          .partition = partition_.name().partition,
          .from_offset = range.from,
          .to_offset = range.to,
          .rewound_in = partition_.log()->rewind_state().rewound_in};
}

std::vector<BrokerId> ReplicaRepair::Sources() const {
  const cluster::ClusterImage& image = partition_.directory()->image();
  const cluster::PartitionInfo* const info = image.partition(partition_.name());
  if (info == nullptr || !image.trusted(partition_.name())) return {};
  std::vector<BrokerId> sources = info->replicas;
  if (info->state.has_value()) {
    for (const BrokerId id : info->state->isr) {
      if (!Contains(sources, id)) sources.push_back(id);
    }
  }
  std::erase_if(sources, [&](BrokerId id) { return id == surroundings_.options->id || image.broker(id) == nullptr; });
  std::ranges::stable_partition(sources, [this](BrokerId id) { return id != partition_.leader(); });
  return sources;
}

void ReplicaRepair::Begin() {
  if (round_ != nullptr) return;
  if (partition_.log()->damaged_from() < 0) return Reset();
  if (!partition_.log()->RepairableRange().has_value() || !IsInForce()) return;
  round_ = std::make_unique<TaskScope>();
  unasked_ = Sources();
  // Not within this call, because the end of a round calls the partition.
  partition_.directory()->loop()->Post(round_->Bind([this] { AskNext(); }));
}

void ReplicaRepair::AskNext() {
  if (partition_.retired() || !partition_.directory()->is_open()) return Reset();
  const std::optional<log::OffsetRange> range = partition_.log()->RepairableRange();
  if (!range.has_value() || unasked_.empty()) return EndRound(/*failed=*/range.has_value());
  if (surroundings_.ranges_in_flight.use_count() > kMaxRangesInFlight)
    return partition_.directory()->loop()->PostAfter(kPauseForOtherRepairs, round_->Bind([this] { AskNext(); }));
  const BrokerId source = unasked_.back();
  unasked_.pop_back();
  surroundings_.peers->Call(source, RequestFor(*range), 0, kRangeTimeout,
                            round_->Bind([this, source, from = range->from, counted = surroundings_.ranges_in_flight](
                                             const Answer& answer) { OnAnswer(source, from, answer); }));
}

void ReplicaRepair::OnAnswer(BrokerId source, int64_t from, const Answer& answer) {
  if (partition_.retired() || !partition_.directory()->is_open()) return Reset();
  const std::optional<log::OffsetRange> range = partition_.log()->RepairableRange();
  // The start has risen, or a read has found earlier damage.
  if (!range.has_value() || range->from != from) return EndRound(/*failed=*/false);
  const ErrorCode error = answer.ok() ? static_cast<ErrorCode>((*answer)->error_code) : ErrorCode::kRequestTimedOut;
  bool differs = error == ErrorCode::kOffsetOutOfRange;
  if (error == ErrorCode::kNone) {
    const absl::Status status = replica_log_.Repair((*answer)->records.value_or(""));
    if (partition_.retired() || round_ == nullptr) return;  // a disk error has closed it
    if (status.ok()) {
      repaired_from_ = repaired_from_ < 0 ? from : std::min(repaired_from_, from);
      if (partition_.log()->damaged_from() < 0) {
        surroundings_.events->Add(
            {partition_.name().ToString(), "repaired corrupt records",
             absl::StrCat("from offset ", repaired_from_, ", the last with the copy of broker ", source.value()),
             true});
      }
      return partition_.Sync(round_->Bind([this] { EndRound(/*failed=*/false); }));
    }
    differs = absl::IsFailedPrecondition(status);
  }
  if (differs && source == partition_.leader()) refused_ = {partition_.epoch(), from};
  AskNext();
}

// The partition may now leave the ISR or rejoin it, and that may reset this object.
void ReplicaRepair::EndRound(bool failed) {
  failed_ |= failed;
  const auto go_on = [this] {
    round_.reset();
    if (partition_.retired() || !partition_.directory()->is_open()) return;
    if (partition_.role() == Partition::Role::kFollower) surroundings_.on_moved(&partition_);
    partition_.CheckInSync();
  };
  partition_.directory()->loop()->PostAfter(failed ? kPauseAfterFailedRound : absl::ZeroDuration(),
                                            round_->Bind(go_on));
  if (failed) partition_.CheckInSync();
}

void ReplicaRepair::AskLeaderToVerify() {
  if (!IsInForce() || std::exchange(asking_leader_, true)) return;
  surroundings_.peers->Call(partition_.leader(), RequestFor({}), 0, kRangeTimeout,
                            scope_.Bind([this](const Answer&) { asking_leader_ = false; }));
}

}  // namespace synod::broker::replication
