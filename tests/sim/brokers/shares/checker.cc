#include "tests/sim/brokers/shares/checker.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/log/compression/compression.h"
#include "broker/model/record_batch.h"
#include "broker/model/record_headers.h"
#include "broker/model/transaction_marker.h"
#include "coordinator/base/check.h"
#include "tests/sim/brokers/table.h"
#include "tests/sim/brokers/transactions/topics.h"

namespace synod::sim {
namespace {

using broker::cluster::ShareProgress;

// Once a broker answers again, it has read within this time what waited on its other connections.
constexpr absl::Duration kDrainTime = absl::Milliseconds(50);

// The deliveries that have ended, or kFinished. A record that waits for its letter counts as finished.
int16_t StoredCount(const ShareProgress& progress, int64_t offset) {
  int64_t end = progress.start_offset;
  if (offset < end) return ShareProgress::kFinished;
  for (const ShareProgress::Run& run : progress.runs) {
    end += run.length;
    if (offset < end) return run.letter == broker::LetterCause::kNone ? run.deliveries : ShareProgress::kFinished;
  }
  return 0;
}

std::set<int64_t> AwaitingLetters(const ShareProgress& progress) {
  std::set<int64_t> offsets;
  int64_t offset = progress.start_offset;
  for (const ShareProgress::Run& run : progress.runs) {
    for (int64_t i = 0; run.letter != broker::LetterCause::kNone && i < run.length; ++i) offsets.insert(offset + i);
    offset += run.length;
  }
  return offsets;
}

int64_t StoredEnd(const ShareProgress& progress) {
  int64_t end = progress.start_offset;
  for (const ShareProgress::Run& run : progress.runs) end += run.length;
  return end;
}

std::vector<std::string_view> SplitBatches(std::string_view bytes) {
  std::vector<std::string_view> batches;
  for (; !bytes.empty(); bytes.remove_prefix(batches.back().size()))
    batches.push_back(bytes.substr(0, broker::BatchHeader::Decode(bytes).size_bytes()));
  return batches;
}

// `latest` may be null. It gets the highest offset of each key, and whether that record has a value.
using LatestByKey = std::map<std::string, std::pair<int64_t, bool>>;
void AddContents(std::string_view batch, std::map<int64_t, size_t>* contents, LatestByKey* latest = nullptr) {
  std::string buffer;
  std::string_view unpacked;
  SYNOD_CHECK(broker::log::UnpackRecords(batch, &buffer, &unpacked).ok());
  const int64_t base_offset = broker::BatchHeader::Decode(batch).base_offset;
  broker::RecordReader reader(unpacked);
  for (broker::Record record; reader.Next(&record);) {
    const std::string text = std::string(record.key.value_or("")).append(record.value.value_or(""));
    (*contents)[base_offset + record.offset_delta] = std::max<size_t>(std::hash<std::string>()(text), 1);
    if (latest == nullptr) continue;
    std::pair<int64_t, bool>& known = (*latest)[std::string(record.key.value_or(""))];
    known = std::max(known, std::pair(base_offset + record.offset_delta, record.value.has_value()));
  }
}

}  // namespace

ShareChecker::ShareChecker(const RunParts& parts, ShareGroupPlan plan, const broker::ShareGroupOptions& options)
    : parts_(parts),
      plan_(std::move(plan)),
      topics_path_(broker::cluster::ShareTopicsPath(plan_.name) + "/"),
      lock_duration_(options.lock_duration.value),
      delivery_limit_(options.delivery_limit.value) {
  parts.below->Observe([this](const Changes& changes) { See(changes, /*restored=*/false); });
}

void ShareChecker::Violated(const PartitionId& id, int64_t offset, const std::string& what) {
  Violated(absl::StrCat(NameOf(id).ToString(), " offset ", offset, " ", what));
}

// ---- the ensemble ----

void ShareChecker::OnRestore(const Changes& nodes) {
  for (auto& [id, partition] : partitions_) {
    Count("share partitions restored", partition.stored.start_offset > 0 ? 1 : 0);
    partition.stored = {};
    Restart(&partition, 0);
  }
  See(nodes, /*restored=*/true);
}

void ShareChecker::Restart(Partition* partition, int64_t from) {
  partition->since = parts_.world->now();
  for (auto& [offset, row] : partition->rows) {
    row.lock.reset();
    if (offset >= from) row.confirmed_at = absl::InfiniteDuration();
  }
}

// Below the path: "TOPIC_ID" or "TOPIC_ID/INCARNATION/P".
void ShareChecker::See(const Changes& changes, bool restored) {
  for (const broker::cluster::ZnodeChange& change : changes) {
    if (!change.path.starts_with(topics_path_)) continue;
    const std::vector<std::string> names = absl::StrSplit(change.path.substr(topics_path_.size()), '/');
    PartitionId id;
    SYNOD_CHECK(broker::TopicId::Parse(names[0], &id.topic)) << change.path;
    if (names.size() == 1 && !change.data.value_or("").empty())
      names_[id.topic] = broker::cluster::DecodeShareTopic(*change.data)->name;
    if (names.size() != 3 || !absl::SimpleAtoi(names[2], &id.partition)) continue;
    if (!change.data) {
      if (Partitions().contains(id)) Violated("lost its progress in " + NameOf(id).ToString() + " (Q4)");
      Count("share partitions of deleted topics");
      continue;
    }
    const Progress after = *broker::cluster::DecodeShareProgress(*change.data);
    if (!restored) SeeWrite(id, after);
    partitions_[id].stored = after;
  }
}

void ShareChecker::SeeWrite(const PartitionId& id, const Progress& after) {
  Partition& partition = partitions_[id];
  const Progress& before = partition.stored;
  if (after.leader_epoch == broker::kNoEpoch) {
    Count("share partitions reset");
    return Restart(&partition, after.start_offset);
  }
  if (after.leader_epoch < before.leader_epoch)
    return Violated(id, after.start_offset, "was stored by a leader after its successor (Q4)");
  const bool elected = before.leader_epoch != broker::kNoEpoch && after.leader_epoch > before.leader_epoch;
  Count("share partitions that followed an election", elected ? 1 : 0);
  const std::set<int64_t> awaiting = AwaitingLetters(after);
  for (const int64_t offset : awaiting) partition.rows[offset].may_have_letter = true;
  for (const int64_t offset : AwaitingLetters(before))
    partition.rows[offset].needs_letter |=
        !awaiting.contains(offset) && StoredCount(after, offset) == Progress::kFinished;
  if (!plan_.dead_letter_topic.empty() && after.given_up - before.given_up > std::ssize(awaiting))
    Violated(id, after.start_offset, "is followed by a record that was given up without a letter (Q8)");
  bool truncated = false;
  const int64_t end = std::max(StoredEnd(before), StoredEnd(after));
  for (int64_t offset = std::max<int64_t>(std::min(before.start_offset, after.start_offset), 0); offset < end;
       ++offset) {
    const int16_t was = StoredCount(before, offset);
    const int16_t is = StoredCount(after, offset);
    if (was == is) continue;
    if (is == Progress::kFinished) {
      SeeFinished(id, offset, before, after);
    } else if ((was == Progress::kFinished || is < was) && !std::exchange(truncated, true)) {
      if (!elected || !plan_.may_be_truncated(NameOf(id)))
        return Violated(id, offset, absl::StrCat("went back from state ", was, " to ", is, " (Q2, Q4)"));
      Count("share partitions truncated");
      Restart(&partition, offset);
    }
  }
}

void ShareChecker::SeeFinished(const PartitionId& id, int64_t offset, const Progress& before, const Progress& after) {
  Row& row = partitions_[id].rows[offset];
  if (after.given_up > before.given_up && StoredCount(before, offset) + 1 >= delivery_limit_) {
    row.fate = Fate::kGivenUp;
    return Count("shared records given up", row.finishing.empty() ? 1 : 0);
  }
  const bool trimmed = NameOf(id).topic == kTrimmedTopic;
  const bool kept = trimmed && std::ranges::any_of(*parts_.brokers, [&](const auto& host) {
                      const broker::replication::Partition* const replica = host->Find(NameOf(id));
                      return replica != nullptr && replica->role() == broker::replication::Partition::Role::kLeader &&
                             replica->epoch() == after.leader_epoch && offset >= replica->log()->start_offset();
                    });
  row.may_be_deleted = trimmed && !kept && after.deleted > before.deleted;
  row.fate = row.finishing.empty() ? Fate::kSkipped : Fate::kAcknowledged;
  if (row.fate == Fate::kAcknowledged) return;
  Count("offsets skipped by share groups");
  // This topic's records will be gone before JudgeLogs can see them.
  if (kept) Violated(id, offset, "was finished without an acknowledgement, above the log's start (Q3)");
}

// ---- workers ----

void ShareChecker::OnAnswered(const Sent& sent) {
  Line& line = lines_[sent.broker];
  if (sent.at > line.ended_at) line.drained_at = std::min(line.drained_at, parts_.world->now() + kDrainTime);
}

std::map<int64_t, size_t> ShareChecker::OnBatches(const PartitionId& id, std::string_view batches) {
  std::map<int64_t, size_t> contents;
  for (const std::string_view batch : SplitBatches(batches)) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(batch);
    if (header.control()) Violated(id, header.base_offset, "was delivered, and is a transaction marker (Q5)");
    AddContents(batch, &contents);
    if (plan_.transactions == nullptr) continue;
    // Without a list of aborted transactions, every record of the batch counts as visible (Q5).
    plan_.transactions->OnRead(NameOf(id), header.base_offset, batch, {});
    Count("transactional batches shared", header.transactional() ? 1 : 0);
  }
  return contents;
}

void ShareChecker::OnDelivered(const Sent& sent, const LentRecord& lent) {
  Count(lent.count == 1 ? "shared records delivered" : "shared records delivered again");
  if (lent.count < 1 || lent.count > delivery_limit_)
    Violated(lent.id, lent.offset, absl::StrCat("has the delivery count ", lent.count, " (Q3)"));
  Partition& partition = partitions_[lent.id];
  if (sent.at <= partition.since) return;
  Row& row = partition.rows[lent.offset];
  if (row.confirmed_at < sent.at) Violated(lent.id, lent.offset, "was delivered after its acceptance (Q2)");
  const int16_t stored = StoredCount(partition.stored, lent.offset);
  if (partition.stored.leader_epoch == broker::kNoEpoch || (stored != Progress::kFinished && stored < lent.count - 1))
    Violated(lent.id, lent.offset, absl::StrCat("had delivery ", lent.count, " before the write for it (Q7)"));
  const Lock next{sent, lent.count, sent.at + lock_duration_, partition.stored.leader_epoch, parts_.network->resets()};
  const Lock last = row.lock.value_or(Lock());
  if (next.count >= last.count) row.lock = next;
  // A new claim repeats the count of a delivery that had not ended.
  if (next.count == last.count) Count("delivery counts repeated");
  const bool undisturbed = last.fetch.broker == sent.broker && last.epoch == next.epoch &&
                           last.network_resets == next.network_resets &&
                           last.fetch.at > std::max(lines_[sent.broker].drained_at, row.released_at);
  if (next.count <= last.count || !undisturbed) return;
  Count("record locks expired");
  if (parts_.world->now() < last.until) Violated(lent.id, lent.offset, "was lent again while it was locked (Q1)");
}

void ShareChecker::OnAcknowledging(const LentRecord& lent, AckType type) {
  Row& row = partitions_[lent.id].rows[lent.offset];
  if (type == AckType::kRelease) {
    row.released_at = parts_.world->now();
  } else if (type != AckType::kRenew) {
    row.finishing.insert(lent.content);
  }
}

void ShareChecker::OnAcknowledged(const Sent& sent, const LentRecord& lent, AckType type, broker::ErrorCode error) {
  Partition& partition = partitions_[lent.id];
  Row& row = partition.rows[lent.offset];
  const bool finishes = type != AckType::kRelease && type != AckType::kRenew;
  if (error == broker::ErrorCode::kInvalidRecordState) {
    Count("acknowledgements refused");
    if (finishes) row.finishing.erase(row.finishing.find(lent.content));
  }
  if (error != broker::ErrorCode::kNone || sent.at <= partition.since) return;
  if (type == AckType::kRenew && row.lock && row.lock->fetch.broker == sent.broker && row.lock->count == lent.count) {
    Count("record locks renewed");
    row.lock->until = std::max(row.lock->until, sent.at + lock_duration_);
  }
  if (!finishes) return;
  Count(type == AckType::kGap ? "gaps acknowledged" : "acknowledgements confirmed");
  row.confirmed_at = std::min(row.confirmed_at, parts_.world->now());
  // As in Kafka, a late rejection is confirmed too, if another worker or a deletion has finished the record.
  if (type == AckType::kReject && !plan_.dead_letter_topic.empty() && !row.may_have_letter && !row.may_be_deleted &&
      row.finishing.size() == 1 && row.fate == Fate::kAcknowledged)
    Violated(lent.id, lent.offset, "was rejected without a letter (Q8)");
  if (StoredCount(partition.stored, lent.offset) != Progress::kFinished)
    Violated(lent.id, lent.offset, "was confirmed, and is not stored as finished (Q2, Q7)");
}

// ---- the end ----

std::map<ShareChecker::PartitionId, broker::TopicPartition> ShareChecker::Partitions() const {
  std::map<PartitionId, broker::TopicPartition> all;
  for (const auto& [name, state] : parts_.judge->states().states()) {
    if (std::ranges::count(plan_.topics, name.topic) > 0 && parts_.judge->Exists(name))
      all[{parts_.judge->IdOf(name), name.partition}] = name;
  }
  return all;
}

std::string ShareChecker::Unfinished() const {
  const std::map<broker::TopicPartition, int64_t> ends = parts_.judge->Ends();
  for (const auto& [id, name] : Partitions()) {
    const auto found = partitions_.find(id);
    const int64_t start = found == partitions_.end() ? Progress::kUnset : found->second.stored.start_offset;
    if (!ends.contains(name) || start != ends.at(name))
      return absl::StrCat("share group ", plan_.name, " stays at offset ", start, " of ", name.ToString(), " (Q6)");
  }
  return "";
}

void ShareChecker::JudgeLogs() {
  for (const auto& [id, name] : Partitions()) {
    const SimBroker& leader = parts_.broker(parts_.judge->states().states().at(name).leader);
    JudgeLog(id, leader.Bytes(name, StartOffset(id)).value(), leader.Find(name)->log()->start_offset());
  }
  if (!plan_.dead_letter_topic.empty()) JudgeLetters();
}

void ShareChecker::JudgeLetters() {
  const broker::TopicPartition topic{plan_.dead_letter_topic, 0};
  const SimBroker& leader = parts_.broker(parts_.judge->states().states().at(topic).leader);
  const std::string bytes = leader.Bytes(topic, leader.Find(topic)->log()->end_offset()).value();
  std::set<std::string> letters;
  for (const std::string_view batch : SplitBatches(bytes)) {
    broker::RecordReader reader(batch.substr(broker::kBatchHeaderBytes));
    for (broker::Record record; reader.Next(&record);) {
      const std::vector<broker::RecordHeader> headers = broker::ReadRecordHeaders(record.headers).value();
      if (headers.at(3).value != plan_.name) continue;
      letters.insert(std::string(*headers.at(0).value)
                         .append("-")
                         .append(*headers.at(1).value)
                         .append(" ")
                         .append(*headers.at(2).value));
    }
  }
  Count("dead letters", letters.size());
  std::set<std::string> unasked = letters;
  for (const auto& [id, partition] : partitions_) {
    for (const auto& [offset, row] : partition.rows) {
      if (!row.may_have_letter) continue;
      const std::string name = absl::StrCat(NameOf(id).ToString(), " ", offset);
      unasked.erase(name);
      if (row.needs_letter && !letters.contains(name))
        return Violated(id, offset, "was finished without its dead letter (Q8)");
    }
  }
  if (!unasked.empty()) Violated(*unasked.begin() + " has a dead letter that no stored decision asked for (Q8)");
}

void ShareChecker::JudgeLog(const PartitionId& id, std::string_view batches, int64_t start_offset) {
  std::map<int64_t, size_t> visible;
  LatestByKey latest;
  std::map<int64_t, bool> aborts;  // by producer: its next marker
  const std::vector<std::string_view> all = SplitBatches(batches);
  for (auto batch = all.rbegin(); batch != all.rend(); ++batch) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(*batch);
    if (header.control()) {
      if (const auto marker = broker::DecodeMarker(*batch)) aborts[header.producer_id] = !marker->commit;
    } else if (plan_.transactions != nullptr && header.transactional() && aborts[header.producer_id]) {
      Count("aborted batches not shared");
      if (partitions_[id].rows[header.base_offset].fate != Fate::kSkipped)
        Violated(id, header.base_offset, "was delivered, and is aborted (Q5)");
    } else {
      AddContents(*batch, &visible, &latest);
    }
  }
  // Replicas compact at different times, so an earlier leader may have lacked tombstones and replaced records.
  if (NameOf(id).topic == kTableTopic || NameOf(id).topic == kBalancesTopic) {
    std::set<int64_t> kept;
    for (const auto& [key, last] : latest) {
      if (last.second) kept.insert(last.first);
    }
    std::erase_if(visible, [&kept](const auto& entry) { return !kept.contains(entry.first); });
  }
  for (const auto& [offset, content] : visible) {
    const Row& row = partitions_[id].rows[offset];
    const bool acknowledged = row.fate == Fate::kAcknowledged && row.finishing.contains(content);
    const bool deleted =
        row.fate == Fate::kSkipped && NameOf(id).topic == kTrimmedTopic && offset < plan_.may_be_deleted_below();
    if (offset >= start_offset && !acknowledged && !deleted && row.fate != Fate::kGivenUp)
      return Violated(id, offset, "was finished without an acknowledgement or its last delivery (Q3, Q7)");
  }
}

}  // namespace synod::sim
