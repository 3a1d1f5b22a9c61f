#include "broker/handlers/dispatch/request_failure.h"

#include <set>
#include <string>
#include <string_view>

namespace synod::broker::handlers {
namespace {

constexpr auto kCopyTopic = [](const auto& asked, auto& entry) {
  entry.name = asked.name;
  if constexpr (requires { asked.topic_id; }) entry.topic_id = asked.topic_id;
};
constexpr auto kCopyPartition = [](const auto& asked, auto& entry) {
  if constexpr (requires { asked.partition_index; }) {
    entry.partition_index = asked.partition_index;
  } else {
    entry.partition_index = asked;
  }
  if constexpr (requires { entry.committed_offset; }) entry.committed_offset = -1;
  if constexpr (requires { entry.low_watermark; }) entry.low_watermark = -1;
};
constexpr auto kCopyGroup = [](const std::string& asked, auto& entry) { entry.group_id = asked; };
constexpr auto kCopyResource = [](const auto& asked, auto& entry) {
  entry.resource_type = asked.resource_type;
  entry.resource_name = asked.resource_name;
};

}  // namespace

template <typename Asked, typename Entry, typename Identify>
void RequestFailure::Each(const Asked& asked, std::vector<Entry>* entries, Identify identify) {
  too_large_ = too_large_ || asked.size() > entries_left_;
  if (too_large_) return;
  entries_left_ -= asked.size();
  if (entries->empty()) entries->reserve(asked.size());
  for (const auto& one : asked) {
    Entry& entry = entries->emplace_back();
    identify(one, entry);
    if constexpr (requires { entry.error_code; }) Mark(&entry);
  }
}

template <typename Asked, typename Topic>
void RequestFailure::EachPartition(const std::vector<Asked>& asked, std::vector<Topic>* topics) {
  Each(asked, topics, [this](const auto& named, Topic& topic) {
    kCopyTopic(named, topic);
    if constexpr (requires { named.partition_indexes; }) {
      this->Each(named.partition_indexes, &topic.partitions, kCopyPartition);
    } else {
      this->Each(named.partitions, &topic.partitions, kCopyPartition);
    }
  });
}

void RequestFailure::Fill(const protocol::MetadataRequest& request, protocol::MetadataResponse* out) {
  if (request.topics) Each(*request.topics, &out->topics, kCopyTopic);
}

void RequestFailure::Fill(const protocol::ProduceRequest& request, protocol::ProduceResponse* out) {
  Each(request.topic_data, &out->responses, [this](const auto& named, auto& topic) {
    kCopyTopic(named, topic);
    Each(named.partition_data, &topic.partition_responses, [](const auto& asked, auto& entry) {
      entry.index = asked.index;
      entry.base_offset = -1;
    });
  });
}

void RequestFailure::Fill(const protocol::FetchRequest& request, protocol::FetchResponse* out) {
  // An error at the top ends a fetch session and makes a follower back off. Consumers report only those of partitions.
  const bool follower = request.replica_id >= 0 || request.replica_state.has_value();
  constexpr int16_t kHasTopError = 7;
  if (version_ >= kHasTopError && (follower || request.session_epoch > 0 || request.topics.empty())) return Mark(out);
  Each(request.topics, &out->responses, [this](const auto& named, auto& topic) {
    topic.topic = named.topic;
    topic.topic_id = named.topic_id;
    Each(named.partitions, &topic.partitions, [](const auto& asked, auto& entry) {
      entry.partition_index = asked.partition;
      entry.high_watermark = -1;
      entry.records = "";
    });
  });
}

void RequestFailure::Fill(const protocol::ListOffsetsRequest& request, protocol::ListOffsetsResponse* out) {
  EachPartition(request.topics, &out->topics);
}

void RequestFailure::Fill(const protocol::OffsetForLeaderEpochRequest& request,
                          protocol::OffsetForLeaderEpochResponse* out) {
  Each(request.topics, &out->topics, [this](const auto& named, auto& topic) {
    topic.topic = named.topic;
    Each(named.partitions, &topic.partitions,
         [](const auto& asked, auto& entry) { entry.partition = asked.partition; });
  });
}

void RequestFailure::Fill(const protocol::DeleteRecordsRequest& request, protocol::DeleteRecordsResponse* out) {
  EachPartition(request.topics, &out->topics);
}

void RequestFailure::Fill(const protocol::FindCoordinatorRequest& request, protocol::FindCoordinatorResponse* out) {
  Mark(out);
  out->node_id = out->port = -1;
  Each(request.coordinator_keys, &out->coordinators, [](const auto& asked, auto& entry) {
    entry.key = asked;
    entry.node_id = entry.port = -1;
  });
}

void RequestFailure::Fill(const protocol::OffsetCommitRequest& request, protocol::OffsetCommitResponse* out) {
  EachPartition(request.topics, &out->topics);
}

void RequestFailure::Fill(const protocol::OffsetFetchRequest& request, protocol::OffsetFetchResponse* out) {
  Mark(out);
  Each(request.groups, &out->groups, [](const auto& asked, auto& entry) { entry.group_id = asked.group_id; });
  constexpr int16_t kHasGroupError = 2;
  if (version_ < kHasGroupError && request.topics) EachPartition(*request.topics, &out->topics);
}

void RequestFailure::Fill(const protocol::DescribeGroupsRequest& request, protocol::DescribeGroupsResponse* out) {
  Each(request.groups, &out->groups, kCopyGroup);
}

void RequestFailure::Fill(const protocol::ConsumerGroupDescribeRequest& request,
                          protocol::ConsumerGroupDescribeResponse* out) {
  Each(request.group_ids, &out->groups, kCopyGroup);
}

void RequestFailure::Fill(const protocol::ShareGroupDescribeRequest& request,
                          protocol::ShareGroupDescribeResponse* out) {
  Each(request.group_ids, &out->groups, kCopyGroup);
}

void RequestFailure::Fill(const protocol::DescribeShareGroupOffsetsRequest& request,
                          protocol::DescribeShareGroupOffsetsResponse* out) {
  Each(request.groups, &out->groups, [](const auto& asked, auto& entry) { entry.group_id = asked.group_id; });
}

void RequestFailure::Fill(const protocol::DeleteGroupsRequest& request, protocol::DeleteGroupsResponse* out) {
  Each(request.groups_names, &out->results, kCopyGroup);
}

void RequestFailure::Fill(const protocol::CreateTopicsRequest& request, protocol::CreateTopicsResponse* out) {
  Each(request.topics, &out->topics, kCopyTopic);
}

void RequestFailure::Fill(const protocol::DeleteTopicsRequest& request, protocol::DeleteTopicsResponse* out) {
  Each(request.topics, &out->responses, kCopyTopic);
  Each(request.topic_names, &out->responses, [](const auto& asked, auto& entry) { entry.name = asked; });
}

void RequestFailure::Fill(const protocol::CreatePartitionsRequest& request, protocol::CreatePartitionsResponse* out) {
  Each(request.topics, &out->results, kCopyTopic);
}

void RequestFailure::Fill(const protocol::DescribeTopicPartitionsRequest& request,
                          protocol::DescribeTopicPartitionsResponse* out) {
  Each(request.topics, &out->topics, kCopyTopic);
}

void RequestFailure::Fill(const protocol::DescribeConfigsRequest& request, protocol::DescribeConfigsResponse* out) {
  Each(request.resources, &out->results, kCopyResource);
}

void RequestFailure::Fill(const protocol::AlterConfigsRequest& request, protocol::AlterConfigsResponse* out) {
  Each(request.resources, &out->responses, kCopyResource);
}

void RequestFailure::Fill(const protocol::IncrementalAlterConfigsRequest& request,
                          protocol::IncrementalAlterConfigsResponse* out) {
  Each(request.resources, &out->responses, kCopyResource);
}

void RequestFailure::Fill(const protocol::AlterReplicaLogDirsRequest& request,
                          protocol::AlterReplicaLogDirsResponse* out) {
  for (const auto& directory : request.dirs) {
    Each(directory.topics, &out->results, [this](const auto& named, auto& topic) {
      topic.topic_name = named.name;
      Each(named.partitions, &topic.partitions, [](const auto& asked, auto& entry) { entry.partition_index = asked; });
    });
  }
}

void RequestFailure::Fill(const protocol::DescribeLogDirsRequest& /*request*/, protocol::DescribeLogDirsResponse* out) {
  constexpr int16_t kHasTopError = 3;
  version_ >= kHasTopError ? Mark(out) : Mark(&out->results.emplace_back());
}

void RequestFailure::Fill(const protocol::ElectLeadersRequest& request, protocol::ElectLeadersResponse* out) {
  if (version_ > 0 || !request.topic_partitions) return Mark(out);
  Each(*request.topic_partitions, &out->replica_election_results, [this](const auto& named, auto& topic) {
    topic.topic = named.topic;
    Each(named.partitions, &topic.partition_result, [](const auto& asked, auto& entry) { entry.partition_id = asked; });
  });
}

void RequestFailure::Fill(const protocol::AlterPartitionReassignmentsRequest& request,
                          protocol::AlterPartitionReassignmentsResponse* out) {
  Mark(out);
  EachPartition(request.topics, &out->responses);
}

void RequestFailure::Fill(const protocol::AddPartitionsToTxnRequest& request,
                          protocol::AddPartitionsToTxnResponse* out) {
  Mark(out);
  Each(request.topics, &out->results_by_topic, [this](const auto& named, auto& topic) {
    topic.name = named.name;
    Each(named.partitions, &topic.results_by_partition, [this](const auto& asked, auto& entry) {
      entry = {asked, why_.code()};
    });
  });
}

void RequestFailure::Fill(const protocol::TxnOffsetCommitRequest& request, protocol::TxnOffsetCommitResponse* out) {
  EachPartition(request.topics, &out->topics);
}

void RequestFailure::Fill(const protocol::WriteTxnMarkersRequest& request, protocol::WriteTxnMarkersResponse* out) {
  Each(request.markers, &out->markers, [this](const auto& asked, auto& entry) {
    entry.producer_id = asked.producer_id;
    EachPartition(asked.topics, &entry.topics);
  });
}

void RequestFailure::Fill(const protocol::DescribeProducersRequest& request, protocol::DescribeProducersResponse* out) {
  EachPartition(request.topics, &out->topics);
}

void RequestFailure::Fill(const protocol::DescribeTransactionsRequest& request,
                          protocol::DescribeTransactionsResponse* out) {
  Each(request.transactional_ids, &out->transaction_states,
       [](const auto& asked, auto& entry) { entry.transactional_id = asked; });
}

void RequestFailure::Fill(const protocol::CreateAclsRequest& request, protocol::CreateAclsResponse* out) {
  Each(request.creations, &out->results, [](const auto&, auto&) {});
}

void RequestFailure::Fill(const protocol::DeleteAclsRequest& request, protocol::DeleteAclsResponse* out) {
  Each(request.filters, &out->filter_results, [](const auto&, auto&) {});
}

void RequestFailure::Fill(const protocol::AlterClientQuotasRequest& request, protocol::AlterClientQuotasResponse* out) {
  Each(request.entries, &out->entries, [this](const auto& asked, auto& entry) {
    Each(asked.entity, &entry.entity, [](const auto& part, auto& copy) {
      copy = {part.entity_type, part.entity_name};
    });
  });
}

void RequestFailure::Fill(const protocol::AlterUserScramCredentialsRequest& request,
                          protocol::AlterUserScramCredentialsResponse* out) {
  std::set<std::string_view> users;
  for (const auto& deletion : request.deletions) users.insert(deletion.name);
  for (const auto& upsertion : request.upsertions) users.insert(upsertion.name);
  Each(users, &out->results, [](std::string_view user, auto& entry) { entry.user = user; });
}

}  // namespace synod::broker::handlers
