#include "broker/tools/backup/topic_run.h"

#include <algorithm>
#include <map>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/model/agreed_start.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::topic_backup {
namespace {

namespace cluster = broker::cluster;
using broker::BatchHeader;
using broker::links::Cursor;

// A copy may be this many times as large as a new one would be, and may always have these bytes.
constexpr int64_t kWasteFactor = 3;
constexpr int64_t kWasteBytesMin = 64 << 20;

// delete.retention.ms; -1: the topic is not compacted.
int64_t TombstoneMillis(const std::map<std::string, std::string>& settings) {
  const auto policy = settings.find("cleanup.policy"), retention = settings.find("delete.retention.ms");
  int64_t millis = 0;
  const bool compacted = policy != settings.end() && absl::StrContains(policy->second, "compact");
  return compacted && retention != settings.end() && absl::SimpleAtoi(retention->second, &millis) ? millis : -1;
}

// A setting that is missing has Kafka's default.
bool HasRetention(const std::map<std::string, std::string>& settings) {
  const auto value = [&settings](const char* key, const char* standard) {
    return settings.contains(key) ? settings.at(key) : standard;
  };
  return absl::StrContains(value("cleanup.policy", "delete"), "delete") &&
         !(value("retention.ms", "").starts_with('-') && value("retention.bytes", "-1").starts_with('-'));
}

}  // namespace

std::string TopicRun::WhyReplace(const SampledTopic& sampled, int64_t now_ms, absl::Duration keep) const {
  if (!broken_.empty()) return broken_;
  if (sampled.partitions.size() < copy_.partitions.size()) return "it has fewer partitions than its backup";
  for (size_t i = 0; i < copy_.partitions.size(); ++i) {
    if (const int64_t end = sampled.partitions[i].end; end >= 0 && end < copy_.partitions[i].end)
      return absl::StrCat("partition ", i, " ends at offset ", end, ", and its backup at ", copy_.partitions[i].end);
  }
  if (copy_.first_bytes < 0) return "";
  const bool compacted = TombstoneMillis(sampled.settings) >= 0;
  if (compacted && now_ms - copy_.began_ms > absl::ToInt64Milliseconds(keep) && copy_.bytes > copy_.first_bytes)
    return "its backup holds replaced records that are older than --keep";
  const bool wasteful = copy_.offsets / kWasteFactor > copy_.LiveOffsets() ||
                        (compacted && copy_.bytes / kWasteFactor > copy_.first_bytes);
  return wasteful && copy_.bytes > kWasteBytesMin ? "its backup may hold mostly deleted or replaced records" : "";
}

std::vector<Gap> TopicRun::Begin(const std::string& topic, const SampledTopic& sampled, int64_t sampled_ms,
                                 const TopicCopy* restorable) {
  goal_ms_ = sampled_ms;
  tombstone_ms_ = TombstoneMillis(sampled.settings);
  // Raising the setting, or turning compaction off, brings no tombstone back.
  const int64_t former = TombstoneMillis(copy_.settings);
  if (former >= 0 && (tombstone_ms_ < 0 || former < tombstone_ms_)) tombstone_ms_ = former;
  copy_.partitions.resize(sampled.partitions.size());
  goals_.resize(sampled.partitions.size());
  std::vector<Gap> gaps;
  for (size_t i = 0; i < goals_.size(); ++i) {
    Goal& goal = goals_[i];
    PartitionCopy& partition = copy_.partitions[i];
    goal.sampled = sampled.partitions[i];
    goal.cursor.reset();
    // Without ids, only the last batch tells a topic from an earlier one of its name.
    if (sampled.id.empty()) goal.verified_in = broker::kNoEpoch;
    if (goal.sampled.end < 0) continue;
    // A new full copy begins at offset 0, but the one that it replaces has what lies before its own end.
    const bool replaces = copy_.first_bytes < 0 && restorable != nullptr && i < restorable->partitions.size();
    const int64_t copied = std::max(partition.end, replaces ? restorable->partitions[i].end : 0);
    const int64_t lost = broker::FirstUnwantedLoss(copied, goal.sampled.start, goal.sampled.deleted_below,
                                                   HasRetention(sampled.settings));
    if ((copy_.first_bytes >= 0 || restorable != nullptr) && goal.sampled.start > lost) {
      gaps.push_back({{topic, static_cast<int32_t>(i)}, copy_.id, lost, goal.sampled.start});
      copy_.missed += goal.sampled.start - lost;
    }
    partition.start = std::max(partition.start, goal.sampled.start);
    if (partition.start >= partition.end) partition = {partition.start, partition.start};
    if (!partition.last.has_value()) goal.verified_in = goal.sampled.epoch;
  }
  return gaps;
}

bool TopicRun::Has(int32_t partition) const {
  const Goal& goal = goals_[partition];
  return broken_.empty() && copy_.partitions[partition].end == goal.sampled.end &&
         goal.verified_in == goal.sampled.epoch;
}

int64_t TopicRun::MissingOffsets() const {
  int64_t missing = 0;
  for (size_t i = 0; i < goals_.size(); ++i)
    missing += std::max<int64_t>(goals_[i].sampled.end - copy_.partitions[i].end, 0);
  return missing;
}

broker::links::LocalLog TopicRun::LogOf(int32_t partition) const {
  const PartitionCopy& copied = copy_.partitions[partition];
  return {.start = copied.start,
          .end = copied.end,
          .high_watermark = copied.end,
          .last_epoch = copied.last.has_value() ? broker::LeaderEpoch(copied.last->leader_epoch) : broker::kNoEpoch,
          .own_epoch = cluster::kSourceEpochMax,
          .tombstone_ms = copy_.stale && copy_.first_bytes < 0 ? -1 : tombstone_ms_};
}

absl::Status TopicRun::Refuse(const cluster::LinkFault& fault) {
  if (fault.reason == cluster::kLinkDiverged) broken_ = "the cluster has lost records that its backup has";
  if (fault.reason == cluster::kLinkStale) broken_ = "it was compacted while its backup was behind";
  return absl::FailedPreconditionError(broken_.empty() ? fault.detail : broken_);
}

std::optional<broker::LeaderEpoch> TopicRun::EpochToCheck(int32_t partition) const {
  const Goal& goal = goals_[partition];
  const broker::LeaderEpoch last = LogOf(partition).last_epoch;
  if (!broken_.empty() || goal.sampled.end < 0 || goal.cursor.has_value()) return std::nullopt;
  return goal.verified_in != goal.sampled.epoch && last < goal.sampled.epoch ? std::optional(last) : std::nullopt;
}

absl::StatusOr<int64_t> TopicRun::NextOffset(const broker::TopicPartition& name, int64_t epoch_end) {
  Goal& goal = goals_[name.partition];
  if (!broken_.empty()) return absl::FailedPreconditionError(broken_);
  if (goal.sampled.end < 0) return absl::UnavailableError("it has no leader that responds");
  const broker::links::LocalLog log = LogOf(name.partition);
  if (goal.cursor.has_value()) return goal.cursor->FetchOffset(log);
  const bool verified = goal.verified_in == goal.sampled.epoch;
  Cursor cursor({.current_ms = copy_.sampled_ms}, verified ? std::nullopt : copy_.partitions[name.partition].last, log);
  if (const cluster::LinkFault fault = cursor.OnEpochEnd(log, epoch_end); !fault.reason.empty()) return Refuse(fault);
  return goal.cursor.emplace(cursor).FetchOffset(log);
}

absl::StatusOr<bool> TopicRun::Take(int32_t partition, std::string_view records, int64_t now_ms) {
  Goal& goal = goals_[partition];
  const bool was_verified = goal.cursor->verified();
  for (bool appended = false;;) {
    std::string_view batches = records;
    const cluster::LinkFault fault =
        goal.cursor->OnRecords(LogOf(partition), goal.sampled.end, goal_ms_, now_ms, &batches);
    if (goal.cursor->verified()) goal.verified_in = goal.sampled.epoch;
    if (!batches.empty()) {
      SYNOD_RETURN_IF_ERROR(Append(partition, batches));
      records.remove_prefix(static_cast<size_t>(batches.data() + batches.size() - records.data()));
      appended = true;
    }
    // Another full copy would be as slow as this one, so it goes on and says so.
    if (fault.reason == cluster::kLinkStale && copy_.first_bytes < 0) {
      copy_.stale = true;
    } else if (!fault.reason.empty()) {
      return Refuse(fault);
    } else if (batches.empty()) {
      return appended || goal.cursor->verified() != was_verified;
    }
  }
}

absl::Status TopicRun::Append(int32_t partition, std::string_view batches) {
  BatchHeader batch;
  for (std::string_view rest = batches; !rest.empty(); rest.remove_prefix(batch.size_bytes())) {
    batch = BatchHeader::Decode(rest);
    if (!broker::ChecksumMatches(rest.substr(0, batch.size_bytes())))
      return absl::DataLossError(absl::StrCat("the leader's batch at offset ", batch.base_offset,
                                              " is corrupt; `synod topic verify` repairs it"));
  }
  PartitionCopy& copied = copy_.partitions[partition];
  pieces_.push_back({partition, copied.end, batch.next_offset(), batches.size()});
  buffer_.append(batches);
  copy_.bytes += std::ssize(batches);
  copy_.offsets += batch.next_offset() - copied.end;
  copied.end = batch.next_offset();
  copied.last = batch;
  return absl::OkStatus();
}

NewChunk TopicRun::TakeChunk(const std::string& writer, uint64_t* next_series) {
  if (copy_.spans.empty() || copy_.spans.back().writer != writer) copy_.spans.push_back({writer, (*next_series)++});
  Span& span = copy_.spans.back();
  NewChunk chunk{span.ChunkName(span.end++), std::exchange(pieces_, {})};
  chunk.batches.swap(buffer_);
  return chunk;
}

void TopicRun::Complete(const SampledTopic& sampled, const std::set<std::string>& groups) {
  copy_.replicas = sampled.replicas;
  copy_.settings = sampled.settings;
  copy_.sampled_ms = goal_ms_;
  if (copy_.first_bytes < 0) copy_.first_bytes = copy_.bytes;
  // A group that could not be read keeps its earlier offsets.
  std::erase_if(copy_.groups, [&groups](const auto& entry) { return groups.contains(entry.first); });
  copy_.groups.insert(sampled.groups.begin(), sampled.groups.end());
  for (auto& [group, offsets] : copy_.groups) {
    std::erase_if(offsets, [this](const auto& entry) { return entry.first < 0 || entry.first >= std::ssize(goals_); });
    for (auto& [partition, committed] : offsets)
      committed.offset = std::min(committed.offset, copy_.partitions[partition].end);
  }
}

absl::Status TopicRun::DropExpired(ObjectStore* store) {
  const auto is_live = [this](const Piece& piece) {
    return piece.partition >= std::ssize(copy_.partitions) || piece.to > copy_.partitions[piece.partition].start;
  };
  if (std::ranges::none_of(copy_.partitions, [](const PartitionCopy& partition) { return partition.start > 0; }))
    return absl::OkStatus();
  while (!copy_.spans.empty() && !(blocker_.has_value() && is_live(*blocker_))) {
    Span& span = copy_.spans.front();
    const absl::StatusOr<std::vector<Piece>> pieces = ReadChunk(store, span.ChunkName(span.first), nullptr);
    if (absl::IsDataLoss(pieces.status())) {
      broken_ = std::string(pieces.status().message());
      break;
    }
    SYNOD_RETURN_IF_ERROR(pieces.status());
    if (const auto live = std::ranges::find_if(*pieces, is_live); live != pieces->end()) {
      blocker_ = *live;
      break;
    }
    for (const Piece& piece : *pieces) {
      copy_.bytes -= static_cast<int64_t>(piece.bytes);
      copy_.offsets -= piece.to - piece.from;
    }
    if (++span.first == span.end) copy_.spans.erase(copy_.spans.begin());
  }
  return absl::OkStatus();
}

void TopicRun::CheckInvariants() const {
  for (const PartitionCopy& partition : copy_.partitions) {
    SYNOD_CHECK(0 <= partition.start && partition.start <= partition.end);
    SYNOD_CHECK_EQ(partition.last.has_value(), partition.start < partition.end);
    if (partition.last.has_value()) SYNOD_CHECK_EQ(partition.last->next_offset(), partition.end);
  }
  SYNOD_CHECK(goals_.empty() || goals_.size() == copy_.partitions.size());
  for (size_t i = 0; i < goals_.size(); ++i) {
    if (goals_[i].sampled.end >= 0) SYNOD_CHECK_LE(copy_.partitions[i].end, goals_[i].sampled.end) << "P2";
    if (goals_[i].cursor.has_value()) goals_[i].cursor->CheckInvariants();
  }
  for (const Span& span : copy_.spans) SYNOD_CHECK_LT(span.first, span.end);
  SYNOD_CHECK_LE(copy_.LiveOffsets(), copy_.offsets) << "the chunks and the buffer lack offsets";
  CheckBuffer();
  if (copy_.first_bytes < 0) return;  // the groups may be those of the copy that this one replaces
  for (const auto& [group, offsets] : copy_.groups) {
    for (const auto& [partition, committed] : offsets) {
      SYNOD_CHECK(partition >= 0 && partition < std::ssize(copy_.partitions)) << group;
      SYNOD_CHECK_LE(committed.offset, copy_.partitions[partition].end) << "P3: " << group;
    }
  }
}

void TopicRun::CheckBuffer() const {
  std::map<int32_t, int64_t> ends;  // by partition
  int64_t bytes = 0, offsets = 0;
  for (const Piece& piece : pieces_) {
    int64_t& end = ends.try_emplace(piece.partition, piece.from).first->second;
    SYNOD_CHECK(piece.from == end && piece.from < piece.to) << "partition " << piece.partition;
    end = piece.to;
    bytes += static_cast<int64_t>(piece.bytes);
    offsets += piece.to - piece.from;
  }
  for (const auto& [partition, end] : ends) SYNOD_CHECK_EQ(end, copy_.partitions.at(partition).end);
  SYNOD_CHECK_EQ(bytes, std::ssize(buffer_));
  // The rest is in the chunks, none of which is empty.
  SYNOD_CHECK(copy_.spans.empty() ? copy_.bytes == bytes && copy_.offsets == offsets
                                  : copy_.bytes > bytes && copy_.offsets > offsets)
      << "the copy miscounts its bytes or offsets";
}

}  // namespace synod::topic_backup
