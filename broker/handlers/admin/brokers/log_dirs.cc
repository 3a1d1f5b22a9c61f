#include "broker/handlers/admin/brokers/log_dirs.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace synod::broker::handlers {

void DescribeLogDirs(const DataParts& parts, const protocol::DescribeLogDirsRequest& request,
                     Respond<protocol::DescribeLogDirsResponse> respond) {
  std::map<std::string, std::set<int32_t>> asked;
  if (request.topics.has_value()) {
    for (const auto& topic : *request.topics)
      asked[topic.topic].insert(topic.partitions.begin(), topic.partitions.end());
  }
  protocol::DescribeLogDirsResponse response;
  for (const auto& directory : parts.replicas->directories()) {
    auto& result = response.results.emplace_back();
    result.log_dir = directory->path();
    result.is_cordoned = directory->cordoned();
    const replication::Scrubber& scrubber = parts.replicas->ScrubberOf(directory.get());
    if (scrubber.has_full_pass()) result.scrub_age_ms = absl::ToInt64Milliseconds(scrubber.Age());
    result.repairs = static_cast<int64_t>(directory->repairs()->count);
    if (!directory->is_open()) {
      result.error_code = static_cast<int16_t>(ErrorCode::kKafkaStorageError);
      continue;
    }
    parts.replicas->ForEach([&](replication::Partition* partition) {
      const TopicPartition& name = partition->name();
      if (request.topics.has_value() && !(asked.contains(name.topic) && asked[name.topic].contains(name.partition)))
        return;
      const auto move = parts.replicas->moves().all().find(name);
      const bool future = move != parts.replicas->moves().all().end() && move->second.target == directory.get();
      if (!future && partition->directory() != directory.get()) return;
      if (result.topics.empty() || result.topics.back().name != name.topic)
        result.topics.emplace_back().name = name.topic;
      const log::PartitionLog& log = *partition->log();
      const int64_t bytes = future ? move->second.copied_bytes : log.size_bytes();
      // Files are copied, not records, so the lag is estimated from the bytes.
      const double missing =
          bytes < log.size_bytes() ? 1 - static_cast<double>(bytes) / static_cast<double>(log.size_bytes()) : 0;
      const auto lag = static_cast<int64_t>(missing * static_cast<double>(log.end_offset() - log.start_offset()));
      result.topics.back().partitions.push_back({name.partition, bytes, lag, future});
      if (const std::optional<std::string> stall =
              future ? std::nullopt : parts.replicas->fetchers().Stall(*partition)) {
        result.topics.back().partitions.back().stall = *stall;
        result.topics.back().partitions.back().catching_up = stall->empty();
      }
    });
    if (const log::DiskSpace& space = *directory->log_files()->space(); space.total_bytes() > 0) {
      result.usable_bytes = static_cast<int64_t>(space.free_bytes());
      result.total_bytes = static_cast<int64_t>(space.total_bytes());
    }
  }
  respond(response);
}

}  // namespace synod::broker::handlers
