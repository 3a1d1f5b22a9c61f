#include "broker/replication/quarantine/replica_journal.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "broker/cluster/recovery_codec.h"
#include "broker/log/read_error.h"
#include "broker/log/shortage.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::replication {
namespace {

constexpr absl::Duration kJournalRetry = absl::Milliseconds(200);
constexpr uint64_t kJournalMinSpare = 16 << 10;  // bytes
constexpr size_t kJournalMinLines = 1000;        // before the file is compacted
constexpr int32_t kMarkPartition = -1;           // with the zero topic id, the key of the rollback mark

// With a line break at each end, so that a torn line never runs into its neighbours.
std::string JournalLine(const ReplicaJournal::Key& key, const std::string& entry) {
  const std::string text = absl::StrCat(key.first.ToString(), " ", key.second, " ", entry);
  return absl::StrFormat("\n%08x %s\n", Crc32c(text), text);
}

std::string JournalLine(const ReplicaJournal::Key& key, const cluster::JournalEntry& entry) {
  return JournalLine(key, cluster::EncodeJournalEntry(entry));
}

std::string MarkLine(const cluster::RollbackMark& mark) {
  return JournalLine({TopicId(), kMarkPartition}, cluster::EncodeRollbackMark(mark));
}

bool ParseJournalLine(absl::string_view line, ReplicaJournal::Key* key, cluster::JournalEntry* entry,
                      std::optional<cluster::RollbackMark>* mark) {
  const std::vector<std::string> fields = absl::StrSplit(line, ' ');
  if (fields.size() != 4 || !TopicId::Parse(fields[1], &key->first) || !absl::SimpleAtoi(fields[2], &key->second))
    return false;
  const std::string text = absl::StrCat(fields[1], " ", fields[2], " ", fields[3]);
  if (fields[0] != absl::StrFormat("%08x", Crc32c(text))) return false;
  absl::StatusOr<cluster::JournalEntry> decoded = cluster::DecodeJournalEntry(fields[3]);
  if (!decoded.ok()) return false;
  *entry = *std::move(decoded);
  if (key->second == kMarkPartition) *mark = cluster::DecodeRollbackMark(fields[3]);
  return true;
}

void AddBrokers(const std::vector<BrokerId>& brokers, std::vector<BrokerId>* to) {
  for (const BrokerId id : brokers) {
    if (!Contains(*to, id)) to->push_back(id);
  }
}

}  // namespace

// Used by one thread at a time. After a shortage any call can be repeated.
class ReplicaJournal::File {
 public:
  File(storage::FileSystem* files, std::string path) : files_(files), path_(std::move(path)) {}

  const std::string& path() const { return path_; }

  absl::StatusOr<std::string> Read() {
    if (!files_->Exists(path_)) return std::string();
    SYNOD_ASSIGN_OR_RETURN(file_, files_->Open(path_, storage::OpenMode::kWrite));
    SYNOD_ASSIGN_OR_RETURN(std::string text, log::ReadOrFail(file_.get()));
    allocated_ = text.size();
    end_ = text.find_last_not_of('\0') + 1;
    SYNOD_RETURN_IF_ERROR(log::AsFatal(file_->Sync()));
    SYNOD_RETURN_IF_ERROR(SyncName());
    return text;
  }

  // `spare`: how many bytes to keep allocated behind the end.
  absl::Status Append(std::string_view lines, uint64_t spare) {
    if (file_ == nullptr) {
      SYNOD_ASSIGN_OR_RETURN(file_, files_->Open(path_, storage::OpenMode::kCreate));
    }
    const uint64_t end = end_ + lines.size();
    if (allocated_ < end + spare && file_->Preallocate(end + 2 * spare).ok()) allocated_ = end + 2 * spare;
    SYNOD_RETURN_IF_ERROR(file_->WriteAt(end_, lines));
    SYNOD_RETURN_IF_ERROR(log::AsFatal(file_->Sync()));
    end_ = end;
    return SyncName();
  }

  absl::Status Replace(std::string_view lines, uint64_t spare) {
    File next(files_, path_ + ".new");
    next.name_synced_ = true;
    absl::Status status = next.Append(lines, spare);
    if (status.ok()) status = files_->Rename(next.path_, path_);
    if (!status.ok()) {
      files_->Remove(next.path_).IgnoreError();
      return status;
    }
    file_ = std::move(next.file_);
    end_ = next.end_;
    allocated_ = next.allocated_;
    name_synced_ = false;
    return SyncName();
  }

 private:
  absl::Status SyncName() {
    if (name_synced_) return absl::OkStatus();
    SYNOD_RETURN_IF_ERROR(log::AsDirectorySyncResult(files_->SyncDirectory(storage::DirectoryOf(path_))));
    name_synced_ = true;
    return absl::OkStatus();
  }

  storage::FileSystem* const files_;
  const std::string path_;
  std::unique_ptr<storage::File> file_;
  uint64_t end_ = 0;
  uint64_t allocated_ = 0;
  bool name_synced_ = false;
};

ReplicaJournal::ReplicaJournal(Parts parts, const std::string& log_dir)
    : parts_(std::move(parts)), file_(std::make_shared<File>(parts_.files, log_dir + "/replica-journal")) {}

absl::Status ReplicaJournal::Load() {
  SYNOD_ASSIGN_OR_RETURN(const std::string text, file_->Read());
  size_t damaged = 0;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    if (line.find_first_not_of('\0') == absl::string_view::npos) continue;
    ++lines_;
    Key key;
    cluster::JournalEntry entry;
    std::optional<cluster::RollbackMark> mark;
    if (!ParseJournalLine(line, &key, &entry, &mark)) {
      ++damaged;
    } else if (key.second == kMarkPartition) {
      if (mark.has_value() && mark->number > mark_.number) mark_ = *mark;
    } else if (entry.epoch >= Latest(key).epoch) {
      slots_[key].latest = std::move(entry);
    }
  }
  // The next start would truncate a batch of a later epoch, so the syncs of a log must know this one (B33). A leader
  // waits until its entry is written again, because a failed sync may have left it in the page cache only (D12).
  for (auto& [key, slot] : slots_) {
    slot.synced.epoch = slot.latest.epoch;
    unsynced_.insert(key);
  }
  if (!unsynced_.empty()) FlushAfter(absl::ZeroDuration());
  if (damaged > 0) SLOG_WARN("{}: skipped {} torn or damaged lines", file_->path(), damaged);
  return absl::OkStatus();
}

void ReplicaJournal::Merge(const ReplicaJournal& other) {
  // Within an epoch these lists only grow.
  const auto age = [](const cluster::JournalEntry& entry) {
    return std::pair(entry.epoch, entry.witnesses.size() + entry.in_sync.size());
  };
  if (other.mark_.number > mark_.number) NoteMark(other.mark_, on_mark_synced_);
  for (const auto& [key, slot] : other.slots_) {
    if (age(slot.latest) <= age(Latest(key))) continue;
    slots_[key].latest = slot.latest;
    unsynced_.insert(key);
    FlushAfter(absl::ZeroDuration());
  }
}

const cluster::JournalEntry& ReplicaJournal::Latest(const Key& key) const {
  const auto slot = slots_.find(key);
  return slot == slots_.end() ? none_ : slot->second.latest;
}

const cluster::JournalEntry& ReplicaJournal::Synced(const Key& key) const {
  const auto slot = slots_.find(key);
  return slot == slots_.end() ? none_ : slot->second.synced;
}

int32_t ReplicaJournal::LastPartition(const TopicId& topic) const {
  auto slot = slots_.upper_bound({topic, INT32_MAX});
  return slot != slots_.begin() && (--slot)->first.first == topic ? slot->first.second : -1;
}

void ReplicaJournal::Note(const Key& key, const cluster::PartitionInfo& info, const cluster::Cleanup& cleanup) {
  if (!info.state.has_value() || info.state->leader == kNoBroker || info.state->leader_epoch < Latest(key).epoch)
    return;
  Slot& slot = slots_[key];
  cluster::JournalEntry entry{
      info.state->leader_epoch, info.state->leader, info.replicas, info.adding, info.removing, {}, {}, cleanup};
  if (entry.epoch == slot.latest.epoch) {
    entry.witnesses = slot.latest.witnesses;
    entry.in_sync = slot.latest.in_sync;
  }
  AddBrokers(info.replicas, &entry.witnesses);
  AddBrokers(info.state->isr, &entry.witnesses);
  AddBrokers(info.state->isr, &entry.in_sync);
  if (entry == slot.latest && slot.synced.epoch != kNoEpoch) return;
  slot.latest = std::move(entry);
  unsynced_.insert(key);
  FlushAfter(absl::ZeroDuration());
}

void ReplicaJournal::ForgetDeleted(const cluster::ClusterImage& image) {
  for (auto slot = slots_.begin(); slot != slots_.end();) {
    const TopicId topic = slot->first.first;
    const auto next = slots_.upper_bound({topic, INT32_MAX});
    if (image.deleted(topic) && image.kept(topic) == nullptr) slots_.erase(slot, next);
    slot = next;
  }
}

void ReplicaJournal::NoteMark(const cluster::RollbackMark& mark,
                              std::function<void(const cluster::RollbackMark&)> on_synced) {
  mark_ = mark;
  on_mark_synced_ = std::move(on_synced);
  FlushAfter(absl::ZeroDuration());
}

void ReplicaJournal::FlushAfter(absl::Duration delay) {
  if (!std::exchange(flushing_, true)) parts_.loop->PostAfter(delay, scope_.Bind([this] { Flush(); }));
}

void ReplicaJournal::Flush() {
  Batch batch;
  std::string lines;
  for (const Key& key : std::exchange(unsynced_, {})) {
    if (!slots_.contains(key)) continue;
    batch.emplace_back(key, Latest(key));
    lines += JournalLine(key, batch.back().second);
  }
  lines_ += batch.size();
  if (mark_ != synced_mark_) {
    lines += MarkLine(mark_);
    ++lines_;
  }
  std::string all;
  if (lines_ > kJournalMinLines + 8 * slots_.size()) {
    for (const auto& [key, slot] : slots_) all += JournalLine(key, slot.latest);
    if (mark_.number > 0) all += MarkLine(mark_);
    lines_ = slots_.size();
  }
  // Enough for about four more entries of every partition.
  const uint64_t spare = kJournalMinSpare + 512 * slots_.size();
  parts_.runner->Run(
      [file = file_, lines = std::move(lines), all = std::move(all), spare] {
        if (!all.empty()) {
          if (absl::Status status = file->Replace(all, spare); !log::IsShortage(status)) return status;
        }
        return file->Append(lines, spare);
      },
      scope_.Bind([this, batch = std::move(batch), mark = mark_](const absl::Status& status) {
        OnFlushed(batch, mark, status);
      }));
}

void ReplicaJournal::OnFlushed(const Batch& batch, const cluster::RollbackMark& mark, const absl::Status& status) {
  if (!status.ok() && !log::IsShortage(status)) return parts_.on_fatal(status);
  flushing_ = false;
  if (!status.ok()) {
    SLOG_WARN_LIMITED("cannot write the replica journal, so new leaders commit nothing; retrying: {}",
                      std::string(status.message()));
    for (const auto& [key, entry] : batch) unsynced_.insert(key);
    lines_ -= std::min(lines_, batch.size());
    return FlushAfter(kJournalRetry);
  }
  for (const auto& [key, entry] : batch) {
    const auto slot = slots_.find(key);
    if (slot == slots_.end()) continue;
    slot->second.synced = entry;
    if (slot->second.synced == slot->second.latest) unsynced_.erase(key);
    parts_.on_synced(key);
  }
  if (std::exchange(synced_mark_, mark) != mark && on_mark_synced_ != nullptr) on_mark_synced_(mark);
  if (!unsynced_.empty() || mark_ != synced_mark_) FlushAfter(absl::ZeroDuration());
}

}  // namespace synod::broker::replication
