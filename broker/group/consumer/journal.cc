#include "broker/group/consumer/journal.h"

#include "coordinator/base/check.h"

namespace synod::broker::group {

void Journal::WhenDurable(slots::WriteQueue::Done done) {
  if (failure_ != ErrorCode::kNone || idle()) return done(failure_);
  waiting_.empty() ? sent_.push_back(std::move(done)) : WhenConfirmed(std::move(done));
}

void Journal::WhenConfirmed(slots::WriteQueue::Done done) {
  if (failure_ != ErrorCode::kNone) return done(failure_);
  waiting_.push_back({std::nullopt, 0, std::move(done)});
}

void Journal::Flush() {
  if (busy_ || waiting_.empty() || failure_ != ErrorCode::kNone) return;
  std::vector<cluster::Write> writes;
  size_t bytes = 0;
  size_t removes = 0;
  for (; !waiting_.empty() && writes.size() < slots::WriteQueue::kMaxWrites; waiting_.pop_front()) {
    Item& item = waiting_.front();
    if (!item.write) {
      sent_.push_back(std::move(item.done));
      continue;
    }
    bytes += item.write->path.size() + item.write->data.size();
    const bool full = bytes > cluster::Store::kMaxBytes / 2 || removes + item.removes > slots::WriteQueue::kMaxRemoves;
    if (full && !writes.empty()) break;
    removes += item.removes;
    writes.push_back(*std::move(item.write));
  }
  busy_ = true;
  slots::WriteQueue::Done done = [this, wrote = !writes.empty()](ErrorCode error) { Finish(error, wrote); };
  writer_(std::move(writes), std::move(done), removes);
}

void Journal::Finish(ErrorCode error, bool wrote) {
  busy_ = false;
  if (error == ErrorCode::kNone) {
    for (slots::WriteQueue::Done& done : std::exchange(sent_, {})) done(error);
  }
  on_batch_(error, wrote);
  error == ErrorCode::kNone ? Flush() : Fail(error);
}

void Journal::Fail(ErrorCode error) {
  if (failure_ != ErrorCode::kNone) return;
  failure_ = error;
  for (slots::WriteQueue::Done& done : std::exchange(sent_, {})) done(error);
  for (Item& item : std::exchange(waiting_, {})) {
    if (item.done) item.done(error);
  }
}

void Journal::CheckInvariants() const {
  if (!busy_ || failure_ != ErrorCode::kNone)
    SYNOD_CHECK(sent_.empty() && waiting_.empty()) << "something waits, and no batch will follow";
}

}  // namespace synod::broker::group
