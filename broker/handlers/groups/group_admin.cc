#include "broker/handlers/groups/group_admin.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/dispatch/unsupported.h"
#include "broker/handlers/groups/consumer_groups.h"
#include "broker/handlers/metadata/metadata_view.h"
#include "broker/slots/slot_lookup.h"

namespace synod::broker::handlers {
namespace {

// A transactional id is looked up like a group: both hash to the same slots.
constexpr int8_t kTransactionKey = 1;

using Coordinator = protocol::FindCoordinatorResponse::Coordinators;

Coordinator Find(const cluster::ClusterImage& image, const cluster::NewerLeaders* newer, const RequestInfo& info,
                 int8_t key_type, std::string key) {
  const cluster::BrokerInfo* broker = newer == nullptr ? nullptr : newer->OwnerOfSlot(slots::SlotOf(key));
  if (broker == nullptr) broker = slots::CoordinatorOf(image, key);
  const std::string& listener = info.listener;
  Coordinator found;
  found.node_id = -1;
  found.port = -1;
  if (key_type > kTransactionKey) {
    found.error_code = Code(ErrorCode::kInvalidRequest);
    found.error_message =
        "only group and transaction coordinators exist; the state of share groups is stored in the ensemble";
  } else if (key_type == kTransactionKey && !OffersTransactions(image) && RefusesTransactionsAtLookup(info)) {
    found.error_code = Code(ErrorCode::kUnsupportedVersion);
    found.error_message = kNoTransactions;
  } else if (broker == nullptr) {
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

void Fill(const group::LiveGroup& live, const RequestInfo& info, DescribedGroup* out) {
  const group::Generation view = live.ClassicView();
  out->group_state = live.state_name();
  out->protocol_type = view.protocol_type;
  bool is_stable = out->group_state == group::GroupStateName(group::GroupState::kStable);
  if (live.consumer() != nullptr && !view.members.empty()) {
    if (!is_stable) out->group_state = group::GroupStateName(group::GroupState::kCompletingRebalance);
    is_stable = MaySeeTopics(*live.consumer(), info);  // its assignments are always valid
  }
  if (is_stable) out->protocol_data = view.protocol;
  for (const group::MemberFacts& facts : view.members) {
    auto& line = out->members.emplace_back();
    line.member_id = facts.identity.member_id;
    line.group_instance_id = facts.identity.instance_id;
    line.client_id = facts.client_id;
    line.client_host = absl::StrCat("/", facts.client_host);
    // In between nobody can tell who has what.
    if (!is_stable) continue;
    line.member_metadata = group::MetadataFor(facts, view.protocol);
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
      response.coordinators.push_back(Find(*image_, newer_, info, request.key_type, key));
  } else {
    Coordinator found = Find(*image_, newer_, info, request.key_type, request.key);
    response.error_code = found.error_code;
    response.error_message = std::move(found.error_message);
    response.node_id = found.node_id;
    response.host = std::move(found.host);
    response.port = found.port;
  }
  respond(response);
}

void GroupAdmin::Describe(const RequestInfo& info, const protocol::DescribeGroupsRequest& request,
                          Respond<protocol::DescribeGroupsResponse> respond) {
  const std::vector<std::string> names = LimitRepeats(request.groups);
  auto all = std::make_shared<Gathering<protocol::DescribeGroupsResponse>>(std::move(respond));
  all->response.groups.resize(names.size());
  size_t i = 0;
  for (const std::string& name : names) {
    DescribedGroup& group = all->response.groups[i];
    group.group_id = name;
    all->Open();
    if (request.include_authorized_operations) group.authorized_operations = kGroupOperations;
    coordinator_->Describe(name, [all, i, info](ErrorCode error, const group::LiveGroup* live) {
      DescribedGroup& group = all->response.groups[i];
      group.error_code = Code(error);
      // Clients of older versions may not know ConsumerGroupDescribe, so they get consumer groups here.
      const bool reports_missing = info.version >= 6;
      if (live != nullptr && live->share() == nullptr && (live->classic() != nullptr || !reports_missing)) {
        Fill(*live, info, &group);
      } else if (error == ErrorCode::kNone) {
        group.group_state = group::GroupStateName(group::GroupState::kDead);
        if (reports_missing) {
          group.error_code = Code(ErrorCode::kGroupIdNotFound);
          group.error_message =
              absl::StrCat("group ", group.group_id, live == nullptr ? " not found" : " is not a classic group");
          group.authorized_operations = INT32_MIN;
        }
      }
      all->Close();
    });
    ++i;
  }
  all->Close();
}

void GroupAdmin::List(const RequestInfo&, const protocol::ListGroupsRequest& request,
                      Respond<protocol::ListGroupsResponse> respond) {
  protocol::ListGroupsResponse response;
  std::vector<group::LiveGroup*> groups;
  response.error_code = Code(coordinator_->List(&groups));
  for (const group::LiveGroup* const live : groups) {
    const std::string_view state = live->state_name();
    const std::string_view type = live->type_name();
    if (!request.states_filter.empty() && !Contains(request.states_filter, state)) continue;
    if (!request.types_filter.empty() && !Contains(request.types_filter, type)) continue;
    response.groups.push_back(
        {live->name(), std::string(live->protocol_type()), std::string(state), std::string(type)});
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
