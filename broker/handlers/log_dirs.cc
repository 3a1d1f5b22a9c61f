#include "broker/handlers/log_dirs.h"

#include <algorithm>
#include <map>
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
  auto& directory = response.results.emplace_back();
  directory.log_dir = parts.options->log_dir;
  parts.replicas->ForEach([&](replication::Partition* partition) {
    const TopicPartition& name = partition->name();
    if (request.topics.has_value()) {
      auto topic = asked.find(name.topic);
      if (topic == asked.end() || !topic->second.contains(name.partition)) return;
    }
    if (directory.topics.empty() || directory.topics.back().name != name.topic) {
      directory.topics.emplace_back().name = name.topic;
    }
    auto& out = directory.topics.back().partitions.emplace_back();
    out.partition_index = name.partition;
    out.partition_size = partition->log()->size_bytes();
    out.offset_lag = std::max<int64_t>(partition->high_watermark() - partition->log()->end_offset(), 0);
  });
  if (absl::StatusOr<uint64_t> free = parts.files->FreeSpace(directory.log_dir); free.ok()) {
    directory.usable_bytes = static_cast<int64_t>(*free);
  }
  if (const uint64_t capacity = parts.files->Capacity(directory.log_dir).value_or(0); capacity > 0)
    directory.total_bytes = static_cast<int64_t>(capacity);
  respond(response);
}

}  // namespace synod::broker::handlers
