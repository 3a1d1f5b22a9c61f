#include "tests/sim/brokers/transactions/truth.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "absl/strings/str_cat.h"
#include "broker/model/record_batch.h"
#include "broker/model/transaction_marker.h"
#include "tests/sim/brokers/transactions/topics.h"

namespace synod::sim {

using broker::ErrorCode;
using broker::transaction::State;

// ---- the ensemble ----

void TransactionTruth::OnStored(Application* application, broker::transaction::Record record) {
  // A restored record whose last epoch is aborted gets a new producer id, which is as unusable as the old one.
  const bool restored = record.history == application->stored.history && application->stored.exists() &&
                        IsForgotten(application->stored.producer.id);
  if (record.exists()) assigned_after_.try_emplace(record.producer.id, restored ? 0 : restores_);
  if (!record.decided()) application->finishing = nullptr;
  if (application->stored.state == State::kOngoing && record.state == State::kPrepareCommit)
    OnCommit(application, record);
  application->stored = std::move(record);
}

void TransactionTruth::OnCommit(Application* application, const broker::transaction::Record& record) {
  const Producer producer = application->stored.producer;
  const std::string what = absl::StrCat(application->id, " committed transaction ", record.number);
  if (IsForgotten(producer.id)) return Violated(what + ", which began before a restore (T1)");
  if (!application->atomic()) return;
  const auto attempt = std::find_if(application->attempts.rbegin(), application->attempts.rend(),
                                    [&](const Attempt& each) { return each.producer == producer; });
  if (attempt == application->attempts.rend() || !attempt->commit_requested)
    return Violated(what + ", although its producer did not ask for that (T1)");
  // Until the epoch rises, repeated requests can begin and commit another transaction without new content.
  if (attempt->committed) return attempt->raises_epoch ? Violated(what + " a second time (T1)") : void();
  if (!attempt->taken_as_aborted.empty()) return Violated(absl::StrCat(what, " after ", attempt->taken_as_aborted));
  if (application->position.value_or(attempt->from) != attempt->from)
    return Violated(absl::StrCat(what, " from input ", attempt->from, " instead of ", *application->position, " (T9)"));
  attempt->committed = true;
  attempt->after_commit = record.producer;
  application->position = attempt->to;
  application->finishing = &*attempt;
  Count(application->protocol == Protocol::kTwo ? "transactions committed by protocol 2"
                                                : "transactions committed by protocol 1");
  Count("transactions committed in two groups", attempt->groups.size() - 1);
}

void TransactionTruth::OnRestore() {
  ++restores_;
  for (Application& application : applications_) {
    if (application.finishing != nullptr) application.finishing->may_be_torn = true;
    application.finishing = application.last_staged = nullptr;
    application.position.reset();
    application.stored = {};
  }
}

bool TransactionTruth::IsForgotten(int64_t producer_id) const {
  const auto found = assigned_after_.find(producer_id);
  return found != assigned_after_.end() && found->second < restores_;
}

// ---- answers to producers ----

void TransactionTruth::OnGranted(int copier, Producer producer, bool by_init) {
  if (granted_.try_emplace({producer.id, producer.epoch}, copier).first->second != copier)
    Violated(absl::StrCat("two producers were given id ", producer.id, " and epoch ", producer.epoch, " (T7)"));
  if (by_init) initialized_[producer.id] = std::max(initialized_[producer.id], producer.epoch);
}

bool TransactionTruth::IsFenced(Producer producer) const {
  const auto found = initialized_.find(producer.id);
  return found != initialized_.end() && producer.epoch < found->second;
}

void TransactionTruth::OnWritten(Attempt* attempt, const TopicPartition& partition, int64_t offset,
                                 const std::string& key, const std::optional<std::string>& value) {
  records_->OnReplicated(partition, offset + 1);
  if (attempt != nullptr && key.starts_with(kUncheckedKey)) return;
  if (!written_[partition].try_emplace(offset, Row{key, value, attempt}).second)
    Violated(absl::StrCat(partition.ToString(), " acknowledged two records at offset ", offset));
}

void TransactionTruth::OnCommitAnswer(const Application& application, const Attempt& attempt, ErrorCode error) {
  if (!application.atomic()) return;
  if (error == ErrorCode::kNone) {
    if (!attempt.committed) Violated(application.id + ": a commit was acknowledged and is not stored (T1)");
    return;
  }
  const bool replaced = application.stored.producer != attempt.after_commit || IsForgotten(attempt.producer.id);
  if (attempt.committed && (!replaced || error == ErrorCode::kInvalidTxnState))
    Violated(absl::StrCat(application.id, ": a stored commit was refused with ",
                          std::string(broker::ErrorCodeName(error)), " (T8)"));
}

// ---- answers to consumers ----

int64_t TransactionTruth::OnRead(const TopicPartition& partition, int64_t from, std::string_view batches,
                                 const std::vector<broker::log::AbortedTransaction>& aborted) {
  Rows visible;
  std::set<int64_t> aborting;  // producer ids
  auto next = aborted.begin();
  int64_t to = from;
  uint64_t skipped = 0;
  while (batches.size() >= broker::kBatchHeaderBytes) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(batches);
    if (header.size_bytes() > batches.size()) break;
    const std::string_view batch = batches.substr(0, header.size_bytes());
    batches.remove_prefix(batch.size());
    to = header.next_offset();
    for (; next != aborted.end() && next->first_offset < to; ++next) aborting.insert(next->producer_id);
    if (header.control()) {
      const std::optional<broker::TransactionMarker> marker = broker::DecodeMarker(batch);
      if (marker && !marker->commit) aborting.erase(header.producer_id);
    } else if (header.transactional() && aborting.contains(header.producer_id)) {
      ++skipped;
    } else {
      broker::RecordReader reader(batch.substr(broker::kBatchHeaderBytes));
      for (broker::Record record; reader.Next(&record);)
        visible[header.base_offset + record.offset_delta] = {std::string(record.key.value_or("")),
                                                             std::optional<std::string>(record.value)};
    }
  }
  Count("aborted batches skipped", skipped);
  Count("committed records read", visible.size());
  CheckVisible(partition, visible);
  CheckHidden(partition, from, to, visible);
  return to;
}

// A copier commits only when all its records are acknowledged, so their offsets are known by then.
void TransactionTruth::CheckVisible(const TopicPartition& partition, const Rows& visible) {
  const Rows& written = written_[partition];
  for (const auto& [offset, row] : visible) {
    const auto known = written.find(offset);
    if (known == written.end() ? row.key.starts_with(kUncheckedKey)
                               : known->second.committed() && known->second.value == row.value)
      continue;
    return Violated(absl::StrCat(partition.ToString(), " shows ", row.value.value_or("a tombstone"), " at offset ",
                                 offset, ", which was not committed there (T2)"));
  }
}

void TransactionTruth::CheckHidden(const TopicPartition& partition, int64_t from, int64_t to, const Rows& visible) {
  const Rows& written = written_[partition];
  for (auto entry = written.lower_bound(from); entry != written.end() && entry->first < to; ++entry) {
    const Row& row = entry->second;
    if (visible.contains(entry->first) || (row.attempt != nullptr && row.attempt->may_be_torn)) continue;
    if (!row.committed()) {
      row.attempt->taken_as_aborted = "a consumer had skipped its records (T2)";
      continue;
    }
    const auto same_key = [&](const auto& other) { return other.second.key == row.key && other.second.committed(); };
    const bool compacted =
        partition.topic == kBalancesTopic && (std::any_of(std::next(entry), written.end(), same_key) ||
                                              (!row.value && std::none_of(visible.begin(), visible.end(), same_key)));
    if (!compacted)
      return Violated(
          absl::StrCat(partition.ToString(), " hides the committed record at offset ", entry->first, " (T2)"));
    Count("committed records compacted");
  }
}

}  // namespace synod::sim
