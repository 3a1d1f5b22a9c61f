#include "broker/tools/console/traffic.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"

namespace synod::console::topics {
namespace {

constexpr size_t kMaxViewedTopics = 16;
constexpr std::chrono::minutes kTrafficHistory{15};

// A log that has shrunk, or that is missing from one reading, counts as unchanged.
double Growth(const Offsets& before, const Offsets& after) {
  int64_t sum = 0;
  for (const auto& [partition, value] : after) {
    if (const auto old = before.find(partition); old != before.end()) sum += std::max<int64_t>(value - old->second, 0);
  }
  return static_cast<double>(sum);
}

}  // namespace

std::vector<TrafficSample> Traffic::View(const std::string& topic) {
  const std::lock_guard lock(mutex_);
  if (series_.size() == kMaxViewedTopics && !series_.contains(topic)) {
    series_.erase(std::min_element(series_.begin(), series_.end(),
                                   [](const auto& a, const auto& b) { return a.second.viewed < b.second.viewed; }));
  }
  series_[topic].viewed = Now();
  return series_[topic].samples;
}

Traffic::Reading Traffic::Read(const Metadata& metadata, const std::string& topic) {
  std::vector<TopicPartition> partitions;
  for (const auto& [name, found] : metadata.topics) {
    if (!topic.empty() && name != topic) continue;
    for (const auto& [id, partition] : found.partitions) partitions.push_back({name, id});
  }
  Reading reading;
  reading.time = Now();
  reading.ends = cluster_.OffsetsAt(metadata, partitions, kLatest).offsets;
  // Sizes of up to a second ago would make the rate jump.
  const std::shared_ptr<const Sizes> sizes = cluster_.GetSizes(metadata, std::chrono::milliseconds(100));
  for (const TopicPartition& partition : partitions) {
    if (const auto size = sizes->Of(partition, metadata.Find(partition)->leader)) reading.sizes[partition] = *size;
  }
  // In a large cluster this takes at most a twentieth of the time.
  reading.next = reading.time + (Now() - reading.time) * 20;
  return reading;
}

void Traffic::Sample() {
  std::unique_lock lock(mutex_);
  std::erase_if(series_, [](const auto& entry) { return Now() - entry.second.viewed > kTrafficHistory; });
  std::erase_if(readings_, [this](const auto& entry) { return !series_.contains(entry.first); });
  for (const auto& [topic, series] : series_) readings_.try_emplace(topic);
  lock.unlock();
  for (auto& [topic, reading] : readings_) {
    if (Now() < reading.next) continue;
    const Shared<Metadata> metadata = cluster_.GetMetadata();
    if (!metadata.ok()) return;
    const Reading before = std::exchange(reading, Read(**metadata, topic));
    if (before.ends.empty() || reading.ends.empty()) continue;
    const double seconds = std::chrono::duration<double>(reading.time - before.time).count();
    const int64_t now = absl::ToUnixMillis(absl::Now());
    const std::lock_guard guard(mutex_);
    const auto series = series_.find(topic);
    if (series == series_.end()) continue;
    // The wall clock may have been set back.
    std::erase_if(series->second.samples, [now](const TrafficSample& sample) {
      return sample.time_ms >= now || std::chrono::milliseconds(now - sample.time_ms) > kTrafficHistory;
    });
    series->second.samples.push_back(
        {now, Growth(before.ends, reading.ends) / seconds, Growth(before.sizes, reading.sizes) / seconds});
  }
}

}  // namespace synod::console::topics
