#include "coordinator/state/sessions/expiry_queue.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/check.h"

namespace synod::sessions {

namespace {

// A timeout or grace beyond a year is as good as none, and keeps sums far from overflow.
constexpr int64_t kLongestUs = int64_t{366} * 86400 * 1000000;

int64_t Us(absl::Duration d) { return absl::ToInt64Microseconds(d); }

}  // namespace

ExpiryQueue::ExpiryQueue(absl::Duration tick) : tick_us_(Us(tick)) { SYNOD_CHECK_GT(tick_us_, 0); }

void ExpiryQueue::Reset(absl::Duration now, const SessionTable& sessions) {
  Clear();
  last_pop_us_ = Us(now);
  entries_.reserve(sessions.count());
  sessions.ForEach([&](const Session& s) {
    if (s.closing()) return;
    Set(s.id(), s.generation(), absl::Milliseconds(s.timeout_ms()), absl::Milliseconds(s.disconnect_grace_ms()), now);
  });
}

void ExpiryQueue::Clear() {
  entries_.clear();
  buckets_.clear();
  last_pop_us_.reset();
  amnesty_us_ = stalled_us_ = 0;
}

void ExpiryQueue::Set(SessionId session, OwnerGeneration generation, absl::Duration timeout, absl::Duration grace,
                      absl::Duration now) {
  auto [it, inserted] = entries_.try_emplace(session);
  Entry& entry = it->second;
  bool lies = !inserted;
  entry.generation = generation;
  entry.timeout_us = std::clamp(Us(timeout), tick_us_, kLongestUs);
  entry.grace_us = std::clamp(Us(grace), int64_t{0}, kLongestUs);
  entry.heard = {Us(now), stalled_us_};
  entry.closed.reset();
  entry.expiring = false;
  // A later deadline needs no move: the old bucket finds it when it falls due.
  if (!lies || BucketOf(DeadlineUs(entry)) < entry.bucket) Schedule(session, &entry);
}

bool ExpiryQueue::Touch(SessionId session, OwnerGeneration generation, absl::Duration now) {
  auto it = entries_.find(session);
  if (it == entries_.end() || it->second.generation != generation || it->second.expiring) return false;
  it->second.heard = {std::max(it->second.heard.at_us, Us(now)), stalled_us_};
  return true;
}

bool ExpiryQueue::Disconnected(SessionId session, OwnerGeneration generation, absl::Duration now) {
  auto it = entries_.find(session);
  if (it == entries_.end()) return false;
  Entry& entry = it->second;
  if (entry.generation != generation || entry.expiring || entry.grace_us == 0) return false;
  if (!entry.closed) entry.closed = Start{Us(now), stalled_us_};
  if (BucketOf(DeadlineUs(entry)) < entry.bucket) Schedule(session, &entry);
  return true;
}

void ExpiryQueue::Remove(SessionId session) { entries_.erase(session); }

bool ExpiryQueue::IsExpiring(SessionId session) const {
  auto it = entries_.find(session);
  return it != entries_.end() && it->second.expiring;
}

std::optional<absl::Duration> ExpiryQueue::Remaining(SessionId session, absl::Duration now) const {
  auto it = entries_.find(session);
  if (it == entries_.end()) return std::nullopt;
  return absl::Microseconds(std::max<int64_t>(DeadlineUs(it->second) - Us(now), 0));
}

std::vector<ExpiryQueue::Due> ExpiryQueue::PopDue(absl::Duration now) {
  const int64_t now_us = Us(now);
  const int64_t gap_us = now_us - last_pop_us_.value_or(now_us);
  last_pop_us_ = now_us;
  if (gap_us > 2 * tick_us_) {
    amnesty_us_ = now_us;              // the buckets follow lazily
    stalled_us_ += gap_us - tick_us_;  // one tick counts, so that time passes even if every call is late
  }
  std::vector<std::pair<int64_t, Due>> due;
  while (!buckets_.empty() && buckets_.begin()->first * tick_us_ <= now_us) {
    const int64_t bucket = buckets_.begin()->first;
    const std::vector<SessionId> ids = std::move(buckets_.begin()->second);
    buckets_.erase(buckets_.begin());
    for (SessionId id : ids) {
      auto it = entries_.find(id);
      if (it == entries_.end() || it->second.bucket != bucket) continue;  // ended, or lies elsewhere by now
      Entry& entry = it->second;
      int64_t deadline_us = DeadlineUs(entry);
      if (deadline_us <= now_us) {
        due.push_back({deadline_us, {id, entry.generation}});
        entry.expiring = true;
        entry.heard = {now_us, stalled_us_};  // comes again a timeout later if nothing came of it
        entry.closed.reset();
      }
      Schedule(id, &entry);
    }
  }
  std::sort(due.begin(), due.end(), [](const auto& a, const auto& b) {
    return std::pair(a.first, a.second.session) < std::pair(b.first, b.second.session);
  });
  std::vector<Due> out;
  out.reserve(due.size());
  for (const auto& [deadline_us, one] : due) out.push_back(one);
  return out;
}

int64_t ExpiryQueue::DeadlineUs(const Entry& entry) const {
  const auto end_of = [this](const Start& start, int64_t period_us) {
    const int64_t latest_restart_us = start.at_us + (stalled_us_ - start.stalled_us) + period_us;
    return std::clamp(amnesty_us_, start.at_us, latest_restart_us) + period_us;
  };
  const int64_t deadline_us = end_of(entry.heard, entry.timeout_us);
  return entry.closed ? std::min(deadline_us, end_of(*entry.closed, entry.grace_us)) : deadline_us;
}

void ExpiryQueue::Schedule(SessionId session, Entry* entry) {
  entry->bucket = BucketOf(DeadlineUs(*entry));
  buckets_[entry->bucket].push_back(session);
}

}  // namespace synod::sessions
