#include "broker/handlers/groups/group_admin.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/handlers/gathering.h"
#include "broker/handlers/metadata_view.h"
#include "broker/handlers/unsupported.h"

namespace synod::broker::handlers {
namespace {

// Read, delete, describe, as bits by Kafka's numbers of operations. The authorizer removes those that are denied.
constexpr int32_t kGroupOperations = 1 << 3 | 1 << 6 | 1 << 8;

// A transactional id is looked up like a group: both hash to the same slots.
constexpr int8_t kTransactionKey = 1;

using Coordinator = protocol::FindCoordinatorResponse::Coordinators;

Coordinator Find(const cluster::ClusterImage& image, const RequestInfo& info, int8_t key_type, std::string key) {
  const std::string& listener = info.listener;
  Coordinator found;
  found.node_id = -1;
  found.port = -1;
  if (key_type > kTransactionKey) {
    found.error_code = Code(ErrorCode::kInvalidRequest);
    found.error_message = "only group and transaction coordinators are supported";
  } else if (key_type == kTransactionKey && !OffersTransactions(image) && RefusesTransactionsAtLookup(info)) {
    found.error_code = Code(ErrorCode::kUnsupportedVersion);
    found.error_message = kNoTransactions;
  } else if (const cluster::BrokerInfo* const broker = group::CoordinatorOf(image, key); broker == nullptr) {
    found.error_code = Code(ErrorCode::kCoordinatorNotAvailable);
    found.error_message = "the group has no coordinator yet; retry";
  } else if (const cluster::Endpoint* const endpoint = EndpointOf(*broker, listener); endpoint == nullptr) {
    found.error_code = Code(ErrorCode::kCoordinatorNotAvailable);
    found.error_message =
        absl::StrCat("broker ", broker->id.value(), " coordinates this group but has no listener named ", listener);
  } else {
    found.node_id = broker->id.value();
    found.host = endpoint->host;
    found.port = endpoint->port;
  }
  found.key = std::move(key);
  return found;
}

using DescribedGroup = protocol::DescribeGroupsResponse::Groups;

void Fill(const group::Group& group, DescribedGroup* out) {
  const bool is_stable = group.state() == group::GroupState::kStable;
  out->group_state = group::GroupStateName(group.state());
  out->protocol_type = group.protocol_type();
  if (is_stable) out->protocol_data = group.protocol();
  for (const auto& [id, member] : group.members().by_id()) {
    const group::MemberFacts& facts = member.facts;
    auto& line = out->members.emplace_back();
    line.member_id = id;
    line.group_instance_id = facts.identity.instance_id;
    line.client_id = facts.client_id;
    line.client_host = absl::StrCat("/", facts.client_host);
    // In between nobody can tell who has what.
    if (!is_stable) continue;
    line.member_metadata = group::MetadataFor(facts, group.protocol());
    line.member_assignment = facts.assignment;
  }
}

bool Contains(const std::vector<std::string>& list, std::string_view item) {
  return std::any_of(list.begin(), list.end(), [item](const std::string& other) {
    return absl::EqualsIgnoreCase(other, absl::string_view(item.data(), item.size()));
  });
}

}  // namespace

void GroupAdmin::FindCoordinator(const RequestInfo& info, const protocol::FindCoordinatorRequest& request,
                                 Respond<protocol::FindCoordinatorResponse> respond) {
  protocol::FindCoordinatorResponse response;
  if (info.version >= 4) {
    for (const std::string& key : request.coordinator_keys)
      response.coordinators.push_back(Find(*image_, info, request.key_type, key));
  } else {
    Coordinator found = Find(*image_, info, request.key_type, request.key);
    response.error_code = found.error_code;
    response.error_message = std::move(found.error_message);
    response.node_id = found.node_id;
    response.host = std::move(found.host);
    response.port = found.port;
  }
  respond(response);
}

void GroupAdmin::Describe(const RequestInfo&, const protocol::DescribeGroupsRequest& request,
                          Respond<protocol::DescribeGroupsResponse> respond) {
  const std::set<std::string> names(request.groups.begin(), request.groups.end());
  auto all = std::make_shared<Gathering<protocol::DescribeGroupsResponse>>(std::move(respond));
  all->response.groups.resize(names.size());
  size_t i = 0;
  for (const std::string& name : names) {
    DescribedGroup& group = all->response.groups[i];
    group.group_id = name;
    all->Open();
    if (request.include_authorized_operations) group.authorized_operations = kGroupOperations;
    coordinator_->Describe(name, [all, i](ErrorCode error, const group::LiveGroup* live) {
      DescribedGroup& group = all->response.groups[i];
      group.error_code = Code(error);
      if (live != nullptr) {
        Fill(live->group(), &group);
      } else if (error == ErrorCode::kNone) {
        group.group_state = group::GroupStateName(group::GroupState::kDead);  // nobody has heard of it
      }
      all->Close();
    });
    ++i;
  }
  all->Close();
}

void GroupAdmin::List(const RequestInfo&, const protocol::ListGroupsRequest& request,
                      Respond<protocol::ListGroupsResponse> respond) {
  constexpr std::string_view kType = "classic";
  protocol::ListGroupsResponse response;
  std::vector<group::LiveGroup*> groups;
  response.error_code = Code(coordinator_->List(&groups));
  for (const group::LiveGroup* const live : groups) {
    const std::string_view state = group::GroupStateName(live->group().state());
    if (!request.states_filter.empty() && !Contains(request.states_filter, state)) continue;
    if (!request.types_filter.empty() && !Contains(request.types_filter, kType)) continue;
    response.groups.push_back({live->name(), live->group().protocol_type(), std::string(state), std::string(kType)});
  }
  respond(response);
}

void GroupAdmin::Delete(const RequestInfo&, const protocol::DeleteGroupsRequest& request,
                        Respond<protocol::DeleteGroupsResponse> respond) {
  auto all = std::make_shared<Gathering<protocol::DeleteGroupsResponse>>(std::move(respond));
  for (const std::string& group : request.groups_names) all->response.results.push_back({group});
  for (size_t i = 0; i < request.groups_names.size(); ++i) {
    all->Open();
    coordinator_->Delete(request.groups_names[i], [all, i](ErrorCode error) {
      all->response.results[i].error_code = Code(error);
      all->Close();
    });
  }
  all->Close();
}

}  // namespace synod::broker::handlers
