#include "broker/log/epoch_table.h"

#include <algorithm>

#include "coordinator/base/check.h"

namespace synod::broker::log {

void EpochTable::Begin(LeaderEpoch epoch, int64_t offset) {
  CutFrom(offset);  // epochs without a record
  if (!entries_.empty() && entries_.back().epoch >= epoch) return;
  entries_.push_back({epoch, offset});
}

void EpochTable::CutFrom(int64_t offset) {
  while (!entries_.empty() && entries_.back().start_offset >= offset) entries_.pop_back();
}

void EpochTable::CutBelow(int64_t offset) {
  size_t covering = 0;  // the last that begins at `offset` or before
  while (covering + 1 < entries_.size() && entries_[covering + 1].start_offset <= offset) ++covering;
  entries_.erase(entries_.begin(), entries_.begin() + static_cast<ptrdiff_t>(covering));
  if (!entries_.empty()) entries_[0].start_offset = std::max(entries_[0].start_offset, offset);
}

bool EpochTable::Learn(LeaderEpoch epoch, int64_t offset) {
  if (At(offset) >= epoch) return At(offset) == epoch;
  const auto next = std::ranges::upper_bound(entries_, offset, {}, &Entry::start_offset);
  if (next == entries_.end() || next->epoch < epoch) return false;
  const auto from = std::ranges::lower_bound(entries_, offset, {}, &Entry::start_offset);
  entries_.insert(entries_.erase(from, next->epoch == epoch ? next + 1 : next), {epoch, offset});
  return true;
}

LeaderEpoch EpochTable::LastWritten(int64_t end_offset) const {
  for (auto entry = entries_.rbegin(); entry != entries_.rend(); ++entry) {
    if (entry->start_offset < end_offset) return entry->epoch;
  }
  return kNoEpoch;
}

LeaderEpoch EpochTable::At(int64_t offset) const { return LastWritten(offset + 1); }

EpochEnd EpochTable::EndOf(LeaderEpoch epoch, int64_t end_offset) const {
  if (entries_.empty() || epoch > entries_.back().epoch || epoch == kNoEpoch) return {};
  if (epoch == entries_.back().epoch) return {epoch, end_offset};
  if (epoch < entries_.front().epoch) return {epoch, entries_.front().start_offset};
  auto next = std::upper_bound(entries_.begin(), entries_.end(), epoch,
                               [](LeaderEpoch e, const Entry& entry) { return e < entry.epoch; });
  return {std::prev(next)->epoch, next->start_offset};
}

void EpochTable::CheckInvariants() const {
  for (size_t i = 1; i < entries_.size(); ++i) {
    SYNOD_CHECK_LT(entries_[i - 1].epoch.value(), entries_[i].epoch.value());
    SYNOD_CHECK_LT(entries_[i - 1].start_offset, entries_[i].start_offset);
  }
}

}  // namespace synod::broker::log
