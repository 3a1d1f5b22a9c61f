#include "broker/replication/replica_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/invariant.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "broker/replication/log_damage.h"
#include "broker/replication/partition.h"
#include "broker/replication/quarantine/tail_copy.h"
#include "broker/replication/replica_start.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {

ReplicaLog::ReplicaLog(Partition* partition, Surroundings* surroundings, std::unique_ptr<log::PartitionLog> log,
                       int64_t high_watermark, std::function<void()> on_start_synced)
    : partition_(*partition),
      surroundings_(*surroundings),
      log_(std::move(log)),
      high_watermark_(
          std::clamp(std::max(high_watermark, log_->settled_offset()), log_->start_offset(), log_->end_offset())),
      damage_(std::make_unique<LogDamage>(partition, this, surroundings)),
      needs_sync_(surroundings->options->sync_before_ack),
      syncs_(partition, std::move(on_start_synced)) {}

ReplicaLog::~ReplicaLog() = default;

void ReplicaLog::Replace(std::unique_ptr<log::PartitionLog> log) {
  tail_copy_.reset();
  damage_->Reset();
  log_ = std::move(log);
  log_->SettleMarkers(high_watermark_);
}

void ReplicaLog::RaiseHighWatermark(int64_t offset) {
  high_watermark_ = std::max(high_watermark_, offset);
  log_->SettleMarkers(high_watermark_);
}

void ReplicaLog::OnAppended() {
  needs_sync_ = surroundings_.options->sync_before_ack || !partition_.directory()->Flush();
}

// ---- failures ----

bool ReplicaLog::Succeeded(absl::Status status) {
  if (status.ok()) return true;
  ++rewrites_;
  if (log::IsBrokenInvariant(status)) {
    Break(std::move(status));
  } else if (!log::IsShortage(status)) {
    dead_ = true;
    partition_.directory()->Fail(
        absl::Status(status.code(), absl::StrCat(partition_.name().ToString(), ": ", status.message())));
  }
  return false;
}

absl::Status ReplicaLog::Verify(int64_t high_watermark) const {
  SYNOD_RETURN_IF_ERROR(log_->Verify());
  const int64_t start = log_->start_offset();
  const int64_t end = log_->end_offset();
  SYNOD_VERIFY(start <= high_watermark && high_watermark <= end, "high watermark ", high_watermark, ", offsets ", start,
               " to ", end);
  return absl::OkStatus();
}

bool ReplicaLog::Intact(int64_t high_watermark) {
  if (broken() || dead_) return false;
  if (absl::Status status = Verify(high_watermark); !status.ok()) Break(std::move(status));
  return !broken();
}

void ReplicaLog::Break(absl::Status why) {
  if (broken()) return;
  broken_ = std::move(why);
  SLOG_ERROR(
      "{} is offline until this broker restarts: {}. This is a bug in Synod; copy {} and report it. See docs/disks.md",
      partition_.name().ToString(), std::string(broken_.message()), partition_.directory()->PathOf(partition_.name()));
  partition_.directory()->syncs()->Forget(log_.get());
  surroundings_.on_broken(&partition_);
}

void ReplicaLog::CheckInvariants() const {
  SYNOD_CHECK(!broken()) << partition_.name().ToString() << ": " << broken_;
  if (dead_) return;
  const absl::Status verified = Verify(high_watermark_);
  SYNOD_CHECK(verified.ok()) << partition_.name().ToString() << ": " << verified;
  log_->CheckInvariants();
  for (size_t i = 0; i < observers_.size(); ++i) SYNOD_CHECK_EQ(observers_[i]->place_, i);
}

// ---- removing and replacing records ----

bool ReplicaLog::SetAside(int64_t offset) {
  offset = std::max(offset, log_->start_offset());
  if (offset >= log_->end_offset()) return true;
  if (tail_copy_ == nullptr || !tail_copy_->Covers(offset))
    tail_copy_ = std::make_unique<TailCopy>(&partition_, &surroundings_, damage_.get(), offset);
  return tail_copy_->done();
}

void ReplicaLog::CancelSetAside() { tail_copy_.reset(); }

bool ReplicaLog::TruncateTo(int64_t offset, bool end_in_doubt) {
  if (!Intact()) return false;
  ++rewrites_;
  if (absl::Status status = end_in_doubt ? log_->TruncateInDoubt(offset) : log_->TruncateTo(offset); !status.ok()) {
    if (!log::IsReadError(status)) return Succeeded(std::move(status));
    SLOG_WARN_LIMITED("{}: cannot truncate the log yet: {}", partition_.name().ToString(),
                      std::string(status.message()));
    return false;
  }
  tail_copy_.reset();
  damage_->Reset();
  high_watermark_ = std::min(high_watermark_, log_->end_offset());
  ++truncations_;
  return true;
}

bool ReplicaLog::StartAnewAt(int64_t offset, const char* cause) {
  if (offset < 0) {
    SLOG_WARN_LIMITED("{}: leader {} sent the invalid log start offset {}", partition_.name().ToString(),
                      partition_.leader().value(), offset);
    return false;
  }
  offset = std::max(offset, partition_.start().offset());
  ++rewrites_;
  partition_.LogInfo(absl::StrCat("deleting the whole log (", cause, ")"),
                     absl::StrCat("offsets ", log_->start_offset(), " to ", log_->end_offset(),
                                  "; resuming at the leader's start offset ", offset));
  if (!Succeeded(log_->StartAnewAt(offset))) return false;
  tail_copy_.reset();
  damage_->Reset();
  high_watermark_ = offset;
  return true;
}

bool ReplicaLog::LowerStart(int64_t offset) {
  ++rewrites_;
  return Succeeded(log_->LowerStart(offset));
}

// ---- observers ----

void ReplicaLog::Watch(PartitionObserver* observer) {
  observer->place_ = observers_.size();
  observers_.push_back(observer);
}

void ReplicaLog::Unwatch(PartitionObserver* observer) {
  SYNOD_CHECK(observers_[observer->place_] == observer);
  observers_[observer->place_] = observers_.back();
  observers_[observer->place_]->place_ = observer->place_;
  observers_.pop_back();
}

void ReplicaLog::Notify(PartitionObserver::Change change) {
  for (PartitionObserver* observer : observers_) observer->OnChange(change);
  if (change == PartitionObserver::Change::kGone) observers_.clear();
}

}  // namespace synod::broker::replication
