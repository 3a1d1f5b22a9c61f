#include "broker/handlers/metadata/topic_partitions.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/cluster/offsets_topic.h"
#include "broker/handlers/metadata/live_leader.h"
#include "broker/handlers/metadata/metadata_view.h"

namespace synod::broker::handlers {
namespace {

using PartitionPage = protocol::DescribeTopicPartitionsResponse;
constexpr int32_t kPagePartitionsMax = 2000;

// Adds `room` partitions at most, beginning with partition `first` of the first topic.
void FillPage(const std::vector<MetadataTopic>& topics, size_t first, size_t room, PartitionPage* page) {
  for (const MetadataTopic& topic : topics) {
    size_t next = std::exchange(first, 0);
    if (room > 0) {
      page->topics.push_back({topic.error_code, topic.name, topic.topic_id, topic.is_internal, {}, kTopicOperations});
      for (; next < topic.partitions.size() && room > 0; ++next, --room) {
        const auto& partition = topic.partitions[next];
        page->topics.back().partitions.push_back({.partition_index = partition.partition_index,
                                                  .leader_id = partition.leader_id,
                                                  .leader_epoch = partition.leader_epoch,
                                                  .replica_nodes = partition.replica_nodes,
                                                  .isr_nodes = partition.isr_nodes,
                                                  .eligible_leader_replicas = std::vector<int32_t>(),
                                                  .last_known_elr = std::vector<int32_t>(),
                                                  .offline_replicas = partition.offline_replicas});
      }
      if (next >= topic.partitions.size()) continue;
    }
    page->next_cursor = PartitionPage::NextCursor{*topic.name, static_cast<int32_t>(next)};
    return;
  }
}

}  // namespace

std::optional<std::vector<std::string>> TopicsFromCursor(const cluster::ClusterImage& image,
                                                         const protocol::DescribeTopicPartitionsRequest& request) {
  std::set<std::string> names;
  for (const auto& topic : request.topics) names.insert(topic.name);
  const auto& cursor = request.cursor;
  if (cursor && (cursor->partition_index < 0 || (!names.empty() && !names.contains(cursor->topic_name))))
    return std::nullopt;
  if (request.topics.empty()) {
    for (const auto& [name, topic] : image.topics()) {
      if (!topic.deleting && HasStates(topic)) names.insert(names.end(), name);
    }
    if (ListsOffsetsTopic(image)) names.emplace(cluster::kOffsetsTopic);
  }
  return std::vector<std::string>(cursor ? names.lower_bound(cursor->topic_name) : names.begin(), names.end());
}

void DescribeTopicPartitions(const cluster::ClusterImage* image, Metadata* metadata, const RequestInfo& info,
                             const protocol::DescribeTopicPartitionsRequest& request, Respond<PartitionPage> respond) {
  PartitionPage page;
  const auto names = TopicsFromCursor(*image, request);
  if (!names) {
    page.topics.reserve(request.topics.size());
    for (const auto& topic : request.topics) page.topics.push_back({Code(ErrorCode::kInvalidRequest), topic.name});
    return respond(page);
  }
  const bool resumes = request.cursor && !names->empty() && names->front() == request.cursor->topic_name;
  const auto first = static_cast<size_t>(resumes ? request.cursor->partition_index : 0);
  const auto room = static_cast<size_t>(std::clamp(request.response_partition_limit, 1, kPagePartitionsMax));
  protocol::MetadataRequest asked{.topics = std::vector<protocol::MetadataRequest::Topics>(),
                                  .allow_auto_topic_creation = false};
  size_t partitions = 0;
  for (const std::string& name : *names) {
    if (partitions >= first + room) {
      page.next_cursor = PartitionPage::NextCursor{name, 0};
      break;
    }
    asked.topics->push_back({.name = name});
    if (const cluster::TopicInfo* const topic = cluster::ReadableTopic(*image, name))
      partitions += topic->partitions.size();
  }
  metadata->Handle({.version = protocol::MetadataRequest::kMaxVersion, .listener = info.listener}, asked,
                   [first, room, page = std::move(page),
                    respond = std::move(respond)](const protocol::MetadataResponse& answer) mutable {
                     FillPage(answer.topics, first, room, &page);
                     respond(page);
                   });
}

}  // namespace synod::broker::handlers
