// What a replica does for `synod link rewind`: it truncates its log, or empties it for a new copy (C3).
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/cluster/link_image.h"
#include "broker/log/read_error.h"
#include "broker/replication/loss_reports.h"
#include "broker/replication/partition.h"
#include "coordinator/base/log.h"

namespace synod::broker::replication {
namespace {

// Whether compaction has removed some of the records that would follow the offset `end`.
bool HasCompactionGaps(std::string_view batches, int64_t end) {
  while (batches.size() >= kBatchHeaderBytes) {
    const BatchHeader batch = BatchHeader::Decode(batches);
    if (!batch.Fault().empty() || batch.size_bytes() > batches.size()) break;
    if (batch.base_offset > end || batch.record_count <= batch.last_offset_delta) return true;
    end = batch.next_offset();
    batches.remove_prefix(batch.size_bytes());
  }
  return false;
}

}  // namespace

bool Partition::AwaitsRewind() const {
  const cluster::LinkedTopic* const topic = directory_->image().links().Following(topic_id());
  if (topic == nullptr) return false;
  const cluster::LinkedPartition linked = topic->partition(name_.partition);
  return linked.unconfirmed || (linked.rewind_offset >= 0 && log_->end_offset() > linked.rewind_offset &&
                                log_->last_epoch() <= linked.rewind_epoch);
}

bool Partition::Store(const log::RewindState& state) {
  absl::Status status = log_->SetRewindState(state);
  return status.ok() || (FatalUnlessShortage(std::move(status)), false);
}

bool Partition::NoteCompaction(std::string_view batches, int64_t their_compacted, int64_t their_end) {
  log::RewindState state = log_->rewind_state();
  // Storing their end with every fetch would cost a sync each time, so it is stored once this log has reached it.
  if (HasCompactionGaps(batches, log_->end_offset())) {
    state.compacted_offset =
        their_compacted < 0 ? log::RewindState::kUnknownOffset : std::max(state.compacted_offset, their_compacted);
  } else if (state.compacted_offset == log::RewindState::kUnknownOffset && log_->end_offset() >= their_end) {
    state.compacted_offset = std::max(their_compacted, their_end);
  }
  return state == log_->rewind_state() || (directory_->is_open() && Intact() && Store(state));
}

std::optional<bool> Partition::CompactionReaches(int64_t offset) {
  // A running pass would be installed in the segments that stay.
  if (compacting_) return std::nullopt;
  absl::StatusOr<bool> reaches = log_->CompactionReaches(offset);
  if (reaches.ok()) return *reaches;
  SLOG_WARN_LIMITED("{}: cannot rewind the log yet: {}", name_.ToString(), std::string(reaches.status().message()));
  if (!log::IsReadError(reaches.status())) FatalUnlessShortage(reaches.status());
  return std::nullopt;
}

bool Partition::Restart(int64_t offset, const log::RewindState& state) {
  if (!SetAside(log_->start_offset())) return false;
  const bool unchanged = log_->start_offset() == offset && log_->end_offset() == offset;
  if (!unchanged && StartAnewAt(offset, "synod link rewind copies it again") != Taken::kMoved) return false;
  if (absl::Status status = log_->purged_offset() > 0 ? log_->SetPurgedOffset(0) : absl::OkStatus(); !status.ok())
    return FatalUnlessShortage(std::move(status)), false;
  return Store(state);
}

bool Partition::Rewind(const cluster::LinkedPartition& permit, LeaderEpoch epoch) {
  log::RewindState state = log_->rewind_state();
  const bool restarts = permit.restart_epoch.value() > state.restarted_in;
  const bool cuts = permit.rewind_offset >= 0 && log_->end_offset() > permit.rewind_offset &&
                    log_->last_epoch() == permit.rewind_epoch;
  if (!restarts && !cuts) return true;
  Rest();
  if (!directory_->is_open() || !Intact()) return false;
  const int64_t start = log_->start_offset(), offset = permit.rewind_offset;
  const cluster::LogPosition end{log_->last_epoch(), log_->end_offset()};
  const std::optional<bool> whole = restarts && !compacting_ ? true : CompactionReaches(offset);
  if (!whole.has_value()) return false;
  // A permit to cut no longer applies to the changed log, so the followers' cue must be durable before the change.
  state.rewound_in = epoch.value();
  if (*whole) state.restarted_in = epoch.value();
  if (!restarts && !Store(state)) return false;
  if (*whole) {
    if (!Restart(0, {.rewound_in = epoch.value(), .restarted_in = epoch.value()})) return false;
  } else {
    // A truncation cannot keep what follows a corrupt header.
    const int64_t damaged = log_->damaged_from();
    if (!SetAside(damaged < 0 ? offset : std::min(offset, damaged))) return false;
    LogInfo("truncating the log (synod link rewind)", absl::StrCat("from offset ", end.offset, " to ", offset));
    if (offset < start ? StartAnewAt(offset, "synod link rewind") != Taken::kMoved : !TruncateTo(offset)) return false;
  }
  if (start < end.offset) ReportRewind(*this, std::max(start, log_->end_offset()), end);
  return true;
}

Partition::Taken Partition::TakeRewind(const protocol::FetchResponse::Responses::Partitions& answer) {
  follows_rewind_ =
      answer.rewound_in >= 0 && answer.restarted_in >= 0 && answer.rewound_in != log_->rewind_state().rewound_in;
  if (!follows_rewind_) return Taken::kNothing;
  const auto& diverging = answer.diverging_epoch;
  const int64_t cut =
      diverging.has_value() ? CommonEnd(LeaderEpoch(diverging->epoch), diverging->end_offset) : log_->end_offset();
  log::RewindState state = log_->rewind_state();
  const std::optional<bool> whole =
      answer.restarted_in != state.restarted_in && !compacting_ ? true : CompactionReaches(cut);
  if (!whole.has_value()) return Taken::kRefused;
  if (*whole) {
    follows_rewind_ = !Restart(answer.log_start_offset, {answer.rewound_in, answer.restarted_in});
    return follows_rewind_ ? Taken::kRefused : Taken::kMoved;
  }
  // After a crash the high watermark does not show that these records were committed.
  if (diverging.has_value()) return SetAside(cut) ? Taken::kNothing : Taken::kRefused;
  state.rewound_in = answer.rewound_in;
  follows_rewind_ = !Store(state);
  return follows_rewind_ ? Taken::kRefused : Taken::kNothing;
}

}  // namespace synod::broker::replication
