#include "coordinator/base/client_buffers.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod {

void ClientBuffers::Update(Holder* holder, std::string_view address, uint64_t bytes) {
  if (bytes < kUncountedBytes) bytes = 0;
  Entry& entry = entries_[holder];
  if (!holder->counted) entry = {std::string(address), clock_->Monotonic(), next_number_++};
  const bool grows = bytes > entry.bytes;
  used_ += bytes - entry.bytes;
  if (entry.dropped) dropping_ += bytes - entry.bytes;
  entry.bytes = bytes;
  holder->counted = bytes != 0;
  if (bytes == 0) entries_.erase(holder);
  if (grows && used_ - dropping_ > capacity_) DropLargest();
}

void ClientBuffers::DropLargest() {
  struct Candidate {
    uint64_t weight;
    uint64_t number;
    Holder* holder;
  };
  constexpr int64_t kFullWeightMs = 1000;
  // Without it, a flood of fresh replies would weigh less than a small one that a busy server has not sent yet.
  constexpr int64_t kFirstWeightMs = 100;
  const absl::Duration now = clock_->Monotonic();
  std::vector<Candidate> candidates;
  for (const auto& [holder, entry] : entries_) {
    const int64_t age_ms =
        std::clamp<int64_t>(absl::ToInt64Milliseconds(now - entry.since), kFirstWeightMs, kFullWeightMs);
    if (!entry.dropped) candidates.push_back({entry.bytes * static_cast<uint64_t>(age_ms), entry.number, holder});
  }
  const auto lighter = [](const Candidate& a, const Candidate& b) {
    return std::tie(a.weight, b.number) < std::tie(b.weight, a.number);
  };
  // Each then weighs what its address will still hold when the address's heavier connections are gone.
  std::ranges::sort(candidates, lighter);
  std::map<std::string, uint64_t> sums;
  for (Candidate& each : candidates) each.weight = sums[entries_.at(each.holder).address] += each.weight;
  std::ranges::sort(candidates, lighter);

  if (candidates.size() > 1) {
    largest_at_drop_ = LargestHolder();
    last_drop_ = now;
  }
  // The last one stays: a single connection has limits of its own.
  for (; candidates.size() > 1 && used_ - dropping_ > capacity_ - capacity_ / 8; candidates.pop_back()) {
    Entry& entry = entries_.at(candidates.back().holder);
    SLOG_WARN_LIMITED(
        "closing a connection from {} that holds {} bytes of unread replies or unfinished requests, because all "
        "clients together hold more than {} bytes; repair that client, or raise {}",
        entry.address, entry.bytes, capacity_, key_);
    entry.dropped = true;
    dropping_ += entry.bytes;
    ++dropped_connections_;
    candidates.back().holder->DropBuffers();
  }
}

ClientBuffers::Largest ClientBuffers::LargestHolder() const {
  std::map<std::string_view, uint64_t> sums;
  for (const auto& [holder, entry] : entries_) sums[entry.address] += entry.bytes;
  Largest largest;
  for (const auto& [address, bytes] : sums) {
    if (bytes > largest.bytes) largest = {std::string(address), bytes};
  }
  return largest;
}

ClientBuffers::Largest ClientBuffers::LargestIfShort() const {
  if (scarce()) return LargestHolder();
  return clock_->Monotonic() - last_drop_ < absl::Minutes(1) ? largest_at_drop_ : Largest();
}

void ClientBuffers::CheckInvariants() const {
  uint64_t used = 0;
  uint64_t dropping = 0;
  for (const auto& [holder, entry] : entries_) {
    SYNOD_CHECK(holder->counted && entry.bytes >= kUncountedBytes);
    used += entry.bytes;
    dropping += entry.dropped ? entry.bytes : 0;
  }
  SYNOD_CHECK_EQ(used, used_);
  SYNOD_CHECK_EQ(dropping, dropping_);
}

}  // namespace synod
