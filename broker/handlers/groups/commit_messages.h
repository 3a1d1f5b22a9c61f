// OffsetCommit and TxnOffsetCommit, to and from the group coordinator's form.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/group/requests.h"

namespace synod::broker::handlers {

template <typename Request>
group::Commit ToCommit(Request request, int32_t generation, bool by_id) {
  group::Commit commit;
  commit.group = std::move(request.group_id);
  commit.member = {std::move(request.member_id), std::move(request.group_instance_id)};
  commit.generation = generation;
  commit.by_id = by_id;
  commit.topics.reserve(request.topics.size());
  for (auto& topic : request.topics) {
    group::Commit::Topic& to = commit.topics.emplace_back();
    to.name = std::move(topic.name);
    to.id = topic.topic_id;
    to.partitions.reserve(topic.partitions.size());
    for (auto& partition : topic.partitions) {
      group::Commit::Partition& value = to.partitions.emplace_back();
      value.partition = partition.partition_index;
      value.value.offset = partition.committed_offset;
      value.value.leader_epoch = partition.committed_leader_epoch;
      if (partition.committed_metadata) value.value.metadata = *std::move(partition.committed_metadata);
    }
  }
  return commit;
}

template <typename Response>
Response CommitResponse(const group::Commit& commit) {
  Response response;
  response.topics.reserve(commit.topics.size());
  for (const group::Commit::Topic& topic : commit.topics) {
    auto& to = response.topics.emplace_back();
    to.name = topic.name;
    to.topic_id = topic.id;
    to.partitions.reserve(topic.partitions.size());
    for (const auto& partition : topic.partitions)
      to.partitions.push_back({partition.partition, Code(partition.error)});
  }
  return response;
}

}  // namespace synod::broker::handlers
