#include "coordinator/server/service/admin/roster_changes.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/server_number.h"
#include "coordinator/server/service/admin/audit_records.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/config_node.h"

namespace synod::service {
namespace {

constexpr size_t kMaxRosterRequests = 256;
// With more requests waiting, a caller without permission is refused at once, which leaves room for administrators.
constexpr size_t kMaxUnauthorizedRequests = 32;
// For the target to be logged, and afterwards for each absence of a leader.
constexpr absl::Duration kRosterRequestTimeout = absl::Seconds(10);

bool MayChangeRoster(const ReconfigureRequest& request, const statemachine::StateMachine& state) {
  return request.administrator || statemachine::MayWriteConfigNode(state.tree(), state.CallerOf(request.identities));
}

audit::Record ReconfigRecord(const ReconfigureRequest& request, audit::Result result) {
  audit::Record record = AuditRecord("reconfig", result, request.identities);
  record.resource = statemachine::kConfigPath;
  const roster::Change& change = request.change;
  record.detail = change.members ? absl::StrCat("members: ", *change.members)
                                 : absl::StrCat("joining: ", change.joining, "; leaving: ", change.leaving);
  return record;
}

}  // namespace

template <typename Visit>
void RosterChanges::ForEach(Visit visit) {
  std::vector<uint64_t> ids;
  ids.reserve(calls_.size());
  for (const auto& [id, call] : calls_) ids.push_back(id);
  for (const uint64_t id : ids) {
    if (const auto found = calls_.find(id); found != calls_.end()) visit(id, found->second);
  }
}

void RosterChanges::Start(ReconfigureRequest request, Done done) {
  const uint64_t id = deps_.leader.NextRequestNumber();
  Call& call = calls_[id];
  call.request = std::move(request);
  call.done = std::move(done);
  call.since = deps_.clock.Monotonic();
  if (const ClientConnection* connection = deps_.connections.Find(call.request.connection)) {
    const ActiveSession* session = connection->if_session();
    if (session != nullptr) call.request.identities = CurrentIdentities(*session, deps_.state);
  }
  if (!deps_.leader.running()) return GiveUp(id, "the server is starting or shutting down");
  if (!deps_.config.reconfig_enabled) return Plan(id);  // which refuses it
  if (!deps_.leader.refusal().empty()) return GiveUp(id, deps_.leader.refusal());
  if (calls_.size() > kMaxUnauthorizedRequests && !MayChangeRoster(call.request, deps_.state))
    return Refuse(id, roster::Error::kNoAuth, "changing the membership requires an administrator");
  if (calls_.size() > kMaxRosterRequests) return GiveUp(id, "too many membership requests are waiting; retry later");
  if (deps_.leader.available()) StartBarrier(id);
}

void RosterChanges::StartBarrier(uint64_t id) {
  calls_.at(id).needs_barrier = false;
  deps_.leader.ReadBarrier([this, id](bool passed) {
    const auto found = calls_.find(id);
    if (found == calls_.end() || found->second.change != Zxid(0)) return;
    Call& call = found->second;
    if (!passed) {
      call.needs_barrier = true;
    } else if (call.command.empty()) {
      Plan(id);
    } else {
      Submit(call);
    }
  });
}

void RosterChanges::Plan(uint64_t id) {
  Call& call = calls_.at(id);
  const statemachine::StateMachine& state = deps_.state;
  const auto current = roster::ParseRoster(state.Setting(statemachine::kMembershipSetting).value_or(""));
  if (!current.ok()) {
    return Refuse(id, roster::Error::kBadArguments,
                  absl::StrCat("cannot read the current roster: ", current.status().message()));
  }
  // A new ensemble's first leader has yet to publish its server lines.
  const auto publishes = [](const auto& setting) {
    return setting.first == statemachine::kMembershipSetting && !setting.second.empty();
  };
  if (deps_.config.reconfig_enabled && current->empty() &&
      std::any_of(deps_.config.settings.begin(), deps_.config.settings.end(), publishes)) {
    call.needs_barrier = true;
    return;
  }
  const auto before = statemachine::RosterState::Decode(state.EncodedRoster());
  roster::Conditions conditions;
  conditions.enabled = deps_.config.reconfig_enabled;
  conditions.authorized = MayChangeRoster(call.request, state);
  conditions.in_progress = before.changing() && !before.stalled;
  conditions.standalone_enabled = deps_.config.standalone_enabled;
  conditions.version = statemachine::ConfigNodeVersion(state.tree()).value();
  roster::Plan plan = roster::PlanChange(*current, call.request.change, conditions);
  if (plan.error != roster::Error::kOk) return Refuse(id, plan.error, std::move(plan.message));
  if (deps_.host.audit != nullptr && call.audit_line != AuditLine::kSynced) return SyncAuditLine(id);

  call.origin = deps_.leader.NextRequestNumber();
  statemachine::Command command;
  command.identities = call.request.identities;
  command.max_data_bytes = deps_.config.max_data_bytes;
  command.origin = deps_.leader.OriginOf(call.origin);
  command.operation = statemachine::ChangeRosterOp{roster::FormatRoster(plan.target), Zxid(conditions.version),
                                                   before.revision, call.request.administrator};
  command.version = statemachine::ChangeRosterOp::kTraits.version;
  call.command = statemachine::EncodeCommand(command);
  Submit(call);
}

// A17. Only for a request that passed every check, so that strangers cannot cause syncs. It is planned again
// afterwards.
void RosterChanges::SyncAuditLine(uint64_t id) {
  Call& call = calls_.at(id);
  if (std::exchange(call.audit_line, AuditLine::kSyncing) == AuditLine::kSyncing) return;
  auto proceed = deps_.scope.Bind([this, id](const absl::Status& synced) {
    const auto found = calls_.find(id);
    if (found == calls_.end()) return;
    if (!synced.ok()) return GiveUp(id, std::string(synced.message()));
    found->second.audit_line = AuditLine::kSynced;
    found->second.needs_barrier = true;
  });
  deps_.host.audit->WriteSynced(ReconfigRecord(call.request, audit::Result::kInvoked),
                                [loop = deps_.host.loop, proceed](const absl::Status& synced) {
                                  loop->Post([proceed = proceed, synced]() mutable { proceed(synced); });
                                });
}

void RosterChanges::Submit(Call& call) {
  if (!deps_.leader.available() || !deps_.leader.Submit(call.command)) call.needs_barrier = true;
}

void RosterChanges::OnCommandWhileWaiting(const statemachine::Command& command, const statemachine::Outcome& outcome) {
  const bool own = deps_.leader.IsOwn(command.origin);
  const bool succeeded = outcome.error == tree::Error::kOk;
  const bool new_target = succeeded && std::holds_alternative<statemachine::ChangeRosterOp>(command.operation);
  const auto* settled = succeeded ? std::get_if<statemachine::SettleRosterOp>(&command.operation) : nullptr;
  if (!own && !new_target && settled == nullptr) return;
  ForEach([&](uint64_t id, const Call& call) {
    if (call.change == Zxid(0)) {
      if (own && command.origin.request == call.origin) OnOutcome(id, command, outcome);
    } else if (new_target) {
      GiveUp(id, "the change stalled, and another request superseded it");
    } else if (settled != nullptr) {
      OnResult(id, *settled);
    }
  });
}

void RosterChanges::OnOutcome(uint64_t id, const statemachine::Command& command, const statemachine::Outcome& outcome) {
  Call& call = calls_.at(id);
  if (outcome.error == tree::Error::kOk) {
    call.change = outcome.zxid;
  } else if (std::holds_alternative<statemachine::RefusedOp>(command.operation)) {
    Refuse(id, roster::Error::kNewConfigNoQuorum, ExplainVersionRefusal());
  } else {
    // The roster or its ACL changed after the request was checked, so it is checked again.
    call.command.clear();
    call.origin = 0;
    call.needs_barrier = true;
  }
}

void RosterChanges::OnResult(uint64_t id, const statemachine::SettleRosterOp& settled) {
  if (settled.result == statemachine::ChangeResult::kStalled) return;
  if (settled.result == statemachine::ChangeResult::kWithdrawn) {
    return Refuse(id, roster::Error::kNewConfigNoQuorum,
                  "the change was withdrawn: no majority of the new roster's voters connected and caught up within 30 "
                  "s; start them and check their addresses");
  }
  ReconfigureResult result;
  std::optional<std::string_view> text;
  const tree::Error error =
      deps_.state.tree().GetData(access::Caller::Unrestricted(), statemachine::kConfigPath, &text, &result.stat);
  SYNOD_CHECK(error == tree::Error::kOk);
  result.config = text.value_or("");
  Finish(id, std::move(result));
}

std::string RosterChanges::ExplainVersionRefusal() const {
  const node::NodeStatus status = deps_.leader.node().Status();
  const std::string message = absl::StrCat(
      "the first online membership change raises the state-machine version to ", statemachine::kOperationsVersion,
      ", so every server must be upgraded and connected, except those that are down and that the change removes or "
      "moves to another address");
  std::string missing;
  for (const node::Seed& seed : status.roster.servers) {
    if (seed.server == deps_.leader.node().self() ||
        std::binary_search(status.connected.begin(), status.connected.end(), seed.server)) {
      continue;
    }
    absl::StrAppend(&missing, "; server ", ServerNumber(seed.server), " is not connected");
  }
  if (!missing.empty()) return message + missing;
  return absl::StrCat(message, "; all are connected, so one runs an older release: the log of server ",
                      ServerNumber(deps_.leader.node().self()), " or of the leader names it");
}

// The barrier shows whether an earlier leader logged the command.
void RosterChanges::OnLeaderAvailable() {
  ForEach([this](uint64_t id, const Call& call) {
    if (call.change == Zxid(0)) StartBarrier(id);
  });
}

void RosterChanges::OnSnapshotInstalled() {
  const Zxid running = statemachine::RosterState::Decode(deps_.state.EncodedRoster()).change;
  ForEach([&](uint64_t id, const Call& call) {
    const bool still_running = call.change != Zxid(0) && call.change == running;
    if (!call.command.empty() && !still_running) GiveUp(id, "this server caught up from a snapshot");
  });
}

void RosterChanges::Sweep(absl::Duration now) {
  ForEach([&](uint64_t id, const Call& call) {
    if (call.change != Zxid(0)) {
      if (deps_.leader.UnavailableFor(kRosterRequestTimeout, now)) GiveUp(id, "this server has no leader");
    } else if (now - call.since >= kRosterRequestTimeout ||
               (call.command.empty() && deps_.leader.UnavailableFor(deps_.config.hold_max, now))) {
      GiveUp(id, "timed out waiting for a quorum");
    } else if (call.needs_barrier && deps_.leader.available()) {
      StartBarrier(id);
    }
  });
}

void RosterChanges::FailAllForShutdown() {
  ForEach([this](uint64_t id, const Call&) { GiveUp(id, "the server is shutting down"); });
}

void RosterChanges::Refuse(uint64_t id, roster::Error error, std::string message) {
  ReconfigureResult result;
  result.error = error;
  result.message = std::move(message);
  Finish(id, std::move(result));
}

void RosterChanges::GiveUp(uint64_t id, const std::string& why) {
  ReconfigureResult result;
  result.error = roster::Error::kNewConfigNoQuorum;
  result.unavailable = true;
  result.message = why;
  if (!calls_.at(id).command.empty()) result.message += "; 'synod ensemble members' shows what became of the change";
  Finish(id, std::move(result));
}

void RosterChanges::Finish(uint64_t id, ReconfigureResult result) {
  auto call = calls_.extract(id);
  result.zxid = deps_.state.last_zxid();
  if (deps_.host.audit != nullptr) {
    audit::Record record = ReconfigRecord(call.mapped().request, audit::Result::kSuccess);
    if (result.error != roster::Error::kOk) {
      record.result = result.error == roster::Error::kNoAuth ? audit::Result::kDenied : audit::Result::kFailure;
      record.detail = absl::StrCat(result.message, "; ", record.detail);
    }
    record.zxid = result.zxid.value();
    deps_.host.audit->Write(std::move(record));
  }
  call.mapped().done(std::move(result));
}

}  // namespace synod::service
