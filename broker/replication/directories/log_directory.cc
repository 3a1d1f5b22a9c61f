#include "broker/replication/directories/log_directory.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/disk_report.h"
#include "broker/cluster/features.h"
#include "broker/log/read_error.h"
#include "broker/log/recovery.h"
#include "broker/log/shortage.h"
#include "broker/log/wal/wal_format.h"
#include "broker/log/wal/wal_replay.h"
#include "broker/replication/directories/disk_counter.h"
#include "broker/replication/replica_directory.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

constexpr char kCleanMark[] = "/clean-shutdown";  // there only while no broker uses the directory

absl::StatusOr<std::set<TopicPartition>> ListReplicas(storage::FileSystem* files, const std::string& path) {
  std::set<TopicPartition> names;
  const absl::StatusOr<std::vector<std::string>> entries = files->List(path);
  if (absl::IsNotFound(entries.status())) return names;
  SYNOD_RETURN_IF_ERROR(entries.status());
  for (const std::string& entry : *entries) {
    if (std::optional<TopicPartition> name = ParseReplicaName(entry)) names.insert(*std::move(name));
  }
  return names;
}

// Fills in `losses`, `corrupt_wals` and `counter`.
absl::Status ReadLossEvidence(storage::FileSystem* files, const std::string& path, LogDirectory::Contents* contents) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<std::string> entries, files->List(path));
  contents->counter = CounterAmong(entries);
  for (const std::string& entry : entries) {
    const std::string name = "/" + entry;
    if (name.starts_with(absl::StrCat(log::kWalFolder, ".corrupt."))) contents->corrupt_wals.insert(entry);
    if (name != kLossesFile) continue;
    SYNOD_ASSIGN_OR_RETURN(contents->losses, log::ReadOrFail(files, path + name));
  }
  return absl::OkStatus();
}

absl::Status WriteProbe(const log::Volume& volume) {
  const std::string path = volume.path + "/.probe";
  const absl::Status written = log::WriteFile(volume.files, path, "probe\n");
  if (absl::IsResourceExhausted(written)) return absl::OkStatus();  // a full disk works (B12)
  return written.ok() ? log::SyncPath(volume.files, path) : written;
}

}  // namespace

LogDirectory::LogDirectory(Parts parts, log::Volume volume, size_t count)
    : parts_(std::move(parts)),
      volume_(std::move(volume)),
      alone_(count == 1),
      monitor_(volume_.syncs, parts_.clock, parts_.options->log_dir_slow),
      log_files_(volume_.files, volume_.worker,
                 std::clamp<uint64_t>(volume_.files->MaxOpenFiles() / 8 / count, 1, log::LogFiles::kMaxOpen),
                 volume_.guard),
      syncs_(&monitor_, &log_files_, parts_.loop, [this](const absl::Status& why) { Fail(why); }),
      journal_(NewJournal()),
      quarantine_({parts_.options->id, path(), parts_.clock, &log_files_, parts_.image}) {}

std::unique_ptr<ReplicaJournal> LogDirectory::NewJournal() {
  return std::make_unique<ReplicaJournal>(
      ReplicaJournal::Parts{volume_.files, &monitor_, parts_.loop, parts_.on_journal_synced,
                            [this](const absl::Status& why) { Fail(why); }},
      path());
}

std::string LogDirectory::PathOf(const TopicPartition& name, const char* folder) const {
  return absl::StrCat(path(), folder, "/", name.ToString());
}

bool LogDirectory::cordoned() const { return std::ranges::count(parts_.options->cordoned_log_dirs, path()) > 0; }

const char* LogDirectory::state() const {
  if (!is_open()) return "offline";
  return slow() ? "slow" : "online";
}

std::string LogDirectory::problem() const {
  if (!slow()) return std::string(failure_.message());
  if (monitor_.slower_than_usual()) return "its syncs keep taking far longer than those of the other brokers";
  return absl::StrCat("a sync took more than ", absl::ToInt64Milliseconds(parts_.options->log_dir_slow),
                      " ms (synod.log.dir.slow.ms)");
}

int32_t LogDirectory::reported_sync_ms() const {
  return static_cast<int32_t>(absl::ToInt64Milliseconds(std::min(monitor_.reported(), absl::Hours(1))));
}

absl::Status LogDirectory::Start() {
  failure_ = volume_.verify();
  if (failure_.ok()) failure_ = Open();
  if (!is_open() && !alone_) SLOG_ERROR("log directory {} is offline: {}", path(), problem());
  parts_.loop->PostAfter(monitor_.interval(), scope_.Bind([this] { Tick(); }));
  return failure_;
}

absl::Status LogDirectory::Open() {
  SYNOD_RETURN_IF_ERROR(files()->CreateDirectories(path()));
  SYNOD_RETURN_IF_ERROR(log::ReplayWriteAheadLog(volume_.files, path(), volume_.parallel_for));
  syncs_.Resume();
  Contents found{.known = true, .clean = files()->Exists(path() + kCleanMark)};
  if (found.clean) {
    found.unacknowledged = ReadOffsets(files(), path() + kCleanMark);
    SYNOD_RETURN_IF_ERROR(files()->Remove(path() + kCleanMark));
    SYNOD_RETURN_IF_ERROR(files()->SyncDirectory(path()));
  }
  SYNOD_ASSIGN_OR_RETURN(const std::set<TopicPartition> names, ListReplicas(files(), path()));
  for (const TopicPartition& name : names) found.replicas[name] = TopicId();
  SYNOD_ASSIGN_OR_RETURN(found.copies, ListReplicas(files(), path() + kCopyFolder));
  SYNOD_ASSIGN_OR_RETURN(found.ready, ListReplicas(files(), path() + kReadyFolder));
  // A move or the creation of a replica may have ended before its sync, and a log that has a checkpoint takes its
  // directory for durable. What was seen here must not be undone by a power cut.
  if (files()->IsDirectory(path() + kReadyFolder)) SYNOD_RETURN_IF_ERROR(files()->SyncDirectory(path() + kReadyFolder));
  SYNOD_RETURN_IF_ERROR(files()->SyncDirectory(path()));
  found.high_watermarks = ReadHighWatermarks(files(), path());
  SYNOD_RETURN_IF_ERROR(ReadLossEvidence(files(), path(), &found));
  std::unique_ptr<ReplicaJournal> journal = NewJournal();
  SYNOD_RETURN_IF_ERROR(journal->Load());
  SYNOD_RETURN_IF_ERROR(quarantine_.Load());
  log_files_.space()->Watch(path());
  SYNOD_RETURN_IF_ERROR(StartWal());
  journal->Merge(*journal_);
  journal_ = std::move(journal);
  contents_ = std::move(found);
  has_meta_properties_ |= files()->Exists(path() + log::kMetaProperties);
  return absl::OkStatus();
}

absl::Status LogDirectory::StartWal() {
  const absl::Status status = syncs_.StartWal(path(), volume_.wal);
  wal_postponed_ = log::IsShortage(status);
  return wal_postponed_ ? absl::OkStatus() : status;
}

absl::Status LogDirectory::CheckMounted() const {
  if (!has_meta_properties_) return volume_.verify();
  // Unlike verify, this is answered from the kernel's cache, which the probes keep filled.
  if (volume_.files->Exists(path() + log::kMetaProperties)) return absl::OkStatus();
  return absl::FailedPreconditionError(path() + " has no meta.properties: mount its disk");
}

absl::Status LogDirectory::CheckMissing(const TopicPartition& name) {
  const absl::Status listed =
      contents_.replicas.contains(name) ? files()->List(PathOf(name)).status() : absl::OkStatus();
  return listed.ok() || absl::IsNotFound(listed) ? CheckMounted() : listed;
}

absl::Status LogDirectory::MarkClean(HighWatermarks unacknowledged) {
  // After a crash, a log that was not opened since has records behind its checkpoint, which a clean start would ignore.
  if (!contents_.clean && !contents_.all_opened) return absl::OkStatus();
  SYNOD_ASSIGN_OR_RETURN(const auto mark, volume_.files->Open(path() + kCleanMark, storage::OpenMode::kCreate));
  unacknowledged.merge(contents_.unacknowledged);  // of the logs that were not opened
  if (!unacknowledged.empty()) {
    absl::Status status = mark->WriteAt(0, EncodeOffsets(unacknowledged));
    if (status.ok()) status = mark->Sync();
    // On a full disk the mark counts without them.
    if (!status.ok() && !log::IsShortage(status)) return status;
  }
  return volume_.files->SyncDirectory(path());
}

bool LogDirectory::HadRecords(const TopicPartition& name, const TopicId& topic_id) {
  const HighWatermarks& marks = contents()->high_watermarks;
  const auto mark = marks.find({topic_id, name.partition});
  return mark != marks.end() && mark->second > 0;
}

absl::StatusOr<bool> LogDirectory::WasEmptied(const TopicPartition& name, const TopicId& topic_id) {
  if (!HadRecords(name, topic_id) || !files()->IsDirectory(PathOf(name))) return false;
  if (files()->Exists(absl::StrCat(PathOf(name), "/", Sv(log::kCheckpointName)))) return false;
  SYNOD_ASSIGN_OR_RETURN(const bool has_records, HoldsRecords(files(), PathOf(name)));
  return !has_records;
}

void LogDirectory::Fail(const absl::Status& why) {
  if (!is_open() || !parts_.may_go_offline(why)) return;
  failure_ = why;
  ++failures_;
  failed_at_ = monitor_.now();
  reopen_at_ = failed_at_ + monitor_.interval() * monitor_.NextBackOff();
  draining_ = true;
  syncs_.Suspend();
  SLOG_ERROR("log directory {} is offline until its disk works again: {}. See docs/disks.md", path(), problem());
  parts_.loop->Post(scope_.Bind([this] {
    parts_.on_offline(this);
    log_files_.DropAll();
    journal_->Close();
    volume_.worker->Post(
        [loop = parts_.loop, drained = scope_.Bind([this] { draining_ = false; })] { loop->Post(drained); });
  }));
}

void LogDirectory::Tick() {
  if (stopped_) return;
  const bool was_slow = slow();
  const int32_t reported = reported_sync_ms();
  monitor_.Tick(cluster::UsualSyncTime(parts_.image->brokers(), broker()));
  if (reported != reported_sync_ms()) parts_.on_speed_changed();
  if (slow() != was_slow) {
    if (was_slow) {
      SLOG_INFO("log directory {} is no longer slow", path());
    } else {
      SLOG_WARN("log directory {} is slow: {}. Other replicas take over where they can; check its disk", path(),
                problem());
    }
    parts_.on_speed_changed();
  }
  if (volume_.guard != nullptr) UpdateGuard();
  if (!probing_) Probe();
  parts_.loop->PostAfter(monitor_.interval(), scope_.Bind([this] { Tick(); }));
}

void LogDirectory::UpdateGuard() {
  if (const absl::Status status = volume_.guard->status(); !status.ok()) Fail(status);
  const BrokerOptions& options = *parts_.options;
  const bool patient = alone_ || monitor_.now() < patient_until_;
  // A disk that answers, however slowly, must be able to open its logs.
  const absl::Duration timeout =
      std::max({options.log_dir_stall, patient ? options.log_dir_slow : absl::ZeroDuration(), 4 * probe_time_});
  volume_.guard->SetTimeout(cluster::IsInForce(*parts_.image, cluster::kLogDirsFeature) ? timeout
                                                                                        : absl::InfiniteDuration());
}

void LogDirectory::Probe() {
  if (!is_open()) {
    log::StallGuard* const guard = volume_.guard;
    if (draining_ || !monitor_.idle() || monitor_.now() < reopen_at_ || (guard != nullptr && guard->busy())) return;
    // Recovering the logs costs more than a brief stall, so the next ones are waited for.
    if (absl::IsDeadlineExceeded(failure_) && monitor_.now() - failed_at_ < parts_.options->log_dir_slow)
      patient_until_ = monitor_.now() + absl::Hours(1);
    if (guard != nullptr) guard->Reset();
  }
  probing_ = true;
  monitor_.Run(
      [volume = volume_, write = slow() || !responsive(), replay = !is_open()] {
        SYNOD_RETURN_IF_ERROR(volume.verify());
        if (write) SYNOD_RETURN_IF_ERROR(WriteProbe(volume));
        // Open would do it on the loop.
        return replay ? log::ReplayWriteAheadLog(volume.files, volume.path, volume.parallel_for) : absl::OkStatus();
      },
      [this, failures = failures_, began = monitor_.now()](absl::Status status) {
        probing_ = false;
        probe_time_ = monitor_.now() - began;
        if (failures == failures_ && !stopped_) OnProbed(std::move(status));
      });
}

void LogDirectory::OnProbed(absl::Status status) {
  if (log::IsShortage(status)) return;
  if (is_open()) {
    if (status.ok() && wal_postponed_ && responsive() && !log_files_.space()->full()) status = StartWal();
    if (!status.ok()) Fail(status);
    return;
  }
  if (volume_.guard != nullptr) UpdateGuard();
  failure_ = status.ok() ? Open() : std::move(status);
  if (!is_open()) return;
  SLOG_INFO("log directory {} is online again; opening its logs", path());
  parts_.on_reopened();
}

}  // namespace synod::broker::replication
