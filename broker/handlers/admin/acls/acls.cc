#include "broker/handlers/admin/acls/acls.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/access/acl_table.h"
#include "broker/cluster/acl_znodes.h"
#include "broker/cluster/features.h"
#include "broker/handlers/admin/acls/acl_writer.h"
#include "broker/handlers/authorization/admin_requests.h"
#include "broker/protocol/messages.h"
#include "coordinator/base/printable.h"

namespace synod::broker::handlers {
namespace {

using protocol::CreateAclsRequest;
using protocol::CreateAclsResponse;
using protocol::DeleteAclsRequest;
using protocol::DeleteAclsResponse;
using protocol::DescribeAclsRequest;
using protocol::DescribeAclsResponse;

constexpr size_t kAclCreationsMax = 10'000;
constexpr size_t kShownHostBytesMax = 100;
// Each filter is compared with every resource.
constexpr size_t kAclFiltersMax = 1000;
// After that DescribeAcls lists what this broker enforces, even if the ensemble has more.
constexpr int32_t kDescribeAclsWaitMs = 1000;

template <typename Filter>
access::AclFilter AclFilterOf(const Filter& filter) {
  return {static_cast<access::ResourceType>(filter.resource_type_filter),
          static_cast<access::PatternType>(filter.pattern_type_filter),
          filter.resource_name_filter,
          filter.principal_filter,
          filter.host_filter,
          static_cast<access::AclOperation>(filter.operation),
          static_cast<access::Permission>(filter.permission_type)};
}

EntryResult CheckAclFilter(const access::AclFilter& filter) {
  if (filter.IsValid()) return {};
  return {ErrorCode::kInvalidRequest, "the filter has an unknown resource type, pattern type, operation or permission"};
}

class AclRequests {
 public:
  explicit AclRequests(const AdminParts& parts) : parts_(parts), writer_(parts) {}

  void Handle(const CreateAclsRequest& request, Respond<CreateAclsResponse> respond);
  void Handle(const DeleteAclsRequest& request, Respond<DeleteAclsResponse> respond);
  void Handle(const DescribeAclsRequest& request, Respond<DescribeAclsResponse> respond);

 private:
  // Of a request as a whole.
  EntryResult CheckRequest(size_t entries, size_t entries_max) const;
  DescribeAclsResponse List(const access::AclFilter& filter) const;

  const AdminParts parts_;
  AclWriter writer_;
};

EntryResult AclRequests::CheckRequest(size_t entries, size_t entries_max) const {
  if (!parts_.options->authorizer)
    return {ErrorCode::kSecurityDisabled, "no authorizer is configured: set authorizer.class.name on every broker"};
  if (entries <= entries_max) return {};
  return {ErrorCode::kPolicyViolation, absl::StrCat("a request may have at most ", entries_max, " entries")};
}

void AclRequests::Handle(const CreateAclsRequest& request, Respond<CreateAclsResponse> respond) {
  const EntryResult whole = CheckRequest(request.creations.size(), kAclCreationsMax);
  CreateAclsResponse response;
  response.results.assign(request.creations.size(), {whole.code(), whole.text()});
  if (!whole.ok()) return respond(response);
  auto change = std::make_shared<AclChange>();
  std::vector<access::ResourcePattern> resources;
  for (const auto& acl : request.creations) {
    auto& result = response.results[resources.size()];
    const access::ResourcePattern& resource = resources.emplace_back(AclResourceOf(acl, acl.resource_pattern_type));
    result.error_message = access::ProblemOfAcl(resource, AclEntryOf(acl));
    // A broker without this feature could not read the znode, and would lock out the clients of similar names.
    if (!result.error_message.has_value() && cluster::AclHolder(resource) != resource &&
        !cluster::IsInForce(*parts_.image, cluster::kConsumerGroupsFeature)) {
      result.error_message = absl::StrCat(
          "the resource name '", Printable(resource.name),
          "' is not a valid znode name, so it needs the feature consumer.groups on every broker: finish the upgrade");
    }
    // It would have no effect now, and a sudden one later.
    if (access::IsRange(acl.host) && !cluster::IsInForce(*parts_.image, cluster::kAclRangesFeature)) {
      result = {Code(ErrorCode::kUnsupportedVersion),
                absl::StrCat("the host '", Printable(acl.host.substr(0, kShownHostBytesMax)),
                             "' is an address range, which needs the feature acl.ranges on every broker: finish the "
                             "upgrade, or use single addresses")};
    } else if (result.error_message.has_value()) {
      result.error_code = Code(ErrorCode::kInvalidRequest);
    } else {
      change->additions[resource].insert(AclEntryOf(acl));
    }
  }
  if (change->additions.empty()) return respond(response);
  writer_.Write(change, [change, resources = std::move(resources), response = std::move(response),
                         respond = std::move(respond)](const EntryResult& outcome) mutable {
    for (size_t i = 0; i < resources.size(); ++i) {
      const auto refused = change->refused.find(resources[i]);
      const EntryResult& result = refused == change->refused.end() ? outcome : refused->second;
      if (response.results[i].error_code == 0) response.results[i] = {result.code(), result.text()};
    }
    respond(response);
  });
}

void AclRequests::Handle(const DeleteAclsRequest& request, Respond<DeleteAclsResponse> respond) {
  const EntryResult whole = CheckRequest(request.filters.size(), kAclFiltersMax);
  DeleteAclsResponse response;
  auto change = std::make_shared<AclChange>();
  std::vector<size_t> positions;  // in the request, of the valid filters
  for (const auto& filter : request.filters) {
    const EntryResult result = whole.ok() ? CheckAclFilter(AclFilterOf(filter)) : whole;
    if (result.ok()) {
      positions.push_back(response.filter_results.size());
      change->removals.push_back(AclFilterOf(filter));
    }
    response.filter_results.push_back({result.code(), result.text()});
  }
  if (positions.empty()) return respond(response);
  writer_.Write(change, [change, positions = std::move(positions), response = std::move(response),
                         respond = std::move(respond)](const EntryResult& outcome) mutable {
    for (size_t i = 0; i < positions.size(); ++i) {
      EntryResult result = outcome;
      for (const auto& [resource, refusal] : change->refused) {
        if (change->removals[i].Matches(resource)) result = refusal;
      }
      response.filter_results[positions[i]] = {result.code(), result.text()};
    }
    for (const auto& [filter, resource, entry] : change->removed) {
      response.filter_results[positions[filter]].matching_acls.push_back(
          {0, std::nullopt, static_cast<int8_t>(resource.type), resource.name, static_cast<int8_t>(resource.pattern),
           entry.principal, entry.host, static_cast<int8_t>(entry.operation), static_cast<int8_t>(entry.permission)});
    }
    respond(response);
  });
}

void AclRequests::Handle(const DescribeAclsRequest& request, Respond<DescribeAclsResponse> respond) {
  const access::AclFilter filter = AclFilterOf(request);
  EntryResult result = CheckRequest(1, 1);
  if (result.ok()) result = CheckAclFilter(filter);
  if (!result.ok()) return respond({0, result.code(), result.text()});
  Done done =
      Within(parts_.executor, kDescribeAclsWaitMs,
             [this, filter, respond = std::move(respond)](const EntryResult&) mutable { respond(List(filter)); });
  writer_.WhenImageIsCurrent([done = std::move(done)](const AclWriter::Root&) mutable { done({}); });
}

DescribeAclsResponse AclRequests::List(const access::AclFilter& filter) const {
  DescribeAclsResponse response;
  const access::AclTable& table = parts_.image->acls();
  for (const access::ResourcePattern& resource : table.Resources()) {
    if (!filter.Matches(resource)) continue;
    DescribeAclsResponse::Resources out{static_cast<int8_t>(resource.type), resource.name,
                                        static_cast<int8_t>(resource.pattern)};
    for (const access::AclEntry& entry : table.EntriesOf(resource)) {
      if (!filter.Matches(entry)) continue;
      out.acls.push_back(
          {entry.principal, entry.host, static_cast<int8_t>(entry.operation), static_cast<int8_t>(entry.permission)});
    }
    if (!out.acls.empty()) response.resources.push_back(std::move(out));
  }
  return response;
}

template <typename Request>
void ServeAclRequest(const std::shared_ptr<AclRequests>& requests, Dispatch* dispatch) {
  dispatch->Serve<Request>(
      {0, 3}, [requests](const RequestInfo&, const Request& request, Respond<typename Request::Response> respond) {
        requests->Handle(request, std::move(respond));
      });
}

}  // namespace

void ServeAcls(const AdminParts& parts, Dispatch* dispatch) {
  const auto requests = std::make_shared<AclRequests>(parts);
  ServeAclRequest<CreateAclsRequest>(requests, dispatch);
  ServeAclRequest<DeleteAclsRequest>(requests, dispatch);
  ServeAclRequest<DescribeAclsRequest>(requests, dispatch);
}

}  // namespace synod::broker::handlers
