#include "broker/replication/replica_repair.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/log/range_repair.h"
#include "broker/protocol/peer_client.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/loss_reports.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kVerifyTimeout = absl::Seconds(5);
constexpr absl::Duration kPauseBetweenRounds = absl::Milliseconds(500);
constexpr absl::Duration kPauseAfterChange = absl::Milliseconds(10);

}  // namespace

bool ReplicaRepair::IsInForce() const {
  return cluster::IsInForce(partition_.directory()->image(), cluster::kRepairFeature);
}

bool ReplicaRepair::KeepsRole() const {
  if (!IsInForce()) return false;
  if (partition_.role() != Partition::Role::kLeader) return true;
  const std::vector<Gap> gaps = gaps_.empty() ? gaps_ : Gaps();
  return !log().end_in_doubt() && (gaps.empty() || (!failed_ && gaps.back().range.to <= partition_.high_watermark()));
}

bool ReplicaRepair::MayFindUncommittedGap() const {
  const std::optional<log::OffsetRange> damage = log().NextDamage(partition_.high_watermark());
  return damage.has_value() && KeepsRole();
}

void ReplicaRepair::OnLeading() {
  if (!gaps_.empty() || !found_.empty()) Reset();
  Begin();
}

void ReplicaRepair::Reset() {
  fetch_.Cancel();
  round_.reset();
  gaps_.clear();
  found_.clear();
  accepted_.clear();
  obstacle_.clear();
  failed_ = false;
  repaired_from_ = -1;
}

void ReplicaRepair::AskLeaderToVerify() {
  if (!IsInForce() || std::exchange(asking_leader_, true)) return;
  const protocol::ReadRangeRequest nothing{.topic_id = partition_.topic_id(), .partition = partition_.name().partition};
  surroundings_.peers->Call(
      partition_.leader(), nothing, 0, kVerifyTimeout,
      scope_.Bind([this](const absl::StatusOr<const protocol::ReadRangeResponse*>&) { asking_leader_ = false; }));
}

// ---- rounds ----

// A segment with a bad sector is no damage, because it may become readable again. It is replaced whole or not at all.
std::optional<log::OffsetRange> ReplicaRepair::NextWanted(int64_t offset) const {
  const std::optional<log::OffsetRange> damage = log().NextDamage(offset);
  const auto segment = partition_.damage().gave_up_segment() ? log().unreadable_segment() : std::nullopt;
  if (!segment.has_value()) return damage;
  const log::OffsetRange whole{std::max(segment->base_offset, log().start_offset()), segment->end_offset};
  const bool first =
      offset <= whole.from && whole.from < whole.to && (!damage.has_value() || whole.from <= damage->from);
  return first ? whole : damage;
}

void ReplicaRepair::Begin() {
  if (round_ != nullptr) return;
  if (!NextWanted(0).has_value()) return Reset();
  if (!IsInForce() || partition_.retired() || !partition_.directory()->is_open()) return;
  round_ = std::make_unique<TaskScope>();
  cursor_ = 0;
  found_.clear();
  failing_ = false;
  // A checkpoint lists the damage before its bytes change. Not within this call, because a round calls the partition.
  partition_.directory()->loop()->Post(round_->Bind([this] {
    if (partition_.retired() || !partition_.directory()->is_open()) return Reset();
    partition_.Sync(round_->Bind([this] { NextRange(); }));
  }));
}

void ReplicaRepair::NextRange() {
  if (partition_.retired() || !partition_.directory()->is_open() || partition_.broken()) return Reset();
  const cluster::ClusterImage& image = partition_.directory()->image();
  const cluster::PartitionInfo* const info = image.partition(partition_.name());
  const std::optional<log::OffsetRange> range = NextWanted(cursor_);
  if (!range.has_value() || info == nullptr || !image.trusted(partition_.name())) return EndRound();
  range_ = *range;
  gap_ = {range_, info->replicas, surroundings_.clock->Monotonic()};
  for (const BrokerId id : info->state.has_value() ? info->state->isr : std::vector<BrokerId>()) {
    if (!Contains(gap_.unheard, id)) gap_.unheard.push_back(id);
  }
  std::erase(gap_.unheard, surroundings_.options->id);
  unasked_ = gap_.unheard;
  std::erase_if(unasked_, [&](BrokerId id) { return image.broker(id) == nullptr || Contains(info->offline, id); });
  for (const BrokerId first : {partition_.leader(), last_source_})
    std::ranges::stable_partition(unasked_, [first](BrokerId id) { return id != first; });
  AskNext();
}

void ReplicaRepair::AskNext() {
  if (unasked_.empty()) return OnNobodyDelivered();
  const BrokerId source = unasked_.back();
  unasked_.pop_back();
  fetch_.Fetch(source, range_, [this, source](const RangeFetch::Outcome& outcome) { OnFetched(source, outcome); });
}

void ReplicaRepair::OnFetched(BrokerId source, const RangeFetch::Outcome& outcome) {
  if (partition_.retired() || !partition_.directory()->is_open() || partition_.broken()) return Reset();
  switch (outcome.result) {
    case RangeFetch::Result::kWritten:
      last_source_ = source;
      // What no replica had comes as a filler, which says nothing about this disk.
      if (std::ranges::none_of(gaps_, [this](const Gap& gap) {
            return gap.unheard.empty() && gap.range.from <= range_.from && range_.to <= gap.range.to;
          })) {
        repaired_from_ = repaired_from_ < 0 ? range_.from : std::min(repaired_from_, range_.from);
      }
      return NextRange();
    case RangeFetch::Result::kChanged:
      cursor_ = 0;
      found_.clear();
      return partition_.directory()->loop()->PostAfter(
          kPauseAfterChange, round_->Bind([this] { partition_.Sync(round_->Bind([this] { NextRange(); })); }));
    case RangeFetch::Result::kLacks:
      std::erase(gap_.unheard, source);
      if (source == partition_.leader()) gap_.leader_has_to = fetch_.delivered_to();
      gap_.range.to = std::min(gap_.range.to, outcome.lacks_to);
      break;
    case RangeFetch::Result::kFailed:
      break;
  }
  AskNext();
}

void ReplicaRepair::OnNobodyDelivered() {
  const int64_t from = gap_.range.from;
  const auto accepted =
      std::ranges::find_if(accepted_, [from](const auto& range) { return range.from <= from && from < range.to; });
  if (accepted == accepted_.end()) return AddGap();
  const log::OffsetRange given_up{from, std::min(gap_.range.to, accepted->to)};
  if (!ReportCorruptRecords(partition_, given_up.from, given_up.to, /*accepted=*/true)) return AddGap();
  fetch_.Fill(given_up, [this, given_up](const RangeFetch::Outcome& outcome) {
    obstacle_ = std::string(outcome.why.message());
    if (!obstacle_.empty()) return AddGap();
    if (outcome.result != RangeFetch::Result::kWritten) return OnFetched(kNoBroker, outcome);
    surroundings_.events->Add({partition_.name().ToString(), "gave up lost records at an operator's command",
                               absl::StrCat("offsets ", given_up.from, " to ", given_up.to - 1), true});
    NextRange();
  });
}

void ReplicaRepair::AddGap() {
  for (const Gap& known : gaps_) {
    if (known.range.to == gap_.range.to && known.unheard == gap_.unheard) gap_.since = known.since;
  }
  if (const Leadership* const leadership = partition_.leadership()) {
    const cluster::ClusterImage& image = partition_.directory()->image();
    failing_ |= std::ranges::any_of(gap_.unheard, [&](BrokerId id) {
      return Contains(leadership->state().isr, id) && image.broker(id) != nullptr;
    });
  }
  found_.push_back(gap_);
  cursor_ = gap_.range.to;
  NextRange();
}

// The partition may now resign, and that may reset this object.
void ReplicaRepair::EndRound() {
  gaps_ = std::exchange(found_, {});
  failed_ = failing_;
  if (repaired_from_ >= 0) {
    ++partition_.directory()->repairs()->count;
    surroundings_.events->Add({partition_.name().ToString(), "repaired corrupt records",
                               absl::StrCat("from offset ", std::exchange(repaired_from_, -1),
                                            ", the last with the copy of broker ", last_source_.value()),
                               true});
  }
  const bool damaged = NextWanted(0).has_value();
  partition_.directory()->loop()->PostAfter(damaged ? kPauseBetweenRounds : absl::ZeroDuration(), round_->Bind([this] {
    round_.reset();
    if (!partition_.retired() && partition_.directory()->is_open()) partition_.CheckInSync();
  }));
  if (damaged) partition_.CheckInSync();
}

// ---- gaps ----

std::vector<Gap> ReplicaRepair::Gaps() const {
  std::vector<Gap> present;
  for (Gap gap : gaps_) {
    const std::optional<log::OffsetRange> damage = log().NextDamage(gap.range.from);
    if (!damage.has_value() || damage->from >= gap.range.to) continue;
    gap.range = {damage->from, std::min(damage->to, gap.range.to)};
    present.push_back(std::move(gap));
  }
  return present;
}

std::optional<Gap> ReplicaRepair::GapAt(int64_t offset) const {
  const std::optional<log::OffsetRange> damage = log().NextDamage(offset);
  if (!damage.has_value()) return std::nullopt;
  for (Gap& gap : Gaps()) {
    if (gap.range.from > damage->from || gap.range.to <= damage->from) continue;
    gap.range.from = damage->from;
    return gap;
  }
  return std::nullopt;
}

bool ReplicaRepair::IsPendingFrom(int64_t offset) const {
  while (log().NextDamage(offset).has_value() && IsInForce()) {
    const std::optional<Gap> gap = GapAt(offset);
    if (!gap.has_value() || !HasLasted(*gap)) return true;
    offset = gap->range.to;
  }
  return false;
}

std::optional<int64_t> ReplicaRepair::LeaderLacksBadSegmentFrom() const {
  const auto segment = partition_.damage().gave_up_segment() ? log().unreadable_segment() : std::nullopt;
  if (!segment.has_value()) return std::nullopt;
  for (const Gap& gap : gaps_) {
    const bool is_segment = gap.range.from == std::max(segment->base_offset, log().start_offset());
    if (is_segment && gap.leader_has_to >= 0 && !Contains(gap.unheard, partition_.leader()) && HasLasted(gap))
      return gap.leader_has_to;
  }
  return std::nullopt;
}

bool ReplicaRepair::HasLasted(const Gap& gap) const {
  const cluster::PartitionInfo* const info = partition_.directory()->image().partition(partition_.name());
  if (info == nullptr) return false;
  return info->replicas.size() == 1 ||
         surroundings_.clock->Monotonic() - gap.since >= surroundings_.options->replica_lag_time_max;
}

std::string ReplicaRepair::PlaceholderAt(int64_t offset) const {
  const std::optional<Gap> gap = GapAt(offset);
  const Leadership* const leadership = partition_.leadership();
  if (!gap.has_value() || leadership == nullptr || (!KeepsRole() && leadership->CanResign()) ||
      !cluster::IsInForce(partition_.directory()->image(), cluster::kGapsFeature)) {
    return "";
  }
  // Whoever passes the gap may commit it, while an heir whose log ends before it would make it go away.
  const int64_t held_from = std::max(partition_.high_watermark(), log().damage().back().from);
  if (gap->range.from >= held_from && leadership->MayGetHeir()) return "";
  // A new replica that passes the gap completes a reassignment, unless the controller knows of the gap by then (B21).
  const cluster::ClusterImage& image = partition_.directory()->image();
  const cluster::PartitionInfo* const info = image.partition(partition_.name());
  const cluster::BrokerInfo* const self = image.broker(surroundings_.options->id);
  if (info != nullptr && !info->removing.empty() && (self == nullptr || self->disks.gaps.replicas == 0)) return "";
  return log().repair().PlaceholderFor(gap->range);
}

void ReplicaRepair::Accept(const log::OffsetRange& range) {
  if (std::ranges::find(accepted_, range) == accepted_.end()) accepted_.push_back(range);
  obstacle_.clear();
  Begin();
}

}  // namespace synod::broker::replication
