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
  SendSoon();
}

void WriteQueue::Hurry() {
  next_send_ = -absl::InfiniteDuration();
  timer_ = false;  // a timer that is already set does no harm
  SendSoon();
}

// Never at once: what comes in the same turn of the loop goes together.
void WriteQueue::SendSoon() {
  if (is_out_ || timer_ || waiting_.empty()) return;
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

void WriteQueue::Send() {
  if (is_out_ || waiting_.empty()) return;
  size_t count = 0;
  size_t bytes = 0;
  size_t removes = 0;
  size_t trees = 0;
  checks_.clear();
  while (!waiting_.empty()) {
    const Entry& next = waiting_.front();
    const size_t next_bytes = BytesOf(next.writes);
    const size_t next_trees = TreesOf(next.writes);
    const auto at = std::lower_bound(checks_.begin(), checks_.end(), next.claim);
    const bool is_new = at == checks_.end() || *at != next.claim;
    const bool fits = checks_.size() + is_new + count + next.writes.size() <= cluster::Store::kMaxWrites &&
                      bytes + next_bytes <= cluster::Store::kMaxBytes && removes + next.removes <= kMaxRemoves &&
                      trees + next_trees <= kMaxTrees;
    if ((!fits || send_alone_ > 0) && !sent_.empty()) break;
    if (is_new) checks_.insert(at, next.claim);
    count += next.writes.size();
    bytes += next_bytes;
    removes += next.removes;
    trees += next_trees;
    sent_.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  std::vector<Write> writes;
  writes.reserve(checks_.size() + count);
  for (const SlotClaim& claim : checks_)
    writes.push_back(Write::Check(cluster::GroupSlotPath(claim.slot), claim.version));
  for (const Entry& entry : sent_) writes.insert(writes.end(), entry.writes.begin(), entry.writes.end());
  is_out_ = true;
  if (send_alone_ > 0) send_alone_ = std::min(send_alone_ - 1, waiting_.size());
  next_send_ = clock_->Monotonic() + (send_alone_ > 0 ? absl::ZeroDuration() : interval_);
  ++transactions_;
  store_->Commit(std::move(writes), scope_.Bind([this](const cluster::WriteOutcome& outcome) { Finish(outcome); }));
}

void WriteQueue::Finish(const cluster::WriteOutcome& outcome) {
  const std::vector<SlotClaim> claims = checks_;
  if (outcome.result == WriteResult::kConflict && outcome.failed >= 0) {
    TakeOut(static_cast<size_t>(outcome.failed));
    return Requeue();
  }
  // A full ensemble takes writes that add nothing (L11), so a new offset must not fail the commits that share its
  // transaction.
  if (outcome.no_room && sent_.size() > 1) {
    send_alone_ = sent_.size();
    return Requeue();
  }
  if (outcome.result == WriteResult::kMayBeDone) {
    for (const SlotClaim& claim : claims) in_trouble_(claim, Trouble::kUnknown);
  }
  std::vector<Entry> entries = std::exchange(sent_, {});
  if (outcome.result == WriteResult::kNotDone) {
    // What waits may rely on what was not done, such as the znode of a topic.
    const auto relies = std::stable_partition(waiting_.begin(), waiting_.end(), [&](const Entry& entry) {
      return entry.writes.empty() || !std::binary_search(claims.begin(), claims.end(), entry.claim);
    });
    std::move(relies, waiting_.end(), std::back_inserter(entries));
    waiting_.erase(relies, waiting_.end());
  }
  is_out_ = false;
  SendSoon();
  Answer(std::move(entries),
         outcome.result == WriteResult::kDone ? ErrorCode::kNone : ErrorCode::kCoordinatorNotAvailable);
}

void WriteQueue::Requeue() {
  for (; !sent_.empty(); sent_.pop_back()) {
    if (sent_.back().done) waiting_.push_front(std::move(sent_.back()));
  }
  is_out_ = false;
  SendSoon();
}

void WriteQueue::TakeOut(size_t failed) {
  if (failed < checks_.size()) {
    const SlotClaim claim = checks_[failed];
    in_trouble_(claim, Trouble::kTaken);
    return Drop(claim, ErrorCode::kNotCoordinator);
  }
  failed -= checks_.size();
  for (Entry& entry : sent_) {
    if (failed < entry.writes.size()) {
      if (entry.done) std::exchange(entry.done, nullptr)(ErrorCode::kUnknownServerError);
      return;
    }
    failed -= entry.writes.size();
  }
}

void WriteQueue::Drop(SlotClaim claim, ErrorCode error) {
  std::vector<Entry> dropped;
  for (Entry& entry : sent_) {
    if (entry.claim == claim && entry.done) dropped.push_back({claim, {}, std::exchange(entry.done, nullptr)});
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
  SYNOD_CHECK_EQ(is_out_, !sent_.empty());
  SYNOD_CHECK(waiting_.empty() || is_out_ || timer_) << "writes wait, and nothing will send them";
  for (const Entry& entry : waiting_) SYNOD_CHECK(entry.done != nullptr);
  for (const Entry& entry : sent_)
    SYNOD_CHECK(std::ranges::binary_search(checks_, entry.claim))
        << "slot " << entry.claim.slot << " is not checked (B8)";
}

}  // namespace synod::broker::slots
