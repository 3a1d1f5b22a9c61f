#include "broker/replication/log_damage.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/range_repair.h"
#include "broker/log/read_error.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/absl_view.h"

namespace synod::broker::replication {
namespace {

constexpr size_t kProvenAtOnce = 1 << 20;  // bytes
constexpr size_t kRereadAtOnce = 256 << 10;
constexpr absl::Duration kRereadInterval = absl::Seconds(1);

// Whether the device delivers a small file next to the segment.
bool DeviceAnswers(storage::FileSystem* files, const std::string& segment) {
  const auto file =
      files->Open(absl::StrCat(storage::DirectoryOf(segment), "/", Sv(log::kMetadataName)), storage::OpenMode::kRead);
  if (!file.ok()) return false;
  (*file)->DropCache();
  return log::ReadOrFail(file->get()).ok();
}

}  // namespace

struct LogDamage::Reread {
  bool readable = false;    // to its end, or it is gone
  bool bad_sector = false;  // the error is this file's alone
  uint64_t position = 0;
};

int64_t LogDamage::from() const {
  int64_t corrupt = partition_.log()->damaged_from();
  if (corrupt >= 0 && repair_.KeepsRole()) corrupt = -1;
  if (suspect_.verdict == Verdict::kUndecided) return corrupt;
  const int64_t bad = std::max(suspect_.from, partition_.log()->start_offset());
  return corrupt < 0 ? bad : std::min(corrupt, bad);
}

int64_t LogDamage::lost_from() const { return gave_up_segment() ? from() : partition_.log()->damaged_from(); }

int64_t LogDamage::last_from() const {
  const log::PartitionLog& log = *partition_.log();
  return log.damage().empty() || log.end_in_doubt() ? 0 : log.damage().back().from;
}

void LogDamage::Reset() {
  suspect_ = Suspect();
  watching_.reset();
  repair_.Reset();
}

// An unmounted disk has no files either. Without the replica's folder the log directory fails, and is opened again.
bool LogDamage::OnFileMissing(int64_t offset) {
  if (!partition_.directory()->CheckMounted().ok() || !replica_log_.Intact()) return false;
  replica_log_.OnRewrite();
  if (!replica_log_.Succeeded(partition_.log()->repair().OnFileMissing(offset))) return false;
  const std::optional<log::OffsetRange> damage = partition_.log()->NextDamage(offset);
  return damage.has_value() && damage->from == offset;
}

void LogDamage::OnAnswer(const protocol::FetchResponse::Responses::Partitions& answer) {
  if (suspect_.verdict != Verdict::kBad) return;
  const auto error = static_cast<ErrorCode>(answer.error_code);
  const bool delivered = answer.records.has_value() && !answer.records->empty();
  // Records that the leader has deleted, or that are not committed, need no second copy.
  const bool not_needed =
      error == ErrorCode::kOffsetOutOfRange ||
      (error == ErrorCode::kNone && (answer.diverging_epoch.has_value() || answer.high_watermark <= from()));
  if (delivered || not_needed) suspect_.verdict = Verdict::kLeaderHasIt;
}

LogDamage::Reread LogDamage::ReadAgain(storage::FileSystem* files, const std::string& path, uint64_t position) {
  const auto file = files->Open(path, storage::OpenMode::kRead);
  if (!file.ok()) return {absl::IsNotFound(file.status()), false, position};
  std::string bytes(kRereadAtOnce, '\0');
  for (;; position += bytes.size()) {
    const absl::StatusOr<size_t> got = (*file)->Read(position, bytes.size(), bytes.data());
    if (!got.ok()) return {false, absl::IsDataLoss(got.status()) && DeviceAnswers(files, path), position};
    if (*got < bytes.size()) return {true, false, position};
  }
}

void LogDamage::WatchReadErrors() {
  LogDirectory* const directory = partition_.directory();
  if (watching_ != nullptr || partition_.retired() || !directory->is_open()) return;
  if (suspect_.path.empty()) {
    const std::optional<log::UnreadableSegment> segment = partition_.log()->unreadable_segment();
    if (!segment.has_value()) return;
    suspect_.path = segment->path;
    suspect_.from = segment->base_offset;
  }
  watching_ = std::make_unique<TaskScope>();
  auto done = watching_->Bind([this, leader_has_it = suspect_.verdict >= Verdict::kLeaderHasIt](const Reread& reread) {
    OnReread(reread, leader_has_it);
  });
  directory->volume().worker->Post([files = directory->volume().files, path = suspect_.path, from = suspect_.position,
                                    loop = directory->loop(), done = std::move(done)]() mutable {
    loop->Post([reread = ReadAgain(files, path, from), done = std::move(done)]() mutable { done(reread); });
  });
}

void LogDamage::OnReread(const Reread& reread, bool leader_has_it) {
  if (partition_.retired()) return;
  const std::string name = partition_.name().ToString();
  const Verdict before = suspect_.verdict;
  const absl::Duration now = surroundings_.clock->Monotonic();
  suspect_.position = reread.position;
  if (reread.readable) {
    if (before != Verdict::kUndecided) surroundings_.events->Add({name, "a segment is readable again", suspect_.path});
    partition_.log()->ForgetUnreadableSegment();
    suspect_ = Suspect();
  } else if (!reread.bad_sector) {
    suspect_.failing_since = absl::InfiniteDuration();
    suspect_.verdict = Verdict::kUndecided;
  } else if (leader_has_it) {
    suspect_.verdict = Verdict::kGivenUp;
  } else if (before == Verdict::kUndecided) {
    suspect_.failing_since = std::min(suspect_.failing_since, now);
    if (now - suspect_.failing_since >= surroundings_.options->replica_lag_time_max) {
      suspect_.verdict = Verdict::kBad;
      surroundings_.events->Add({name, "a segment stays unreadable; check the disk", suspect_.path, true});
    }
  }
  partition_.directory()->loop()->PostAfter(kRereadInterval, watching_->Bind([this] {
    watching_.reset();
    WatchReadErrors();
  }));
  if (suspect_.verdict == before) return;
  // The fetch in flight is for another offset.
  if (partition_.role() == Partition::Role::kFollower) surroundings_.on_moved(&partition_);
  partition_.CheckInSync();
}

// Once it stands alone all of its log counts as replicated, and nobody could go on behind records that its disk has
// lost. They are few, and mostly in memory: the disk is waited for.
bool LogDamage::ProveOldRecords() {
  log::PartitionLog& log = *partition_.log();
  const std::optional<log::UnreadableSegment> unreadable = log.unreadable_segment();
  if (unreadable.has_value() && unreadable->end_offset > partition_.high_watermark()) return false;
  std::string records;
  for (int64_t next = partition_.high_watermark(); next < unproven_end_;) {
    records.clear();
    const absl::StatusOr<size_t> read = log.Read(next, unproven_end_, kProvenAtOnce, true, &records);
    if (absl::IsUnavailable(read.status())) {
      log.LoadMissing(kProvenAtOnce)();
      continue;
    }
    if (log::IsShortage(read.status()) || log::IsReadError(read.status())) return false;
    if (!read.ok() || *read == 0) break;
    for (std::string_view rest = records; !rest.empty();) {
      const BatchHeader header = BatchHeader::Decode(rest);
      next = header.next_offset();
      rest.remove_prefix(header.size_bytes());
    }
  }
  unproven_end_ = 0;
  repair_.Begin();
  return !repair_.MayFindUncommittedGap();
}

}  // namespace synod::broker::replication
