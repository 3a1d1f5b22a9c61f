#include "broker/replication/loss_reporter.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "broker/log/log_files.h"
#include "broker/log/shortage.h"
#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"

namespace synod::broker::replication {
namespace {

constexpr size_t kLossesPerWrite = 20;

std::string LossFileLine(const std::string& text) { return absl::StrFormat("%08x %s\n", Crc32c(text), text); }

bool MayShareEntry(const cluster::Loss& a, const cluster::Loss& b) {
  return !a.ranges.empty() && !b.ranges.empty() &&
         std::tie(a.kind, a.broker, a.reason, a.acknowledged, a.possible) ==
             std::tie(b.kind, b.broker, b.reason, b.acknowledged, b.possible);
}

bool IsGap(const cluster::Loss& report) {
  return report.kind == cluster::kCorruptRecordsLoss && report.ranges.size() == 1;
}

// Whether both end at the same record. A topic that is created again has other records, but an undeleted one has the
// same under a new id.
bool EndsAtSameRecord(const cluster::LostRange& listed, const cluster::LostRange& gap,
                      const cluster::ClusterImage& image) {
  if (listed.partition != gap.partition || listed.end_offset != gap.end_offset) return false;
  if (listed.topic_id.empty()) return true;
  TopicId id = listed.topic_id;
  // The count ends a cycle, which only an edited znode can have.
  for (size_t left = image.tombstones().size(); left > 0 && id != gap.topic_id && image.kept(id) != nullptr; --left)
    id = image.kept(id)->new_id;
  return id == gap.topic_id;
}

// Each leader of a partition finds its gaps anew, and an entry has the id of only one of its reports. An acknowledged
// range without a topic id does not count, because it may be about an earlier topic of the same name.
bool ListsSameGap(const cluster::ClusterImage& image, const cluster::Loss& report) {
  if (!IsGap(report)) return false;
  const cluster::LostRange& gap = report.ranges.front();
  return std::ranges::any_of(image.losses().entries(), [&](const auto& entry) {
    const cluster::Loss& listed = entry.second;
    return listed.kind == report.kind && std::ranges::any_of(listed.ranges, [&](const cluster::LostRange& range) {
             return !(listed.acknowledged && range.topic_id.empty()) && EndsAtSameRecord(range, gap, image) &&
                    range.from_offset <= gap.from_offset;
           });
  });
}

}  // namespace

// A gap's id names only its end, because retention may raise its start. A gap that has grown downwards is a new loss.
std::string LossReporter::IdOfGap(const cluster::Loss& report) {
  Load();
  const cluster::LostRange& gap = report.ranges.front();
  int64_t grown_from = gap.end_offset;
  const auto consider = [&](const cluster::Loss& earlier) {
    for (const cluster::LostRange& range : earlier.ranges) {
      if (earlier.kind == report.kind && EndsAtSameRecord(range, gap, *parts_.image) &&
          range.from_offset > gap.from_offset)
        grown_from = std::min(grown_from, range.from_offset);
    }
  };
  for (const auto& [id, listed] : parts_.image->losses().entries()) consider(listed);
  for (const auto& [id, entry] : entries_) consider(entry.loss);
  return grown_from == gap.end_offset ? report.id
                                      : cluster::LossId(report.kind, absl::StrCat(report.id, "/", grown_from));
}

bool LossReporter::Report(cluster::Loss loss) {
  if (IsGap(loss)) loss.id = IdOfGap(loss);
  if (Remembers(loss.id)) return ids_.at(loss.id) <= durable_version_;
  Remember(loss.id);
  if (parts_.image->losses().entries().contains(loss.id) || ListsSameGap(*parts_.image, loss)) return true;
  // Once a gap is accepted, nothing else tells where it was. Half of the list stays free for other losses.
  const bool needs_offsets =
      loss.kind == cluster::kCorruptRecordsLoss && entries_.size() < cluster::LossList::kMaxEntries / 2;
  for (auto& [id, entry] : entries_) {
    if (!entry.open || !MayShareEntry(entry.loss, loss)) continue;
    if (needs_offsets && entry.loss.ranges.size() >= cluster::Loss::kMaxRanges) continue;
    for (cluster::LostRange& range : loss.ranges) entry.loss.Add(std::move(range));
    entry.loss.omitted += loss.omitted;
    return false;
  }
  loss.time_ms = parts_.clock->WallMillis();
  AddEntry({.loss = std::move(loss), .open = true});
  return false;
}

void LossReporter::Remember(const std::string& id) {
  AddId(id);
  UpdateSoon();
}

bool LossReporter::Remembers(const std::string& id) {
  Load();
  return ids_.contains(id);
}

void LossReporter::AddId(const std::string& id) {
  if (ids_.contains(id)) return;
  ids_[id] = ++version_;
  id_order_.push_back(id);
  if (id_order_.size() <= kMaxIds) return;
  ids_.erase(id_order_.front());
  id_order_.pop_front();
}

void LossReporter::AddEntry(Entry entry) {
  if (entries_.contains(entry.loss.id)) return;
  if (entries_.size() == kMaxEntries) {
    const auto spare = std::ranges::find_if(
        entries_, [](const auto& other) { return other.second.loss.acknowledged || other.second.listed_in; });
    // The others are enough to make the cluster's list overflow.
    if (spare == entries_.end() || entry.listed_in.has_value()) return;
    entries_.erase(spare);
  }
  const std::string id = entry.loss.id;
  entries_.emplace(id, std::move(entry));
  ++version_;
}

size_t LossReporter::unacknowledged() const {
  const cluster::LossList& list = parts_.image->losses();
  return list.unacknowledged() + std::ranges::count_if(entries_, [&list](const auto& entry) {
           return !entry.second.loss.acknowledged && !list.entries().contains(entry.first);
         });
}

void LossReporter::UpdateSoon() {
  if (std::exchange(scheduled_, true)) return;
  parts_.loop->PostAfter(kGather, scope_.Bind([this] {
    scheduled_ = false;
    Update();
  }));
}

void LossReporter::Update() {
  Load();
  if (!writing_ && parts_.progress->complete() && parts_.image->zxid() >= written_zxid_) {
    FollowList();
    Send();
  }
  for (const auto& directory : *parts_.directories) Save(directory.get());
}

// ---- the file ----

std::string LossReporter::Encode() const {
  std::string text;
  for (const auto& [id, entry] : entries_) {
    text += LossFileLine(absl::StrCat("entry ", entry.listed_in.value_or(-1), " ", id, " ", EncodeLoss(entry.loss)));
  }
  std::string ids = "ids";
  for (const std::string& id : id_order_) absl::StrAppend(&ids, " ", id);
  return text + LossFileLine(ids);
}

void LossReporter::Load() {
  for (const auto& directory : *parts_.directories) {
    const std::string text = std::exchange(directory->contents()->losses, {});
    if (text.empty()) continue;
    const bool durable = durable_version_ == version_;
    for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
      const std::string content(line.substr(std::min<size_t>(line.size(), sizeof("01234567"))));
      if (LossFileLine(content) == absl::StrCat(line, "\n")) {
        LoadLine(content);
      } else {
        SLOG_WARN_LIMITED("{}{}: skipped a damaged line", directory->path(), kLossesFile);
      }
    }
    if (durable) durable_version_ = version_;
    if (text == Encode()) copies_[directory->path()].version = version_;
  }
}

void LossReporter::LoadLine(const std::string& line) {
  if (line.starts_with("ids ")) {
    const std::vector<std::string> ids = absl::StrSplit(line, ' ');
    for (size_t i = 1; i < ids.size(); ++i) AddId(ids[i]);
    return;
  }
  const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(' ', 3));
  int64_t history = 0;
  if (fields.size() != 4 || fields[0] != "entry" || !absl::SimpleAtoi(fields[1], &history)) return;
  absl::StatusOr<cluster::Loss> loss = cluster::DecodeLoss(fields[2], fields[3], 0);
  if (loss.ok()) AddEntry({*std::move(loss), history < 0 ? std::nullopt : std::optional(history)});
}

void LossReporter::Save(LogDirectory* directory) {
  Copy& copy = copies_[directory->path()];
  if (copy.saving || copy.version == version_ || !directory->is_open()) return;
  copy.saving = true;
  directory->runner()->Run(
      [volume = directory->volume(), text = Encode()] {
        const absl::Status mounted = volume.verify();
        return mounted.ok() ? log::ReplaceFile(volume.files, volume.path + kLossesFile, text, /*durable=*/true)
                            : mounted;
      },
      scope_.Bind([this, directory, &copy, version = version_](const absl::Status& status) {
        copy.saving = false;
        if (log::IsShortage(status)) return;  // the next Update tries again
        if (!status.ok()) return directory->Fail(status);
        copy.version = version;
        durable_version_ = std::max(durable_version_, version);
        Save(directory);
      }));
}

// ---- the ensemble ----

void LossReporter::FollowList() {
  const std::map<std::string, cluster::Loss>& listed = parts_.image->losses().entries();
  const int64_t history = parts_.image->history().id;
  // Only a full list drops entries. Any other that is missing is written again.
  const bool full = listed.size() >= cluster::LossList::kMaxEntries;
  version_ += std::erase_if(entries_, [&](const auto& entry) {
    const auto found = listed.find(entry.first);
    return found == listed.end() ? full && entry.second.listed_in == history : found->second.acknowledged;
  });
  for (const auto& [id, loss] : listed) {
    // A name with a space or an unreadable entry is somebody else's.
    if (loss.acknowledged || loss.kind == cluster::kUnreadableLoss || id.find(' ') != std::string::npos) continue;
    const auto own = entries_.find(id);
    if (own == entries_.end()) {
      AddEntry({loss, history});
    } else if (own->second.listed_in != history || own->second.loss.omitted != loss.omitted) {
      own->second = {loss, history};
      ++version_;
    }
  }
  // With a full disk, the ensemble is the only durable place.
  if (std::ranges::all_of(entries_, [](const auto& entry) { return entry.second.listed_in.has_value(); }))
    durable_version_ = version_;
}

bool LossReporter::Close(Entry* entry) {
  if (!entry->open) return true;
  const cluster::Loss& loss = entry->loss;
  const absl::Duration now = parts_.clock->Monotonic();
  const auto sent = sent_at_.find(loss.kind);
  // The wait for more partitions must not leave health at ok.
  const bool urgent = !loss.acknowledged && parts_.image->losses().unacknowledged() == 0;
  if (scheduled_ || (!urgent && sent != sent_at_.end() && now - sent->second < kGatherAgain)) return false;
  sent_at_[loss.kind] = now;
  entry->open = false;
  const std::string ranges = DescribeRanges(loss);
  const std::string text = Printable(absl::StrCat(ranges, ranges.empty() ? "" : ": ", loss.reason));
  if (loss.acknowledged) {
    SLOG_WARN("accepted data loss {} ({}): {}", loss.id, loss.kind, text);
  } else {
    SLOG_ERROR("data loss {} ({}): {}. See \"Data loss\" in docs/runbooks.md", loss.id, loss.kind, text);
  }
  return true;
}

void LossReporter::Send() {
  const cluster::LossList& list = parts_.image->losses();
  std::vector<cluster::Write> writes;
  std::vector<std::string> sent;
  for (auto& [id, entry] : entries_) {
    if (sent.size() == kLossesPerWrite || list.entries().contains(id) || !Close(&entry)) continue;
    writes.push_back(cluster::RecordLoss(entry.loss));
    sent.push_back(id);
  }
  // Every broker trims, because the controller may be of an older release. All but one find a conflict.
  if (writes.empty()) writes = list.Trim();
  if (writes.empty()) return;
  writing_ = true;
  auto done = [this, sent = std::move(sent),
               history = parts_.image->history().id](const cluster::WriteOutcome& outcome) {
    writing_ = false;
    if (outcome.result != cluster::WriteResult::kDone) return;  // the next Update tries again
    written_zxid_ = outcome.zxid;
    for (const std::string& id : sent) {
      if (const auto entry = entries_.find(id); entry != entries_.end()) entry->second.listed_in = history;
    }
    version_ += sent.size();
    Update();
  };
  parts_.store->Commit(std::move(writes), scope_.Bind(std::move(done)));
}

void LossReporter::CheckInvariants() const {
  SYNOD_CHECK(entries_.size() <= kMaxEntries && ids_.size() <= kMaxIds && ids_.size() == id_order_.size());
  SYNOD_CHECK_LE(durable_version_, version_);
  for (const auto& [id, entry] : entries_)
    SYNOD_CHECK(id == entry.loss.id && !(entry.open && entry.listed_in.has_value())) << id;
}

}  // namespace synod::broker::replication
