// Builds the response that fails a whole request, with the error wherever that API's clients look for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "broker/handlers/dispatch/entry_result.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

class RequestFailure {
 public:
  // nullopt: the response would need more than `max_entries` array entries.
  template <typename Request>
  static std::optional<typename Request::Response> Of(const Request& request, int16_t version, EntryResult why,
                                                      size_t max_entries = SIZE_MAX) {
    RequestFailure failure(version, std::move(why), max_entries);
    typename Request::Response response;
    failure.Fill(request, &response);
    if (failure.too_large_) return std::nullopt;
    return response;
  }

 private:
  // Later entries get only the code, because the message is many times their size.
  static constexpr size_t kMessagesMax = 1000;

  RequestFailure(int16_t version, EntryResult why, size_t max_entries)
      : version_(version), why_(std::move(why)), entries_left_(max_entries) {}

  template <typename Entry>
  void Mark(Entry* entry) {
    entry->error_code = why_.code();
    if constexpr (requires { entry->error_message; }) {
      if (++marked_ <= kMessagesMax) entry->error_message = why_.message;
    }
  }
  // Appends an entry for each of `asked`, and marks it if it has an error code. `identify(asked, entry)` does the rest.
  template <typename Asked, typename Entry, typename Identify>
  void Each(const Asked& asked, std::vector<Entry>* entries, Identify identify);
  // For topics that have a `name` and `partitions` with a `partition_index`.
  template <typename Asked, typename Topic>
  void EachPartition(const std::vector<Asked>& asked, std::vector<Topic>* topics);

  // The default is one error code at the top. An API that has none does not compile without an overload.
  template <typename Request>
  void Fill(const Request& /*request*/, typename Request::Response* out) {
    Mark(out);
  }
  void Fill(const protocol::MetadataRequest& request, protocol::MetadataResponse* out);
  void Fill(const protocol::ProduceRequest& request, protocol::ProduceResponse* out);
  void Fill(const protocol::FetchRequest& request, protocol::FetchResponse* out);
  void Fill(const protocol::ListOffsetsRequest& request, protocol::ListOffsetsResponse* out);
  void Fill(const protocol::OffsetForLeaderEpochRequest& request, protocol::OffsetForLeaderEpochResponse* out);
  void Fill(const protocol::DeleteRecordsRequest& request, protocol::DeleteRecordsResponse* out);
  void Fill(const protocol::FindCoordinatorRequest& request, protocol::FindCoordinatorResponse* out);
  void Fill(const protocol::OffsetCommitRequest& request, protocol::OffsetCommitResponse* out);
  void Fill(const protocol::OffsetFetchRequest& request, protocol::OffsetFetchResponse* out);
  void Fill(const protocol::DescribeGroupsRequest& request, protocol::DescribeGroupsResponse* out);
  void Fill(const protocol::ConsumerGroupDescribeRequest& request, protocol::ConsumerGroupDescribeResponse* out);
  void Fill(const protocol::ShareGroupDescribeRequest& request, protocol::ShareGroupDescribeResponse* out);
  void Fill(const protocol::DescribeShareGroupOffsetsRequest& request,
            protocol::DescribeShareGroupOffsetsResponse* out);
  void Fill(const protocol::DeleteGroupsRequest& request, protocol::DeleteGroupsResponse* out);
  void Fill(const protocol::CreateTopicsRequest& request, protocol::CreateTopicsResponse* out);
  void Fill(const protocol::DeleteTopicsRequest& request, protocol::DeleteTopicsResponse* out);
  void Fill(const protocol::CreatePartitionsRequest& request, protocol::CreatePartitionsResponse* out);
  void Fill(const protocol::DescribeTopicPartitionsRequest& request, protocol::DescribeTopicPartitionsResponse* out);
  void Fill(const protocol::DescribeConfigsRequest& request, protocol::DescribeConfigsResponse* out);
  void Fill(const protocol::AlterConfigsRequest& request, protocol::AlterConfigsResponse* out);
  void Fill(const protocol::IncrementalAlterConfigsRequest& request, protocol::IncrementalAlterConfigsResponse* out);
  void Fill(const protocol::AlterReplicaLogDirsRequest& request, protocol::AlterReplicaLogDirsResponse* out);
  void Fill(const protocol::DescribeLogDirsRequest& request, protocol::DescribeLogDirsResponse* out);
  void Fill(const protocol::ElectLeadersRequest& request, protocol::ElectLeadersResponse* out);
  void Fill(const protocol::AlterPartitionReassignmentsRequest& request,
            protocol::AlterPartitionReassignmentsResponse* out);
  void Fill(const protocol::AddPartitionsToTxnRequest& request, protocol::AddPartitionsToTxnResponse* out);
  void Fill(const protocol::TxnOffsetCommitRequest& request, protocol::TxnOffsetCommitResponse* out);
  void Fill(const protocol::WriteTxnMarkersRequest& request, protocol::WriteTxnMarkersResponse* out);
  void Fill(const protocol::DescribeProducersRequest& request, protocol::DescribeProducersResponse* out);
  void Fill(const protocol::DescribeTransactionsRequest& request, protocol::DescribeTransactionsResponse* out);
  void Fill(const protocol::CreateAclsRequest& request, protocol::CreateAclsResponse* out);
  void Fill(const protocol::DeleteAclsRequest& request, protocol::DeleteAclsResponse* out);
  void Fill(const protocol::AlterClientQuotasRequest& request, protocol::AlterClientQuotasResponse* out);
  void Fill(const protocol::AlterUserScramCredentialsRequest& request,
            protocol::AlterUserScramCredentialsResponse* out);

  const int16_t version_;
  const EntryResult why_;
  size_t entries_left_;
  size_t marked_ = 0;
  bool too_large_ = false;
};

}  // namespace synod::broker::handlers
