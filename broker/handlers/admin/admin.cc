#include "broker/handlers/admin/admin.h"

#include <functional>
#include <utility>

#include "broker/handlers/admin/acls/acls.h"
#include "broker/handlers/admin/brokers/describe_cluster.h"
#include "broker/handlers/admin/brokers/unregister_broker.h"
#include "broker/handlers/authorization/authorization.h"
#include "broker/handlers/dispatch/request_limits.h"
#include "broker/handlers/dispatch/unsupported.h"
#include "broker/handlers/metadata/topic_partitions.h"

namespace synod::broker::handlers {
namespace {

template <typename Request, typename Handler>
using Method = void (Handler::*)(const RequestInfo&, const Request&, Respond<typename Request::Response>);

template <typename Request, typename Handler>
void ServeBy(Dispatch* dispatch, VersionRange versions, Handler* handler, Method<Request, Handler> method) {
  dispatch->Serve<Request>(versions, [handler, method](const RequestInfo& info, const Request& request,
                                                       Respond<typename Request::Response> respond) {
    (handler->*method)(info, request, std::move(respond));
  });
}

}  // namespace

void Admin::Serve(Dispatch* dispatch, CoordinatedCounts counts) {
  ServeBy<protocol::MetadataRequest>(dispatch, {0, 13}, &metadata, &Metadata::Handle);
  ServeBy<protocol::CreateTopicsRequest>(dispatch, {0, 7}, &topics, &Topics::Create);
  ServeBy<protocol::DeleteTopicsRequest>(dispatch, {0, 6}, &topics, &Topics::Delete);
  ServeBy<protocol::CreatePartitionsRequest>(dispatch, {0, 3}, &topics, &Topics::AddPartitions);
  ServeBy<protocol::ListConfigResourcesRequest>(dispatch, {0, 1}, &configs, &Configs::List);
  ServeBy<protocol::DescribeConfigsRequest>(dispatch, {0, 4}, &configs, &Configs::Describe);
  ServeBy<protocol::AlterConfigsRequest>(dispatch, {0, 2}, &configs, &Configs::Replace);
  ServeBy<protocol::IncrementalAlterConfigsRequest>(dispatch, {0, 1}, &configs, &Configs::Change);
  ServeBy<protocol::ElectLeadersRequest>(dispatch, {0, 2}, &elections, &Elections::Elect);
  ServeBy<protocol::AlterPartitionReassignmentsRequest>(dispatch, {0, 1}, &reassignments, &Reassignments::Alter);
  ServeBy<protocol::ListPartitionReassignmentsRequest>(dispatch, {0, 0}, &reassignments, &Reassignments::List);
  dispatch->Serve<protocol::DescribeClusterRequest>(
      {0, 2}, [this](const RequestInfo& info, const protocol::DescribeClusterRequest& request,
                     Respond<protocol::DescribeClusterResponse> respond) {
        respond(DescribeCluster(*parts_.image, info, request));
      });
  dispatch->Serve<protocol::DescribeTopicPartitionsRequest>(
      {0, 0}, std::bind_front(DescribeTopicPartitions, parts_.image, &metadata));
  dispatch->Serve<protocol::UnregisterBrokerRequest>({0, 0}, std::bind_front(UnregisterBroker, parts_));
  dispatch->SetFeatures([this](const protocol::ApiVersionsRequest& request, protocol::ApiVersionsResponse* response) {
    CompleteApiVersions(*parts_.image, parts_.options->id, request, response);
  });
  ServeUnsupported(dispatch);
  ServeAcls(parts_, dispatch);
  dispatch->SetGate(MakeRequestLimits(parts_.image, std::move(counts), MakeAuthorization(parts_, dispatch)));
}

}  // namespace synod::broker::handlers
