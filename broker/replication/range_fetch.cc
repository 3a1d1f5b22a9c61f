#include "broker/replication/range_fetch.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/range_repair.h"
#include "broker/log/read_error.h"
#include "broker/protocol/peer_client.h"
#include "broker/replication/log_damage.h"

namespace synod::broker::replication {
namespace {

using Draft = log::SegmentDraft::State;

constexpr absl::Duration kRangeTimeout = absl::Seconds(5);
// Of one broker. Each answer has about a megabyte.
constexpr int kMaxRangesInFlight = 8;
constexpr absl::Duration kRepairPoll = absl::Milliseconds(50);

}  // namespace

void RangeFetch::Start(BrokerId source, const log::OffsetRange& range, Done done) {
  source_ = source;
  range_ = range;
  next_ = range.from;
  done_ = std::move(done);
  attempt_ = std::make_unique<TaskScope>();
}

void RangeFetch::Fetch(BrokerId source, const log::OffsetRange& range, Done done) {
  Start(source, range, std::move(done));
  if (replaced_.source == source) next_ = std::min(std::max(replaced_.to, log().start_offset()), range.from);
  After(absl::ZeroDuration(), &RangeFetch::Ask);
}

void RangeFetch::Fill(const log::OffsetRange& gap, Done done) {
  Start(kNoBroker, gap, std::move(done));
  After(absl::ZeroDuration(), &RangeFetch::BuildFiller);
}

void RangeFetch::Cancel() {
  replaced_ = {};
  done_ = nullptr;
  if (std::exchange(attempt_, nullptr) != nullptr && partition_.directory()->is_open()) log().repair().DropDraft();
}

void RangeFetch::After(absl::Duration pause, void (RangeFetch::*step)()) {
  partition_.directory()->loop()->PostAfter(pause, attempt_->Bind([this, step] {
    if (!EndIfClosed()) (this->*step)();
  }));
}

bool RangeFetch::EndIfClosed() {
  if (!partition_.retired() && partition_.directory()->is_open() && replica_log_.Intact()) return false;
  attempt_.reset();
  std::exchange(done_, nullptr)({.why = absl::UnavailableError("the replica is offline")});
  return true;
}

void RangeFetch::End(const Outcome& outcome) {
  if (EndIfClosed()) return;
  log().repair().DropDraft();
  attempt_.reset();
  std::exchange(done_, nullptr)(outcome);
}

// ---- another replica ----

void RangeFetch::Ask() {
  if (surroundings_.ranges_in_flight.use_count() > kMaxRangesInFlight) return After(kRepairPoll, &RangeFetch::Ask);
  const protocol::ReadRangeRequest request{.topic_id = partition_.topic_id(),
                                           .partition = partition_.name().partition,
                                           .from_offset = next_,
                                           .to_offset = range_.to,
                                           .rewound_in = log().rewind_state().rewound_in,
                                           .last_epoch = log().last_epoch().value(),
                                           .cleaned_offset = log().repair().RequiredCleanedOffset(next_)};
  surroundings_.peers->Call(
      source_, request, 0, kRangeTimeout,
      attempt_->Bind([this, counted = surroundings_.ranges_in_flight](const absl::StatusOr<const Answer*>& answer) {
        if (!answer.ok()) return End({.why = answer.status()});
        if (!EndIfClosed()) OnAnswer(**answer);
      }));
}

// Two logs that have records of one leader epoch are the same up to where the shorter one ends that epoch.
int64_t RangeFetch::ProvenTo(const Answer& answer) const {
  const LeaderEpoch epoch(answer.epoch);
  const int64_t own_end = log().EndOfEpoch(epoch).end_offset;
  return own_end > 0 && log().EpochAt(own_end - 1) == epoch ? std::min(own_end, answer.epoch_end_offset) : 0;
}

void RangeFetch::OnAnswer(const Answer& answer) {
  const auto error = static_cast<ErrorCode>(answer.error_code);
  if (error != ErrorCode::kNone) {
    if (answer.to_offset > next_) return OnLacking(next_ < range_.from ? range_.to : answer.to_offset);
    return End({.why = absl::UnavailableError(std::string(ErrorCodeName(error)))});
  }
  const int64_t proven_to = ProvenTo(answer);
  // After an unclean election it may have removed records in favour of ones that were given up.
  if (proven_to < std::min({answer.compacted_offset, answer.end_offset, log().end_offset()}) &&
      next_ < answer.compacted_offset)
    return OnLacking(range_.to);
  const bool from_start = log().repair().NeedsEarlierRecords(range_, answer.purged_offset);
  if (from_start && answer.intact_from > log().start_offset()) return OnLacking(range_.to);
  const Replaced wanted = from_start ? Replaced{source_, answer.purged_offset, 0} : Replaced();
  if (wanted.source != replaced_.source || wanted.purged_offset != replaced_.purged_offset) {
    replaced_ = wanted;
    log().repair().DropDraft();
    const int64_t first = from_start ? log().start_offset() : range_.from;
    if (std::exchange(next_, first) != first) return Ask();
  }
  log::RangeCopy copy{.range = {next_, answer.to_offset},
                      .batches = answer.records.value_or(""),
                      .proven_to = proven_to,
                      .cleaned_offset = answer.cleaned_offset,
                      .purged_offset = answer.purged_offset,
                      .compacted_offset = answer.compacted_offset};
  for (const auto& each : answer.uncommitted)
    copy.uncommitted.push_back({each.producer_id, each.first_offset, each.marker_offset});
  // A broker that knows only uncompacted ranges sends nothing but their batches.
  if (answer.to_offset == 0) return End({.why = absl::UnavailableError("the broker needs an upgrade")});
  partition_.directory()->repairs()->bytes += copy.batches.size();
  Write(copy);
}

// What it has sent so far is kept.
void RangeFetch::OnLacking(int64_t to) {
  if (log().repair().draft() != Draft::kOpen) return End({Result::kLacks, std::min(to, range_.to)});
  if (const absl::Status status = log().repair().CompleteDraft(); !status.ok()) {
    log().repair().DropDraft();
    // The rest of a bad segment cannot be kept, so a part of it is as good as nothing.
    if (log::IsReadError(status) && partition_.damage().gave_up_segment()) return End({Result::kLacks, range_.to});
    return OnRefused(status);
  }
  AwaitInstall();
}

// ---- a filler ----

void RangeFetch::BuildFiller() {
  absl::StatusOr<log::GapFiller> filler = log().repair().PlanFiller(range_);
  if (!filler.ok()) return OnRefused(filler.status());
  auto done = attempt_->Bind([this](const absl::StatusOr<std::string>& batches) {
    if (!batches.ok()) return End({.why = batches.status()});
    if (!EndIfClosed())
      Write({.range = range_, .batches = *batches, .proven_to = INT64_MAX, .cleaned_offset = INT64_MAX});
  });
  partition_.directory()->volume().worker->Post(
      [filler = *std::move(filler), loop = partition_.directory()->loop(), done = std::move(done)]() mutable {
        loop->Post([batches = filler.Build(), done = std::move(done)]() mutable { done(batches); });
      });
}

// ---- writing ----

void RangeFetch::Write(const log::RangeCopy& copy) {
  replica_log_.OnRewrite();
  const absl::StatusOr<int64_t> written = log().repair().Write(copy, range_.to);
  if (!written.ok()) return OnRefused(written.status());
  next_ = *written;
  if (log().repair().draft() == Draft::kNone) return partition_.Sync(attempt_->Bind([this] { OnDurable(); }));
  if (log().repair().draft() != Draft::kOpen) return AwaitInstall();
  source_ == kNoBroker ? OnLacking(range_.to) : Ask();
}

void RangeFetch::OnRefused(const absl::Status& status) {
  if (absl::IsFailedPrecondition(status) && source_ != kNoBroker) return OnLacking(range_.to);
  if (absl::IsAborted(status)) return End({Result::kChanged});
  if (absl::IsNotFound(status) && !partition_.damage().OnFileMissing(next_)) return End({.why = status});
  if (absl::IsNotFound(status)) return End({Result::kChanged});
  const bool harmless = absl::IsInvalidArgument(status) || absl::IsUnavailable(status) ||
                        absl::IsFailedPrecondition(status) || log::IsReadError(status);
  if (!harmless) replica_log_.Succeeded(status);
  End({.why = status});
}

void RangeFetch::AwaitInstall() {
  if (log().repair().draft() == Draft::kComplete) {
    partition_.Sync(attempt_->Bind([this] { surroundings_.on_wants_compaction(); }));
  } else if (log().repair().draft() == Draft::kNone) {
    if (log().repair().draft_installed()) return OnDurable();
    return End({.why = absl::UnavailableError("the repaired segment could not be installed")});
  }
  After(kRepairPoll, &RangeFetch::AwaitInstall);
}

void RangeFetch::OnDurable() {
  if (source_ != kNoBroker && replaced_.source == source_) replaced_.to = next_;
  End({Result::kWritten});
}

}  // namespace synod::broker::replication
