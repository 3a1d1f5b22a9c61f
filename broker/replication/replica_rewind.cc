#include "broker/replication/replica_rewind.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/cluster/links/link_image.h"
#include "broker/log/placeholder.h"
#include "broker/log/read_error.h"
#include "broker/replication/loss_reports.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

// Whether compaction has removed some of the records that would follow the offset `end`.
bool HasCompactionGaps(std::string_view batches, int64_t end) {
  while (batches.size() >= kBatchHeaderBytes) {
    const BatchHeader batch = BatchHeader::Decode(batches);
    if (!batch.Fault().empty() || batch.size_bytes() > batches.size()) break;
    if (batch.base_offset > end || (batch.record_count <= batch.last_offset_delta && !log::IsPlaceholder(batch)))
      return true;
    end = batch.next_offset();
    batches.remove_prefix(batch.size_bytes());
  }
  return false;
}

}  // namespace

// Up to the end of `epoch` there, and of the same or the next smaller epoch here, the two logs may agree; behind it
// they do not.
int64_t CommonEnd(const log::PartitionLog& log, LeaderEpoch epoch, int64_t end_offset) {
  const log::EpochEnd own = log.EndOfEpoch(epoch);
  const int64_t to = own.end_offset < 0 ? end_offset : std::min(end_offset, own.end_offset);
  return std::clamp(to, log.start_offset(), log.end_offset());
}

bool ReplicaRewind::Pending() const {
  if (following_) return true;
  const cluster::LinkedTopic* const topic = partition_.directory()->image().links().Following(partition_.topic_id());
  if (topic == nullptr) return false;
  const cluster::LinkedPartition linked = topic->partition(partition_.name().partition);
  return linked.unconfirmed || (linked.rewind_offset >= 0 && log().end_offset() > linked.rewind_offset &&
                                log().last_epoch() <= linked.rewind_epoch);
}

bool ReplicaRewind::MayBeAbandonedCopy(int64_t their_compacted) const {
  // A link is at most two fetches ahead of the high watermark. A longer log has only lost the stored one.
  constexpr int64_t kUncommittedBytesMax = 8 << 20;
  const int64_t start = log().start_offset();
  return partition_.high_watermark() <= start && start < log().end_offset() && their_compacted > start &&
         their_compacted != log().compacted_offset() && log().size_bytes() <= kUncommittedBytesMax &&
         partition_.directory()->image().links().Following(partition_.topic_id()) != nullptr;
}

bool ReplicaRewind::Store(const log::RewindState& state) { return replica_log_.Succeeded(log().SetRewindState(state)); }

bool ReplicaRewind::NoteCompaction(std::string_view batches, int64_t their_compacted, int64_t their_end) {
  log::RewindState state = log().rewind_state();
  // Storing their end with every fetch would cost a sync each time, so it is stored once this log has reached it.
  if (HasCompactionGaps(batches, log().end_offset())) {
    state.compacted_offset =
        their_compacted < 0 ? log::RewindState::kUnknownOffset : std::max(state.compacted_offset, their_compacted);
  } else if (state.compacted_offset == log::RewindState::kUnknownOffset && log().end_offset() >= their_end) {
    state.compacted_offset = std::max(their_compacted, their_end);
  }
  return state == log().rewind_state() || (partition_.directory()->is_open() && replica_log_.Intact() && Store(state));
}

std::optional<bool> ReplicaRewind::MustRestart(bool ordered, int64_t cut) {
  // A running pass would be installed in the segments that stay.
  if (partition_.compacting()) return std::nullopt;
  if (ordered) return true;
  absl::StatusOr<bool> reaches = log().CompactionReaches(cut);
  if (reaches.ok()) return *reaches;
  SLOG_WARN_LIMITED("{}: cannot rewind the log yet: {}", partition_.name().ToString(),
                    std::string(reaches.status().message()));
  if (!log::IsReadError(reaches.status())) replica_log_.Succeeded(reaches.status());
  return std::nullopt;
}

bool ReplicaRewind::Restart(int64_t offset, const log::RewindState& state) {
  if (!replica_log_.SetAside(log().start_offset())) return false;
  const bool unchanged = log().start_offset() == offset && log().end_offset() == offset;
  if (!unchanged && !replica_log_.StartAnewAt(offset, "synod link rewind copies it again")) return false;
  if (log().purged_offset() > 0 && !replica_log_.Succeeded(log().SetPurgedOffset(0))) return false;
  restarted_ = true;
  return Store(state);
}

bool ReplicaRewind::LeaderMayHaveEarlierLog() const {
  // A failover has withdrawn the permit before the leader applied it. Then nothing of the new copy was committed.
  if (restarted_ && partition_.high_watermark() <= log().start_offset()) return true;
  const cluster::PartitionInfo* const info = partition_.directory()->image().partition(partition_.name());
  if (info == nullptr || !info->state.has_value()) return false;
  const LeaderEpoch known = std::max(log().last_epoch(), LeaderEpoch(log().rewind_state().rewound_in));
  return std::max(info->state->unclean_epoch, info->state->recovered.epoch) > known;
}

bool ReplicaRewind::Apply(const cluster::LinkedPartition& permit, LeaderEpoch epoch) {
  log::RewindState state = log().rewind_state();
  const bool restarts = permit.restart_epoch.value() > state.restarted_in;
  const bool cuts = permit.rewind_offset >= 0 && log().end_offset() > permit.rewind_offset &&
                    log().last_epoch() == permit.rewind_epoch;
  if (!restarts && !cuts) return true;
  partition_.Rest();
  if (!partition_.directory()->is_open() || !replica_log_.Intact()) return false;
  const int64_t start = log().start_offset(), offset = permit.rewind_offset;
  const cluster::LogPosition end{log().last_epoch(), log().end_offset()};
  const std::optional<bool> whole = MustRestart(restarts, offset);
  // The copy can take long, and a failover may withdraw the permit meanwhile. So the followers learn nothing before.
  if (!whole.has_value() || !replica_log_.SetAside(*whole ? start : offset)) return false;
  // A permit to cut no longer applies to the changed log, so the followers' cue must be durable before the change.
  state.rewound_in = epoch.value();
  if (*whole) state.restarted_in = epoch.value();
  if (!restarts && !Store(state)) return false;
  if (*whole) {
    if (!Restart(0, {.rewound_in = epoch.value(), .restarted_in = epoch.value()})) return false;
  } else {
    partition_.LogInfo("truncating the log (synod link rewind)",
                       absl::StrCat("from offset ", end.offset, " to ", offset));
    if (offset < start ? !replica_log_.StartAnewAt(offset, "synod link rewind") : !replica_log_.TruncateTo(offset))
      return false;
  }
  if (start < end.offset) ReportRewind(partition_, std::max(start, log().end_offset()), end);
  return true;
}

Taken ReplicaRewind::Take(const protocol::FetchResponse::Responses::Partitions& answer) {
  following_ =
      answer.rewound_in >= 0 && answer.restarted_in >= 0 && answer.rewound_in != log().rewind_state().rewound_in;
  if (!following_) return Taken::kNothing;
  log::RewindState state = log().rewind_state();
  if (answer.rewound_in < state.rewound_in && !LeaderMayHaveEarlierLog()) {
    // The leader has lost its file, and not its records. This replica agrees with it, so that neither is emptied later.
    following_ = false;
    return Store({answer.rewound_in, answer.restarted_in, state.compacted_offset}) ? Taken::kNothing : Taken::kRefused;
  }
  const auto& diverging = answer.diverging_epoch;
  const int64_t cut = diverging.has_value() ? CommonEnd(log(), LeaderEpoch(diverging->epoch), diverging->end_offset)
                                            : log().end_offset();
  const std::optional<bool> whole = MustRestart(answer.restarted_in != state.restarted_in, cut);
  if (!whole.has_value()) return Taken::kRefused;
  if (*whole) {
    following_ = !Restart(answer.log_start_offset, {answer.rewound_in, answer.restarted_in});
    return following_ ? Taken::kRefused : Taken::kMoved;
  }
  // After a crash the high watermark does not show that these records were committed.
  if (diverging.has_value()) return replica_log_.SetAside(cut) ? Taken::kNothing : Taken::kRefused;
  state.rewound_in = answer.rewound_in;
  following_ = !Store(state);
  return following_ ? Taken::kRefused : Taken::kNothing;
}

}  // namespace synod::broker::replication
