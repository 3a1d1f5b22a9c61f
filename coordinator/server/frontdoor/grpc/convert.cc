#include "coordinator/server/frontdoor/grpc/convert.h"

#include <iterator>
#include <utility>

#include "absl/strings/str_format.h"
#include "coordinator/base/server_number.h"
#include "coordinator/server/frontdoor/grpc/wire_enums.h"

namespace synod::frontdoor {

service::Request FromProto(v1::Request* in) {
  service::Request request;
  request.id = in->id();
  request.sequence = Sequence(in->sequence());
  const bool write = in->sequence() != 0;
  if (!ParseWire(in->strength(), &request.strength)) {
    service::Unintelligible unknown;
    unknown.write = write;
    unknown.message = "unknown consistency level in the field \"strength\"";
    request.operation = std::move(unknown);
    return request;
  }
  request.operation = OperationFromProto(in, write);
  return request;
}

std::vector<service::Credential> FromProto(google::protobuf::RepeatedPtrField<v1::Credential>* in) {
  std::vector<service::Credential> credentials;
  credentials.reserve(static_cast<size_t>(in->size()));
  for (v1::Credential& credential : *in) {
    credentials.push_back({std::move(*credential.mutable_scheme()), std::move(*credential.mutable_credential())});
  }
  return credentials;
}

std::optional<service::ConnectRequest> FromProto(v1::Connect* in) {
  service::ConnectRequest request;
  request.session = SessionId(in->session_id());
  request.password = std::move(*in->mutable_password());
  request.timeout = absl::Milliseconds(in->timeout_ms());
  request.last_zxid = Zxid(in->last_zxid());
  request.disconnect_grace = absl::Milliseconds(in->disconnect_grace_ms());
  request.confirmed_below = Sequence(in->confirmed_below());
  request.credentials = FromProto(in->mutable_credentials());
  request.rearm.reserve(static_cast<size_t>(in->rearm_size()));
  for (v1::WatchSet& watch : *in->mutable_rearm()) {
    service::WatchKind kind = {};
    if (!ParseWire(watch.kind(), &kind)) return std::nullopt;
    request.rearm.push_back(
        {std::move(*watch.mutable_path()), kind, service::Cursor{Zxid(watch.since_zxid()), watch.since_ordinal()}});
  }
  return request;
}

service::CallRequest FromProto(v1::CallRequest* in, std::string address) {
  service::CallRequest call;
  call.request = FromProto(in->mutable_request());
  call.last_zxid = Zxid(in->last_zxid());
  call.credentials = FromProto(in->mutable_credentials());
  call.address = std::move(address);
  return call;
}

service::WatchStreamRequest FromProto(v1::WatchRequest* in, std::string address) {
  service::WatchStreamRequest request;
  request.path = std::move(*in->mutable_path());
  request.recursive = in->recursive();
  if (in->has_after()) request.after = service::Cursor{Zxid(in->after().zxid()), in->after().ordinal()};
  request.with_data = in->with_data();
  request.resumed = in->resumed();
  request.credentials = FromProto(in->mutable_credentials());
  request.address = std::move(address);
  if (in->progress_ms() != 0) request.progress = absl::Milliseconds(in->progress_ms());
  request.except.assign(std::make_move_iterator(in->mutable_except()->begin()),
                        std::make_move_iterator(in->mutable_except()->end()));
  return request;
}

void ToProto(const service::ConnectResult& result, v1::Connected* out) {
  out->set_session_id(result.session.value());
  out->set_password(result.password);
  out->set_timeout_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(result.timeout)));
  out->set_disconnect_grace_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(result.disconnect_grace)));
  out->set_generation(result.generation.value());
  out->set_last_applied_sequence(result.last_applied.value());
  out->set_zxid(result.zxid.value());
  out->set_server_id(ServerNumber(result.server));
  out->set_max_data_bytes(result.max_data_bytes);
  out->set_max_outstanding(result.max_outstanding);
}

std::string Hex(uint64_t value) { return absl::StrFormat("%016x", value); }

void ToProto(const service::ServerStatus& status, v1::StatusReply* out) {
  out->set_server_id(ServerNumber(status.server));
  out->set_role(status.role);
  out->set_term(status.term.value());
  out->set_leader_id(ServerNumber(status.leader));
  out->set_leader_known(status.leader != ServerId(0));
  out->set_ready(status.ready);
  out->set_not_serving_reason(status.refusal);
  out->set_commit_index(status.commit.value());
  out->set_applied_index(status.applied.value());
  out->set_last_index(status.last.value());
  out->set_snapshot_index(status.snapshot.value());
  out->set_zxid(status.zxid.value());
  out->set_znodes(status.znodes);
  out->set_sessions(status.sessions);
  out->set_ephemerals(status.ephemerals);
  out->set_history_floor(status.history_floor.value());
  out->set_watches(status.watches);
  out->set_connections(status.connections);
  out->set_memory_bytes(status.memory_bytes);
  out->set_log_bytes(status.log_bytes);
  out->set_snapshot_bytes(status.snapshot_bytes);
  out->set_ensemble_id(Hex(status.ensemble.value()));
  out->set_lineage_id(Hex(status.lineage.value()));
  out->set_state_machine_version(status.state_machine_version);
  out->set_damaged_records(status.damaged_records);
}

void ToProto(const service::MemberStatus& member, v1::MemberInfo* out) {
  out->set_server_id(ServerNumber(member.server));
  out->set_storage_id(Hex(member.storage.value()));
  out->set_role(member.role);
  out->set_address(member.address);
  out->set_leader(member.leader);
  out->set_connected(member.connected);
  out->set_active(member.active);
  out->set_match_index(member.match.value());
}

}  // namespace synod::frontdoor
