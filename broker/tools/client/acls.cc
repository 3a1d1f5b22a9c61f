#include "broker/tools/client/acls.h"

#include "broker/tools/client/call.h"

namespace synod::kafka {
namespace {

// Keeps the first refusal. True if this is none.
template <typename Result>
bool Accepted(const Result& result, Acls* all) {
  if (all->outcome.error_code == 0) all->outcome = {result.error_code, result.error_message.value_or("")};
  return result.error_code == 0;
}

// A creation and the two kinds of filter have the same fields, but only a filter's texts can be null.
template <typename Wire, typename Text>
Wire AclToWire(const Acl& acl, const Text& name, const Text& principal, const Text& host) {
  return {static_cast<int8_t>(acl.type),
          name,
          static_cast<int8_t>(acl.pattern),
          principal,
          host,
          static_cast<int8_t>(acl.operation),
          static_cast<int8_t>(acl.permission)};
}

template <typename Resource, typename Entry>
Acl AclFromWire(const Resource& resource, const Entry& entry) {
  return {static_cast<broker::access::ResourceType>(resource.resource_type),
          static_cast<broker::access::PatternType>(resource.pattern_type),
          resource.resource_name,
          entry.principal,
          entry.host,
          static_cast<broker::access::AclOperation>(entry.operation),
          static_cast<broker::access::Permission>(entry.permission_type)};
}

}  // namespace

absl::StatusOr<Acls> CreateAcls(KafkaConnection& connection, const std::vector<Acl>& acls) {
  using Request = broker::protocol::CreateAclsRequest;
  Request request;
  request.creations.reserve(acls.size());
  for (const Acl& acl : acls)
    request.creations.push_back(AclToWire<Request::Creations>(acl, *acl.name, *acl.principal, *acl.host));
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request));
  Acls created;
  for (size_t i = 0; i < response.results.size() && i < acls.size(); ++i) {
    if (Accepted(response.results[i], &created)) created.acls.push_back(acls[i]);
  }
  return created;
}

absl::StatusOr<Acls> DeleteAcls(KafkaConnection& connection, const std::vector<Acl>& filters) {
  using Request = broker::protocol::DeleteAclsRequest;
  Request request;
  request.filters.reserve(filters.size());
  for (const Acl& filter : filters)
    request.filters.push_back(AclToWire<Request::Filters>(filter, filter.name, filter.principal, filter.host));
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request));
  Acls deleted;
  for (const auto& result : response.filter_results) {
    Accepted(result, &deleted);
    for (const auto& acl : result.matching_acls) {
      if (Accepted(acl, &deleted)) deleted.acls.push_back(AclFromWire(acl, acl));
    }
  }
  return deleted;
}

absl::StatusOr<Acls> DescribeAcls(KafkaConnection& connection, const Acl& filter) {
  const auto request =
      AclToWire<broker::protocol::DescribeAclsRequest>(filter, filter.name, filter.principal, filter.host);
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request));
  Acls found;
  Accepted(response, &found);
  for (const auto& resource : response.resources) {
    for (const auto& entry : resource.acls) found.acls.push_back(AclFromWire(resource, entry));
  }
  return found;
}

}  // namespace synod::kafka
