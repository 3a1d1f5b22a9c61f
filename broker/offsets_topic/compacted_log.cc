#include "broker/offsets_topic/compacted_log.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/model/record_batch.h"

namespace synod::broker::offsets_topic {

void CompactedLog::Append(const std::string& key, std::optional<std::string> value, int64_t timestamp_ms) {
  const auto [latest, is_new] = latest_.try_emplace(key, end_offset_);
  if (!is_new) {
    const Entry& before = entries_.at(latest->second);
    tombstones_ -= before.value ? 0 : 1;
    replaced_bytes_ += before.bytes();
    replaced_.push_back(std::exchange(latest->second, end_offset_));
    DropReplaced(kReplacedBytes);
  }
  tombstones_ += value ? 0 : 1;
  entries_.emplace_hint(entries_.end(), end_offset_++, Entry{key, std::move(value), timestamp_ms});
}

void CompactedLog::DropReplaced(size_t keep_bytes) {
  for (; replaced_bytes_ > keep_bytes; replaced_.pop_front())
    replaced_bytes_ -= entries_.extract(replaced_.front()).mapped().bytes();
}

void CompactedLog::SkipTo(int64_t offset) { end_offset_ = std::max(end_offset_, offset); }

void CompactedLog::Clear() {
  DropReplaced(0);
  for (const auto& [offset, entry] : entries_) {
    if (!entry.value) resumable_offset_ = offset + 1;
  }
  entries_.clear();
  latest_.clear();
  tombstones_ = 0;
}

// The other old records move to the end, so that a new reader never stands below a dropped tombstone.
void CompactedLog::ExpireTombstones() {
  const int64_t limit = std::exchange(expiry_offset_, end_offset_);
  if (tombstones_ <= std::max(kKeptTombstones, latest_.size() - tombstones_)) return;
  DropReplaced(0);
  while (!entries_.empty() && entries_.begin()->first < limit) {
    auto oldest = entries_.extract(entries_.begin());
    Entry& entry = oldest.mapped();
    latest_.erase(entry.key);
    if (entry.value) {
      Append(entry.key, std::move(entry.value), entry.timestamp_ms);
    } else {
      --tombstones_;
      resumable_offset_ = oldest.key() + 1;
    }
  }
}

const std::string* CompactedLog::Find(const std::string& key) const {
  const auto latest = latest_.find(key);
  if (latest == latest_.end()) return nullptr;
  const std::optional<std::string>& value = entries_.at(latest->second).value;
  return value ? &*value : nullptr;
}

std::vector<std::string> CompactedLog::KeysWithPrefix(const std::string& prefix) const {
  std::vector<std::string> keys;
  for (auto at = latest_.lower_bound(prefix); at != latest_.end() && at->first.starts_with(prefix); ++at) {
    if (entries_.at(at->second).value) keys.push_back(at->first);
  }
  return keys;
}

std::string CompactedLog::Read(int64_t offset, size_t max_bytes, bool at_least_one) const {
  constexpr std::string_view kNoHeaders("\0", 1);
  auto at = entries_.lower_bound(offset);
  if (at == entries_.end()) return "";
  const int64_t base_offset = at->first;
  BatchBuilder batch(BatchHeader{.base_offset = base_offset});
  for (; at != entries_.end() && at->first - base_offset < INT32_MAX; ++at) {
    const Entry& entry = at->second;
    const bool fits = kBatchHeaderBytes + batch.records().size() + entry.bytes() <= max_bytes;
    if (!fits && (batch.count() > 0 || !at_least_one)) break;
    batch.AddAt(static_cast<int32_t>(at->first - base_offset), entry.timestamp_ms,
                {.key = entry.key, .value = entry.value, .headers = kNoHeaders});
  }
  return batch.count() > 0 ? batch.Build() : "";
}

CompactedLog::TimeMatch CompactedLog::FindTime(int64_t timestamp_ms) const {
  for (const auto& [offset, entry] : entries_) {
    if (entry.timestamp_ms >= timestamp_ms) return {offset, entry.timestamp_ms};
  }
  return {};
}

CompactedLog::TimeMatch CompactedLog::FindLargestTime() const {
  TimeMatch largest;
  for (const auto& [offset, entry] : entries_) {
    if (entry.timestamp_ms > largest.timestamp_ms) largest = {offset, entry.timestamp_ms};
  }
  return largest;
}

}  // namespace synod::broker::offsets_topic
