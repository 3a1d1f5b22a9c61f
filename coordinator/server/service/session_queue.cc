#include "coordinator/server/service/session_queue.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/check.h"

namespace synod::service {

namespace {
constexpr size_t kFirstCapacity = 4;
}

uint64_t SessionQueue::Push(Item item) {
  if (size() == ring_.size()) Grow();
  bytes_ += item.bytes;
  At(tail_) = std::move(item);
  return tail_++;
}

void SessionQueue::Grow() {
  std::vector<Item> larger(std::max(kFirstCapacity, ring_.size() * 2));
  for (uint64_t p = head_; p != tail_; ++p) larger[p & (larger.size() - 1)] = std::move(At(p));
  ring_ = std::move(larger);
}

void SessionQueue::Pop() {
  SYNOD_CHECK(!empty());
  Item& front = Front();
  bytes_ -= front.bytes;
  if (head_ < costed_end_) overtaken_cost_ -= front.cost;
  front = Item();
  ++head_;
  send_ = std::max(send_, head_);
}

SessionQueue::Item* SessionQueue::Find(uint64_t position) {
  return position >= head_ && position < tail_ ? &At(position) : nullptr;
}

SessionQueue::Item* SessionQueue::NextToSend() {
  for (; send_ < tail_; ++send_) {
    Item& item = At(send_);
    if (item.kind == Kind::kWrite) return &item;
    if (item.kind == Kind::kBarrier) return nullptr;  // in the queue, so not answered: it holds back what is behind it
  }
  return nullptr;
}

bool SessionQueue::MayOvertakeReads(uint64_t cost_max, absl::FunctionRef<uint32_t(const Operation&)> cost_of) {
  for (costed_end_ = std::max(costed_end_, head_); costed_end_ < send_; ++costed_end_) {
    Item& item = At(costed_end_);
    if (item.kind != Kind::kRead) continue;
    if (item.cost == 0) item.cost = cost_of(item.operation);
    if (overtaken_cost_ + item.cost > cost_max) return false;
    overtaken_cost_ += item.cost;
  }
  return true;
}

bool SessionQueue::HasSent() { return LastSent() != Sequence(0); }

Sequence SessionQueue::LastSent() {
  for (uint64_t p = send_; p > head_; --p) {
    if (At(p - 1).kind == Kind::kWrite) return At(p - 1).sequence;
  }
  return Sequence(0);
}

}  // namespace synod::service
