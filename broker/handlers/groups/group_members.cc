#include "broker/handlers/groups/group_members.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"

namespace synod::broker::handlers {
namespace {

// Clients before version 7 know no null here.
std::optional<std::string> Name(ErrorCode error, std::string name, bool may_be_null) {
  if (error != ErrorCode::kNone && may_be_null) return std::nullopt;
  return name;
}

protocol::JoinGroupResponse ToResponse(int16_t version, group::JoinAnswer answer) {
  protocol::JoinGroupResponse response;
  response.error_code = Code(answer.error);
  response.generation_id = answer.generation;
  response.protocol_type = Name(answer.error, std::move(answer.protocol_type), version >= 7);
  response.protocol_name = Name(answer.error, std::move(answer.protocol), version >= 7);
  response.leader = std::move(answer.leader);
  response.skip_assignment = answer.skip_assignment;
  response.member_id = std::move(answer.member_id);
  for (group::JoinAnswer::Member& member : answer.members) {
    response.members.push_back(
        {std::move(member.identity.member_id), std::move(member.identity.instance_id), std::move(member.metadata)});
  }
  return response;
}

}  // namespace

void GroupMembers::Join(const RequestInfo& info, const protocol::JoinGroupRequest& request,
                        Respond<protocol::JoinGroupResponse> respond) {
  group::JoinRequest join;
  join.member = {request.member_id, request.group_instance_id};
  join.client_id = info.client_id;
  join.client_host = info.client_host;
  join.principal = info.principal;
  join.protocol_type = request.protocol_type;
  for (const auto& protocol : request.protocols) join.protocols.push_back({protocol.name, protocol.metadata});
  join.session_timeout = absl::Milliseconds(request.session_timeout_ms);
  // Version 0 had one timeout for both.
  join.rebalance_timeout =
      request.rebalance_timeout_ms < 0 ? join.session_timeout : absl::Milliseconds(request.rebalance_timeout_ms);
  join.takes_id_first = info.version >= 4;
  join.can_skip_assignment = info.version >= 9;
  coordinator_->Join(request.group_id, std::move(join),
                     [version = info.version, respond = std::move(respond)](group::JoinAnswer answer) mutable {
                       respond(ToResponse(version, std::move(answer)));
                     });
}

void GroupMembers::Sync(const RequestInfo&, const protocol::SyncGroupRequest& request,
                        Respond<protocol::SyncGroupResponse> respond) {
  group::SyncRequest sync;
  sync.member = {request.member_id, request.group_instance_id};
  sync.generation = request.generation_id;
  sync.protocol_type = request.protocol_type;
  sync.protocol = request.protocol_name;
  for (const auto& part : request.assignments) sync.assignments.push_back({part.member_id, part.assignment});
  coordinator_->Sync(request.group_id, std::move(sync),
                     [respond = std::move(respond)](group::SyncAnswer answer) mutable {
                       protocol::SyncGroupResponse response;
                       response.error_code = Code(answer.error);
                       response.protocol_type = Name(answer.error, std::move(answer.protocol_type), true);
                       response.protocol_name = Name(answer.error, std::move(answer.protocol), true);
                       response.assignment = std::move(answer.assignment);
                       respond(response);
                     });
}

void GroupMembers::Heartbeat(const RequestInfo&, const protocol::HeartbeatRequest& request,
                             Respond<protocol::HeartbeatResponse> respond) {
  coordinator_->Heartbeat(request.group_id, {request.member_id, request.group_instance_id}, request.generation_id,
                          [respond = std::move(respond)](ErrorCode error) mutable {
                            protocol::HeartbeatResponse response;
                            response.error_code = Code(error);
                            respond(response);
                          });
}

void GroupMembers::Leave(const RequestInfo& info, const protocol::LeaveGroupRequest& request,
                         Respond<protocol::LeaveGroupResponse> respond) {
  std::vector<group::MemberIdentity> members;
  if (info.version < 3) {
    members.push_back({request.member_id, std::nullopt});
  } else {
    for (const auto& member : request.members) members.push_back({member.member_id, member.group_instance_id});
  }
  coordinator_->Leave(request.group_id, members,
                      [version = info.version, members, respond = std::move(respond)](
                          ErrorCode error, const std::vector<ErrorCode>& errors) mutable {
                        protocol::LeaveGroupResponse response;
                        response.error_code = Code(error);
                        if (version < 3) {
                          if (error == ErrorCode::kNone) response.error_code = Code(errors.front());
                        } else {
                          for (size_t i = 0; i < errors.size(); ++i)
                            response.members.push_back({members[i].member_id, members[i].instance_id, Code(errors[i])});
                        }
                        respond(response);
                      });
}

}  // namespace synod::broker::handlers
