#include "broker/tools/cli/kafka_acls.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/model/error_code.h"
#include "broker/tools/cli/broker_connections.h"
#include "broker/tools/client/call.h"

namespace synod::cli {
namespace {

constexpr int16_t kAclApiVersion = 1;  // the first with pattern types

// DeadlineExceeded: the request was sent, but not answered.
template <typename Request>
absl::StatusOr<typename Request::Response> AskAboutAcls(BrokerConnections& brokers, const Request& request) {
  return brokers.AskAny([&](kafka::KafkaConnection& connection) {
    auto response = kafka::Call(connection, request, kAclApiVersion);
    return response.ok() ? std::move(response) : absl::DeadlineExceededError(response.status().message());
  });
}

template <typename Result>
absl::Status AclStatus(const Result& result, const char* need = "changing ACLs needs the Alter") {
  const auto error = static_cast<broker::ErrorCode>(result.error_code);
  if (error == broker::ErrorCode::kNone) return absl::OkStatus();
  if (error == broker::ErrorCode::kClusterAuthorizationFailed)
    return absl::FailedPreconditionError(absl::StrCat("not authorized: ", need, " permission on the cluster"));
  const absl::Status status = BrokerStatus(result.error_code, "ACLs");
  return result.error_message.value_or("").empty() ? status : absl::Status(status.code(), *result.error_message);
}

// A creation and the two kinds of filter have the same fields, but only a filter's texts can be null.
template <typename Wire, typename Text>
Wire AclToWire(const KafkaAcl& acl, const Text& name, const Text& principal, const Text& host) {
  return {static_cast<int8_t>(acl.type),
          name,
          static_cast<int8_t>(acl.pattern),
          principal,
          host,
          static_cast<int8_t>(acl.operation),
          static_cast<int8_t>(acl.permission)};
}

template <typename Resource, typename Entry>
KafkaAcl AclFromWire(const Resource& resource, const Entry& entry) {
  return {static_cast<broker::access::ResourceType>(resource.resource_type),
          static_cast<broker::access::PatternType>(resource.pattern_type),
          resource.resource_name,
          entry.principal,
          entry.host,
          static_cast<broker::access::AclOperation>(entry.operation),
          static_cast<broker::access::Permission>(entry.permission_type)};
}

}  // namespace

std::vector<KafkaAcl> CreateKafkaAcls(BrokerConnections& brokers, const std::vector<KafkaAcl>& acls,
                                      absl::Status* status) {
  using Request = broker::protocol::CreateAclsRequest;
  Request request;
  request.creations.reserve(acls.size());
  for (const KafkaAcl& acl : acls)
    request.creations.push_back(AclToWire<Request::Creations>(acl, *acl.name, *acl.principal, *acl.host));
  const auto response = AskAboutAcls(brokers, request);
  *status = response.status();
  std::vector<KafkaAcl> created;
  if (!response.ok()) return created;
  for (size_t i = 0; i < response->results.size() && i < acls.size(); ++i) {
    const absl::Status result = AclStatus(response->results[i]);
    if (result.ok()) created.push_back(acls[i]);
    status->Update(result);
  }
  return created;
}

std::vector<KafkaAcl> DeleteKafkaAcls(BrokerConnections& brokers, const std::vector<KafkaAcl>& filters,
                                      absl::Status* status) {
  using Request = broker::protocol::DeleteAclsRequest;
  Request request;
  request.filters.reserve(filters.size());
  for (const KafkaAcl& filter : filters)
    request.filters.push_back(AclToWire<Request::Filters>(filter, filter.name, filter.principal, filter.host));
  const auto response = AskAboutAcls(brokers, request);
  *status = response.status();
  std::vector<KafkaAcl> deleted;
  if (!response.ok()) return deleted;
  for (const auto& result : response->filter_results) {
    status->Update(AclStatus(result));
    for (const auto& acl : result.matching_acls) {
      status->Update(AclStatus(acl));
      if (acl.error_code == 0) deleted.push_back(AclFromWire(acl, acl));
    }
  }
  return deleted;
}

absl::StatusOr<std::vector<KafkaAcl>> ListKafkaAcls(BrokerConnections& brokers, const KafkaAcl& filter) {
  const auto request =
      AclToWire<broker::protocol::DescribeAclsRequest>(filter, filter.name, filter.principal, filter.host);
  SYNOD_ASSIGN_OR_RETURN(const auto response, AskAboutAcls(brokers, request));
  SYNOD_RETURN_IF_ERROR(AclStatus(response, "listing ACLs needs the Describe"));
  std::vector<KafkaAcl> acls;
  for (const auto& resource : response.resources) {
    for (const auto& entry : resource.acls) acls.push_back(AclFromWire(resource, entry));
  }
  return acls;
}

}  // namespace synod::cli
