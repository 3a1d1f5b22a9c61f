// The methods of EnsembleService that show and change the membership.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "coordinator/base/server_number.h"
#include "coordinator/raft/roster/roster.h"
#include "coordinator/server/frontdoor/grpc/convert.h"
#include "coordinator/server/frontdoor/grpc/ensemble_service.h"
#include "coordinator/server/frontdoor/grpc/status_map.h"
#include "coordinator/server/service/credentials.h"

namespace synod::frontdoor {
namespace {

v1::MemberInfo* FindOrAddMember(ServerId server, v1::MembersReply* reply) {
  for (v1::MemberInfo& member : *reply->mutable_members()) {
    if (member.server_id() == ServerNumber(server)) return &member;
  }
  v1::MemberInfo* added = reply->add_members();
  added->set_server_id(ServerNumber(server));
  added->set_role("none");
  return added;
}

void FillMembers(const service::Service& service, v1::MembersReply* reply) {
  for (const service::MemberStatus& member : service.Members()) {
    v1::MemberInfo* info = reply->add_members();
    ToProto(member, info);
    info->set_state(member.role == "learner" ? "observer" : member.role == "guest" ? "catching up" : member.role);
    if (member.leader) reply->set_leader_id(ServerNumber(member.server));
  }
  const service::RosterStatus roster = service.Roster();
  const service::ServerStatus status = service.Status();
  for (const service::RosterServerStatus& server : roster.servers) {
    v1::MemberInfo* info = FindOrAddMember(server.server, reply);
    info->set_state(server.leaving ? "leaving" : server.state);
    if (!server.address.empty()) info->set_address(server.address);
    info->set_connected(info->connected() || server.connected);
    info->set_match_index(std::max(info->match_index(), server.match.value()));
  }
  if (roster.removed) {
    // It may never have received the log entry that took its role.
    v1::MemberInfo* self = FindOrAddMember(status.server, reply);
    self->set_state("removed");
    self->set_role("none");
    self->set_leader(false);
    self->set_active(false);
    self->set_match_index(0);
  }
  v1::MembershipInfo* membership = reply->mutable_membership();
  membership->set_lines(roster.lines);
  membership->set_version(roster.version.value());
  membership->set_target_lines(roster.target_lines);
  membership->set_changing(roster.changing);
  membership->set_stalled(roster.stalled);
  reply->set_from_leader(status.role == "leader");
  reply->set_last_index(status.last.value());
}

grpc::StatusCode ReconfigureCode(const service::ReconfigureResult& result) {
  if (result.unavailable) return grpc::StatusCode::UNAVAILABLE;
  switch (result.error) {
    case roster::Error::kOk:
      return grpc::StatusCode::OK;
    case roster::Error::kBadArguments:
      return grpc::StatusCode::INVALID_ARGUMENT;
    case roster::Error::kBadVersion:
    case roster::Error::kReconfigInProgress:
      return grpc::StatusCode::ABORTED;
    case roster::Error::kNoAuth:
      return grpc::StatusCode::PERMISSION_DENIED;
    case roster::Error::kNewConfigNoQuorum:
    case roster::Error::kReconfigDisabled:
    case roster::Error::kUnimplemented:
      return grpc::StatusCode::FAILED_PRECONDITION;
  }
  return grpc::StatusCode::INTERNAL;
}

roster::Change ChangeOf(const v1::ReconfigureRequest& request) {
  roster::Change change;
  change.joining = absl::StrJoin(request.joining(), ",");
  change.leaving = absl::StrJoin(request.leaving(), ",");
  if (!request.members().empty()) change.members = absl::StrJoin(request.members(), ",");
  if (request.from_version() != 0) change.from_version = request.from_version();
  return change;
}

}  // namespace

grpc::ServerUnaryReactor* EnsembleService::Members(grpc::CallbackServerContext* context,
                                                   const v1::MembersRequest* request, v1::MembersReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  if (Denied("Members", request->credentials(), *context, reactor)) return reactor;
  reply->set_ensemble_id_missing(process_().ensemble_id_missing);
  loop_->Post([this, reactor, reply, linearizable = request->linearizable()] {
    const auto answer = [this, reactor, reply] {
      FillMembers(*service_, reply);
      reactor->Finish(grpc::Status::OK);
    };
    if (!linearizable) return answer();
    if (service_->Status().migration.phase != service::MigrationPhase::kNone) {  // Call may be refused (Z4)
      return service_->Mirror(std::nullopt, [reactor, answer](const absl::StatusOr<service::MirrorDescription>& read) {
        if (read.ok()) return answer();
        reactor->Finish(ToStatus(read.status()));
      });
    }
    service::CallRequest barrier;
    barrier.request.operation = service::Sync{"/"};
    service_->Call(std::move(barrier), [reactor, answer](const service::Reply& synced) {
      if (synced.error == service::ErrorCode::kOk) return answer();
      reactor->Finish({grpc::StatusCode::UNAVAILABLE, synced.message});
    });
  });
  return reactor;
}

grpc::ServerUnaryReactor* EnsembleService::Reconfigure(grpc::CallbackServerContext* context,
                                                       const v1::ReconfigureRequest* request,
                                                       v1::ReconfigureReply* reply) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  if (Denied("Reconfigure", request->credentials(), *context, reactor)) return reactor;
  if (!request->members().empty() && !(request->joining().empty() && request->leaving().empty())) {
    reactor->Finish({grpc::StatusCode::INVALID_ARGUMENT, "set either members, or joining and leaving"});
    return reactor;
  }
  const GrpcCaller caller = authorizer_->CallerOf(context->peer());
  std::vector<service::Credential> credentials = caller.credentials;
  for (const auto& one : request->credentials()) credentials.push_back({one.scheme(), one.credential()});
  (void)authorizer_->LogIn(&credentials, caller.address);  // Denied has reported a failure
  service::ReconfigureRequest call;
  call.change = ChangeOf(*request);
  call.identities = service::IdentitiesOf(credentials, caller.address).value_or(access::IdentitySet());
  call.administrator = authorizer_->policy().IsAdministrator(call.identities);
  loop_->Post([this, reactor, reply, call = std::move(call)]() mutable {
    service_->Reconfigure(std::move(call), [reactor, reply](const service::ReconfigureResult& result) {
      const grpc::StatusCode code = ReconfigureCode(result);
      if (code != grpc::StatusCode::OK) return reactor->Finish({code, result.message});
      reply->set_lines(result.config.substr(0, result.config.rfind("\nversion=")));
      reply->set_version(roster::ConfigVersion(result.config));
      reactor->Finish(grpc::Status::OK);
    });
  });
  return reactor;
}

}  // namespace synod::frontdoor
