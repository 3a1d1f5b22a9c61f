#include "broker/replication/scrubber.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "broker/replication/log_damage.h"

namespace synod::broker::replication {
namespace {

constexpr char kScrubFile[] = "/scrub";
constexpr size_t kConfirmedAtOnce = 1 << 20;
// A small directory is done early.
constexpr double kSlowestScrubRate = 1 << 20;
// A pass aims for this share of the interval.
constexpr double kShareOfInterval = 0.9;
// The pause after a check is at least so many times as long as the check, so a busy disk is scrubbed more slowly.
constexpr int kPausePerCheck = 3;
constexpr absl::Duration kScrubRetry = absl::Seconds(1);
constexpr int kReplicasPerStep = 100;  // that turn out to be done

absl::Duration LongestScrubPause(const BrokerOptions& options) {
  return options.scrub_interval == absl::ZeroDuration() ? absl::Minutes(1)
                                                        : std::min(options.scrub_interval / 10, absl::Minutes(1));
}

}  // namespace

// The replicas are opened first.
void Scrubber::Start() {
  progress_.aged_from_ms = parts_.clock->WallMillis();
  if (parts_.directory->is_open()) Load();
  StepAfter(LongestScrubPause(*parts_.options));
}

void Scrubber::Stop() {
  if (!working_ && !pass_.empty() && parts_.directory->responsive()) {
    log::ReplaceFile(parts_.directory->files(), parts_.directory->path() + kScrubFile, Encode(), false).IgnoreError();
  }
  timer_.reset();
  scope_.Cancel();
  working_ = true;
}

absl::Duration Scrubber::Age() const {
  return absl::Milliseconds(std::max<int64_t>(parts_.clock->WallMillis() - progress_.aged_from_ms, 0));
}

// ---- the stored progress: without it, a new pass begins ----

std::string Scrubber::Encode() const {
  const TopicPartition at = pass_.empty() ? progress_.at : pass_.front();
  return absl::StrCat("1 ", progress_.full_passes, " ", progress_.aged_from_ms, " ", progress_.began_ms, " ",
                      at.partition, " ", pass_.empty() ? progress_.offset : pass_job_.place.offset, " ", at.topic);
}

void Scrubber::Load() {
  const auto text = log::ReadOrFail(parts_.directory->files(), parts_.directory->path() + kScrubFile);
  loaded_ = !log::IsShortage(text.status());
  const std::vector<std::string> fields = absl::StrSplit(text.value_or(""), ' ');
  Progress found;
  if (fields.size() != 7 || fields[0] != "1" || !absl::SimpleAtoi(fields[1], &found.full_passes) ||
      !absl::SimpleAtoi(fields[2], &found.aged_from_ms) || !absl::SimpleAtoi(fields[3], &found.began_ms) ||
      !absl::SimpleAtoi(fields[4], &found.at.partition) || !absl::SimpleAtoi(fields[5], &found.offset) ||
      found.aged_from_ms < 0 || found.began_ms < 0 || found.full_passes > INT32_MAX) {
    return;
  }
  found.at.topic = fields[6];
  progress_ = found;
}

void Scrubber::Store() {
  stored_at_ = parts_.clock->Monotonic();
  RunOnWorker([files = parts_.directory->volume().files, path = parts_.directory->path() + kScrubFile,
               text = Encode()] { log::ReplaceFile(files, path, text, false).IgnoreError(); },
              [this] { StepAfter(absl::ZeroDuration()); });
}

// ---- steps ----

void Scrubber::Request(const TopicPartition& name) {
  const Partition* const partition = parts_.find(name);
  if (partition == nullptr) return;
  partition->damage().verification().requested = true;
  Job& job = requested_[name];
  if (job.topic_id == partition->topic_id()) return;
  job = Job();
  job.topic_id = partition->topic_id();
  partition->damage().verification().found_damage = false;
  if (!working_ && requested_.size() == 1) StepAfter(absl::ZeroDuration());
}

std::optional<int64_t> Scrubber::RemainingBytes(const TopicPartition& name) const {
  const auto job = requested_.find(name);
  const Partition* const partition = parts_.find(name);
  if (job == requested_.end() || partition == nullptr || job->second.topic_id != partition->topic_id())
    return std::nullopt;
  if (job->second.end_offset < 0) return partition->log()->size_bytes();
  return static_cast<int64_t>(partition->log()->ReadableBytes(job->second.place.offset, job->second.end_offset));
}

void Scrubber::StepAfter(absl::Duration pause) {
  timer_ = std::make_unique<TaskScope>();
  parts_.directory->loop()->PostAfter(pause, timer_->Bind([this] { Step(); }));
}

void Scrubber::RunOnWorker(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> then) {
  working_ = true;
  auto done = scope_.Bind([this, then = std::move(then)]() mutable {
    working_ = false;
    then();
  });
  parts_.directory->volume().worker->Post(
      [work = std::move(work), loop = parts_.directory->loop(), done = std::move(done)]() mutable {
        work();
        loop->Post(std::move(done));
      });
}

void Scrubber::Step() {
  if (!parts_.directory->responsive() || parts_.directory->slow()) return StepAfter(kScrubRetry);
  if (!loaded_) Load();
  for (int i = 0; i < kReplicasPerStep; ++i) {
    if (!requested_.empty()) {
      if (Advance(requested_.begin()->first, &requested_.begin()->second, /*requested=*/true)) return;
      requested_.erase(requested_.begin());
      continue;
    }
    if (pass_.empty() && !BeginPassIfDue()) return StepAfter(LongestScrubPause(*parts_.options));
    if (parts_.clock->Monotonic() - stored_at_ >= LongestScrubPause(*parts_.options) && !pass_.empty()) return Store();
    if (!pass_.empty() && Advance(pass_.front(), &pass_job_, /*requested=*/false)) return;
    pass_job_ = {};
    if (!pass_.empty()) pass_.pop_front();
    if (pass_.empty()) return EndPass();
  }
  StepAfter(absl::ZeroDuration());
}

bool Scrubber::BeginPassIfDue() {
  const absl::Duration interval = parts_.options->scrub_interval;
  const int64_t now_ms = parts_.clock->WallMillis();
  const bool resumes = !progress_.at.topic.empty();
  // The clock may have been set back.
  const bool due = progress_.began_ms > now_ms || absl::Milliseconds(now_ms - progress_.began_ms) >= interval;
  if (interval == absl::ZeroDuration() || (!resumes && !due)) return false;
  const std::vector<TopicPartition> names = parts_.replicas();
  if (names.empty() && !parts_.directory->contents()->replicas.empty()) return false;  // they are not open yet
  if (!resumes) progress_.began_ms = now_ms;
  double bytes = 0;
  for (const TopicPartition& name : names) {
    bytes += static_cast<double>(parts_.find(name)->log()->size_bytes());
    if (!resumes || !(name < progress_.at)) pass_.push_back(name);
  }
  pass_job_ = {};
  if (resumes && !pass_.empty() && pass_.front() == progress_.at) pass_job_.place.offset = progress_.offset;
  pass_rate_ = std::max(bytes / absl::ToDoubleSeconds(interval) / kShareOfInterval, kSlowestScrubRate);
  return true;
}

void Scrubber::EndPass() {
  progress_ = {progress_.full_passes + 1, parts_.clock->WallMillis(), progress_.began_ms};
  if (parts_.directory->contents()->replicas.empty()) return StepAfter(LongestScrubPause(*parts_.options));
  Store();
}

// ---- one replica ----

bool Scrubber::Advance(const TopicPartition& name, Job* job, bool requested) {
  Partition* const partition = parts_.find(name);
  // A move copies the replica without verifying it, so the job follows it to its new directory.
  if (partition == nullptr || partition->retired() || partition->broken()) return false;
  if (job->topic_id.empty()) job->topic_id = partition->topic_id();
  if (job->topic_id != partition->topic_id()) return false;
  if (!partition->directory()->responsive()) {
    StepAfter(kScrubRetry);
    return true;
  }
  log::PartitionLog& log = *partition->log();
  if (job->end_offset < 0) job->end_offset = log.end_offset();
  if (std::exchange(job->rewrites, partition->rewrites()) != partition->rewrites() ||
      partition->directory() != parts_.directory)
    job->place.file_id = 0;
  if (job->place.offset < log.start_offset()) job->place = {log.start_offset()};
  if (job->place.offset >= std::min(job->end_offset, log.end_offset()) || log.size_bytes() == 0) return false;
  if (job->place.offset <= job->read_until) {
    Confirm(partition, job);
    return true;
  }
  absl::StatusOr<log::SegmentCheck> check = log.PlanCheck(job->place);
  if (!check.ok()) {
    if (!log::IsShortage(check.status())) job->read_until = job->place.offset;
    StepAfter(kScrubRetry);
    return true;
  }
  const auto result = std::make_shared<log::SegmentCheck::Result>();
  const double rate = std::min(requested ? HUGE_VAL : pass_rate_, static_cast<double>(parts_.options->scrub_max_rate));
  RunOnWorker([check = *std::move(check), result] { *result = check.Run(); },
              [this, name, job, result, rate, id = job->topic_id, checked = partition->directory(),
               began = parts_.clock->Monotonic()] {
                // After a move the check is repeated, because the ids of files belong to their directory.
                const Partition* const now = parts_.find(name);
                if (job->topic_id == id && (now == nullptr || (now->directory() == checked && now->topic_id() == id)))
                  OnChecked(name, job, *result);
                const absl::Duration took = std::min(parts_.clock->Monotonic() - began, absl::Seconds(1));
                const absl::Duration pause =
                    std::max(absl::Seconds(static_cast<double>(result->bytes) / rate) - took, kPausePerCheck * took);
                StepAfter(result->finding == log::SegmentCheck::Finding::kPostponed ? kScrubRetry : pause);
              });
  return true;
}

void Scrubber::OnChecked(const TopicPartition& name, Job* job, const log::SegmentCheck::Result& result) {
  using Finding = log::SegmentCheck::Finding;
  verified_bytes_ += result.bytes;
  if (result.finding == Finding::kIntact) job->place = result.reached;
  if (result.finding == Finding::kSuspect) job->read_until = std::max(result.reached.offset, job->place.offset);
  Partition* const partition = parts_.find(name);
  if (result.finding != Finding::kNoFile || partition == nullptr || !partition->directory()->is_open()) return;
  // Retention, compaction or a move may have taken the file. If not, the log may still have it open.
  log::PartitionLog& log = *partition->log();
  const int64_t offset = job->place.offset;
  if (offset < log.start_offset() || offset >= log.end_offset() || log.size_bytes() == 0) return;
  const absl::StatusOr<log::SegmentCheck> now = log.PlanCheck({offset, result.reached.file_id});
  if (!now.ok() || now->end.file_id != result.reached.file_id) return;
  job->place = {now->end.offset};
  if (partition->damage().OnFileMissing(offset)) OnDamage(partition);
}

void Scrubber::Confirm(Partition* partition, Job* job) {
  log::PartitionLog& log = *partition->log();
  const int64_t offset = job->place.offset;
  std::string records;
  log.DistrustPageCache();
  // A program such as rsync replaces a file by a rename, and the log's descriptor would still read the old one.
  log.repair().Reopen(offset);
  const absl::StatusOr<size_t> read =
      log.Read(offset, log.end_offset(), kConfirmedAtOnce, /*at_least_one=*/true, &records);
  if (absl::IsUnavailable(read.status()))
    return RunOnWorker(log.LoadMissing(kConfirmedAtOnce), [this] { StepAfter(absl::ZeroDuration()); });
  if (log::IsShortage(read.status())) return StepAfter(kScrubRetry);
  job->place = {read.ok() && *read > 0 ? log.last_read_end() : log.SkipUnreadable(offset)};
  StepAfter(
      absl::Seconds(static_cast<double>(records.size() + 1) / static_cast<double>(parts_.options->scrub_max_rate)));
  if (!read.ok()) OnDamage(partition);
}

void Scrubber::OnDamage(Partition* partition) {
  partition->damage().verification().found_damage = true;
  partition->CheckInSync();
}

}  // namespace synod::broker::replication
