#include "broker/handlers/records/log_bounds.h"

#include <memory>
#include <utility>

#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/metadata/live_leader.h"

namespace synod::broker::handlers {
namespace {

// As timestamps in ListOffsets.
constexpr int64_t kAskForEnd = -1;
constexpr int64_t kAskForStart = -2;
constexpr absl::Duration kLogBoundsTimeout = absl::Seconds(1);

void NoteBounds(int64_t timestamp, const protocol::ListOffsetsResponse& response, LogBoundsMap* all) {
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0) continue;
      LogBounds& bounds = (*all)[{topic.name, partition.partition_index}];
      (timestamp == kAskForEnd ? bounds.end_offset : bounds.start_offset) = partition.offset;
      if (timestamp == kAskForEnd) bounds.trailing_markers = partition.trailing_markers;
    }
  }
}

}  // namespace

void AskLogBounds(const DataParts& parts, protocol::PeerClient* peers, const std::set<TopicPartition>& partitions,
                  absl::AnyInvocable<void(const LogBoundsMap&)> done) {
  const auto all = std::make_shared<Gathering<LogBoundsMap>>(std::move(done));
  std::map<BrokerId, protocol::ListOffsetsRequest> requests;
  for (const TopicPartition& name : partitions) {
    LogBounds& bounds = all->response[name];
    const replication::Partition* const own = parts.replicas->Find(name.topic, name.partition);
    if (own != nullptr && own->leadership() != nullptr) {
      bounds = {own->log()->start_offset(), own->high_watermark(), own->trailing_markers()};
      continue;
    }
    const cluster::PartitionInfo* const info = parts.image->partition(name);
    if (info == nullptr || !info->state.has_value()) continue;
    const cluster::BrokerInfo* const leader = LiveLeader(*parts.image, *info->state);
    if (leader == nullptr) continue;
    auto& topics = requests[leader->id].topics;
    if (topics.empty() || topics.back().name != name.topic) topics.emplace_back().name = name.topic;
    topics.back().partitions.emplace_back().partition_index = name.partition;
  }
  for (auto& [leader, request] : requests) {
    for (const int64_t timestamp : {kAskForStart, kAskForEnd}) {
      for (auto& topic : request.topics) {
        for (auto& asked : topic.partitions) asked.timestamp = timestamp;
      }
      all->Open();
      peers->Call(leader, request, protocol::kPeerListOffsetsVersion, kLogBoundsTimeout,
                  [all, timestamp](const auto& answer) {
                    if (answer.ok()) NoteBounds(timestamp, **answer, &all->response);
                    all->Close();
                  });
    }
  }
  all->Close();
}

}  // namespace synod::broker::handlers
