#include "broker/slots/write_queue.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/znode_layout.h"
#include "coordinator/base/check.h"

namespace synod::broker::slots {
namespace {

using cluster::Write;
using cluster::WriteResult;

// The ensemble takes 5,000 operations in one transaction.
constexpr size_t kMaxTrees = 700;  // up to six operations each

size_t TreesOf(const std::vector<Write>& writes) {
  return static_cast<size_t>(std::count_if(writes.begin(), writes.end(),
                                           [](const Write& write) { return write.kind == Write::Kind::kDeleteTree; }));
}

size_t BytesOf(const std::vector<Write>& writes) {
  size_t bytes = 0;
  for (const Write& write : writes) bytes += write.path.size() + write.data.size();
  return bytes;
}

}  // namespace

WriteQueue::WriteQueue(cluster::Store* store, const Clock* clock, Executor* executor, absl::Duration interval,
                       std::function<void(SlotClaim, Trouble)> in_trouble)
    : store_(store), clock_(clock), executor_(executor), interval_(interval), in_trouble_(std::move(in_trouble)) {}

void WriteQueue::Add(SlotClaim claim, std::vector<Write> writes, Done done, size_t removes) {
  SYNOD_CHECK_LE(writes.size(), kMaxWrites);
  waiting_.push_back({claim, std::move(writes), std::move(done), removes});
  ++entries_;
  if (!busy_.contains(claim.slot)) SendSoon();
}

void WriteQueue::Hurry() {
  next_send_ = -absl::InfiniteDuration();
  timer_ = false;  // a timer that is already set does no harm
  SendSoon();
}

bool WriteQueue::CanSend() const {
  return sent_.size() < kMaxInFlight &&
         std::ranges::any_of(waiting_, [this](const Entry& entry) { return !busy_.contains(entry.claim.slot); });
}

// Never at once: what comes in the same turn of the loop goes together.
void WriteQueue::SendSoon() {
  if (timer_ || !CanSend()) return;
  timer_ = true;
  Task send = scope_.Bind([this] {
    timer_ = false;
    Send();
  });
  const absl::Duration wait = next_send_ - clock_->Monotonic();
  if (wait <= absl::ZeroDuration()) {
    executor_->Post(std::move(send));
  } else {
    executor_->PostAfter(wait, std::move(send));
  }
}

WriteQueue::Transaction WriteQueue::TakeNext() {
  Transaction taken;
  size_t count = 0;
  size_t bytes = 0;
  size_t removes = 0;
  size_t trees = 0;
  std::vector<Entry> passed;
  for (; !waiting_.empty(); waiting_.pop_front()) {
    Entry& next = waiting_.front();
    if (busy_.contains(next.claim.slot)) {
      passed.push_back(std::move(next));
      continue;
    }
    const size_t next_bytes = BytesOf(next.writes);
    const size_t next_trees = TreesOf(next.writes);
    const auto at = std::lower_bound(taken.checks.begin(), taken.checks.end(), next.claim);
    const bool is_new = at == taken.checks.end() || *at != next.claim;
    const bool fits = taken.checks.size() + is_new + count + next.writes.size() <= cluster::Store::kMaxWrites &&
                      bytes + next_bytes <= cluster::Store::kMaxBytes && removes + next.removes <= kMaxRemoves &&
                      trees + next_trees <= kMaxTrees;
    if (!taken.entries.empty() && (!fits || next.alone || taken.entries.front().alone)) break;
    if (is_new) taken.checks.insert(at, next.claim);
    count += next.writes.size();
    bytes += next_bytes;
    removes += next.removes;
    trees += next_trees;
    taken.entries.push_back(std::move(next));
  }
  waiting_.insert(waiting_.begin(), std::make_move_iterator(passed.begin()), std::make_move_iterator(passed.end()));
  return taken;
}

void WriteQueue::Send() {
  if (!CanSend()) return;
  const auto sent = sent_.insert(sent_.end(), TakeNext());
  std::vector<Write> writes;
  for (const SlotClaim& claim : sent->checks) {
    writes.push_back(Write::Check(cluster::GroupSlotPath(claim.slot), claim.version));
    busy_.insert(claim.slot);
  }
  for (const Entry& entry : sent->entries) writes.insert(writes.end(), entry.writes.begin(), entry.writes.end());
  const bool more_alone = !waiting_.empty() && waiting_.front().alone;
  next_send_ = clock_->Monotonic() + (more_alone ? absl::ZeroDuration() : interval_);
  ++transactions_;
  store_->Commit(std::move(writes),
                 scope_.Bind([this, sent](const cluster::WriteOutcome& outcome) { Finish(sent, outcome); }));
  SendSoon();
}

void WriteQueue::Finish(Sent sent, const cluster::WriteOutcome& outcome) {
  const std::vector<SlotClaim> claims = sent->checks;
  if (outcome.result == WriteResult::kConflict && outcome.failed >= 0) {
    TakeOut(&*sent, static_cast<size_t>(outcome.failed));
    return Requeue(sent);
  }
  // A full ensemble takes writes that add nothing (L11), so a new offset must not fail the commits that share its
  // transaction.
  if (outcome.no_room && sent->entries.size() > 1) {
    for (Entry& entry : sent->entries) entry.alone = true;
    return Requeue(sent);
  }
  if (outcome.result == WriteResult::kMayBeDone) {
    for (const SlotClaim& claim : claims) in_trouble_(claim, Trouble::kUnknown);
  }
  std::vector<Entry> entries = End(sent);
  if (outcome.result == WriteResult::kNotDone) {
    // What waits may rely on what was not done, such as the znode of a topic.
    const auto relies = std::stable_partition(waiting_.begin(), waiting_.end(), [&](const Entry& entry) {
      return entry.writes.empty() || !std::binary_search(claims.begin(), claims.end(), entry.claim);
    });
    std::move(relies, waiting_.end(), std::back_inserter(entries));
    waiting_.erase(relies, waiting_.end());
  }
  SendSoon();
  Answer(std::move(entries),
         outcome.result == WriteResult::kDone ? ErrorCode::kNone : ErrorCode::kCoordinatorNotAvailable);
}

std::vector<WriteQueue::Entry> WriteQueue::End(Sent sent) {
  for (const SlotClaim& claim : sent->checks) busy_.erase(claim.slot);
  std::vector<Entry> entries = std::move(sent->entries);
  sent_.erase(sent);
  return entries;
}

void WriteQueue::Requeue(Sent sent) {
  for (std::vector<Entry> entries = End(sent); !entries.empty(); entries.pop_back()) {
    if (entries.back().done) waiting_.push_front(std::move(entries.back()));
  }
  SendSoon();
}

void WriteQueue::TakeOut(Transaction* transaction, size_t failed) {
  if (failed < transaction->checks.size()) {
    const SlotClaim claim = transaction->checks[failed];
    in_trouble_(claim, Trouble::kTaken);
    return Drop(claim, ErrorCode::kNotCoordinator);
  }
  failed -= transaction->checks.size();
  for (Entry& entry : transaction->entries) {
    if (failed < entry.writes.size()) {
      if (entry.done) std::exchange(entry.done, nullptr)(ErrorCode::kUnknownServerError);
      return;
    }
    failed -= entry.writes.size();
  }
}

void WriteQueue::Drop(SlotClaim claim, ErrorCode error) {
  std::vector<Entry> dropped;
  for (Transaction& transaction : sent_) {
    for (Entry& entry : transaction.entries) {
      if (entry.claim == claim && entry.done) dropped.push_back({claim, {}, std::exchange(entry.done, nullptr)});
    }
  }
  const auto others =
      std::stable_partition(waiting_.begin(), waiting_.end(), [&](const Entry& entry) { return entry.claim != claim; });
  std::move(others, waiting_.end(), std::back_inserter(dropped));
  waiting_.erase(others, waiting_.end());
  Answer(std::move(dropped), error);
}

void WriteQueue::Answer(std::vector<Entry> entries, ErrorCode error) {
  for (Entry& entry : entries) {
    if (entry.done) entry.done(error);
  }
}

void WriteQueue::CheckInvariants() const {
  SYNOD_CHECK_LE(sent_.size(), kMaxInFlight);
  SYNOD_CHECK(timer_ || !CanSend()) << "writes wait, and nothing will send them";
  for (const Entry& entry : waiting_) SYNOD_CHECK(entry.done != nullptr);
  std::set<int32_t> slots;
  for (const Transaction& transaction : sent_) {
    for (const Entry& entry : transaction.entries) {
      SYNOD_CHECK(std::ranges::binary_search(transaction.checks, entry.claim))
          << "slot " << entry.claim.slot << " is not checked (B8)";
    }
    for (const SlotClaim& claim : transaction.checks)
      SYNOD_CHECK(!slots.contains(claim.slot)) << "slot " << claim.slot << " is in two transactions (B8)";
    for (const SlotClaim& claim : transaction.checks) slots.insert(claim.slot);
  }
  SYNOD_CHECK(slots == busy_);
}

}  // namespace synod::broker::slots
