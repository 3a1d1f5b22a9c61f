// The versions in which the tools and the links send each request. The peer may be Apache Kafka or another release, so
// callers name no version: kafka::Call and links::Source::Call choose among these, and a request that is not listed
// here does not compile.
//
// An encoder drops the fields that its version lacks. So a request that depends on a field needs that field's version.
#pragma once

#include <algorithm>

#include "broker/protocol/messages.h"
#include "broker/protocol/versions.h"

namespace synod::broker::protocol {

// The Metadata version of Kafka 2.4, the oldest source of a link.
inline constexpr Versions kLinkSourceMetadata{9, 12};

// Version 0 is the only request that is sent before the peer's versions are known. Version 3 also tells its features.
inline Versions UsableVersions(const ApiVersionsRequest& request) {
  return request.client_software_name.empty() ? Versions{0, 0} : Versions{3, 3};
}
inline Versions UsableVersions(const SaslHandshakeRequest&) { return {1, 1}; }
inline Versions UsableVersions(const SaslAuthenticateRequest&) { return {0, 1}; }

inline Versions UsableVersions(const MetadataRequest& request) {
  if (request.include_cluster_authorized_operations) return {8, 10};
  return request.include_topic_authorized_operations ? Versions{8, 12} : Versions{1, 12};
}

// A restore has tagged fields in it.
inline Versions UsableVersions(const ProduceRequest&) { return {9, 9}; }
// Version 13 names topics by their ids alone.
inline Versions UsableVersions(const FetchRequest& request) {
  const bool by_id = std::ranges::none_of(request.topics, [](const auto& topic) { return topic.topic_id.empty(); });
  return by_id ? Versions{11, 13} : Versions{11, 12};
}
inline Versions UsableVersions(const ListOffsetsRequest& request) {
  for (const auto& topic : request.topics) {
    if (std::ranges::any_of(topic.partitions, [](const auto& one) { return one.current_leader_epoch >= 0; }))
      return {5, 7};
  }
  return request.isolation_level != 0 ? Versions{2, 7} : Versions{1, 7};
}
inline Versions UsableVersions(const OffsetForLeaderEpochRequest&) { return {3, 4}; }
inline Versions UsableVersions(const DeleteRecordsRequest&) { return {0, 2}; }

inline Versions UsableVersions(const FindCoordinatorRequest& request) {
  return request.coordinator_keys.empty() ? Versions{1, 3} : Versions{4, 4};
}
inline Versions UsableVersions(const ListGroupsRequest& request) {
  if (!request.types_filter.empty()) return {5, 5};
  return request.states_filter.empty() ? Versions{0, 5} : Versions{4, 5};
}
inline Versions UsableVersions(const DescribeGroupsRequest& request) {
  return request.include_authorized_operations ? Versions{3, 5} : Versions{0, 5};
}
// Version 8 has `groups` instead of `group_id`. A request for one group may fill in both.
inline Versions UsableVersions(const OffsetFetchRequest& request) {
  if (request.groups.size() > 1 || (request.groups.size() == 1 && request.groups[0].group_id != request.group_id))
    return {8, 8};
  return {request.require_stable ? int16_t{7} : int16_t{2}, request.groups.empty() ? int16_t{7} : int16_t{8}};
}
inline Versions UsableVersions(const OffsetCommitRequest&) { return {2, 8}; }
inline Versions UsableVersions(const OffsetDeleteRequest&) { return {0, 0}; }
inline Versions UsableVersions(const DeleteGroupsRequest&) { return {0, 2}; }
inline Versions UsableVersions(const ShareGroupDescribeRequest&) { return {1, 1}; }
inline Versions UsableVersions(const DescribeShareGroupOffsetsRequest&) { return {0, 1}; }
inline Versions UsableVersions(const AlterShareGroupOffsetsRequest&) { return {0, 0}; }
inline Versions UsableVersions(const DeleteShareGroupOffsetsRequest&) { return {0, 0}; }

inline Versions UsableVersions(const CreateTopicsRequest& request) {
  const bool restores = std::ranges::any_of(request.topics, [](const auto& one) { return !one.restore_id.empty(); });
  return restores ? Versions{5, 5} : Versions{0, 5};
}
inline Versions UsableVersions(const CreatePartitionsRequest&) { return {0, 2}; }
inline Versions UsableVersions(const DeleteTopicsRequest&) { return {0, 4}; }
inline Versions UsableVersions(const DescribeConfigsRequest&) { return {1, 4}; }
inline Versions UsableVersions(const AlterConfigsRequest&) { return {0, 2}; }
inline Versions UsableVersions(const IncrementalAlterConfigsRequest&) { return {0, 1}; }
inline Versions UsableVersions(const ElectLeadersRequest&) { return {1, 2}; }
inline Versions UsableVersions(const DescribeLogDirsRequest&) { return {1, 5}; }
inline Versions UsableVersions(const AlterReplicaLogDirsRequest&) { return {1, 2}; }

inline Versions UsableVersions(const InitProducerIdRequest&) { return {0, 4}; }
inline Versions UsableVersions(const WriteTxnMarkersRequest&) { return {0, 1}; }
inline Versions UsableVersions(const DescribeProducersRequest&) { return {0, 0}; }
inline Versions UsableVersions(const DescribeTransactionsRequest&) { return {0, 0}; }
inline Versions UsableVersions(const ListTransactionsRequest&) { return {0, 0}; }

// Version 1 is the first with pattern types.
inline Versions UsableVersions(const DescribeAclsRequest&) { return {1, 3}; }
inline Versions UsableVersions(const CreateAclsRequest&) { return {1, 3}; }
inline Versions UsableVersions(const DeleteAclsRequest&) { return {1, 3}; }
inline Versions UsableVersions(const DescribeClientQuotasRequest&) { return {0, 1}; }
inline Versions UsableVersions(const DescribeUserScramCredentialsRequest&) { return {0, 0}; }

}  // namespace synod::broker::protocol
