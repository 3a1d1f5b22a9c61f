// Writes the audit lines for the requests that this server took (A17).
#pragma once

#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "coordinator/runtime/audit/record.h"
#include "coordinator/server/service/connection_table.h"
#include "coordinator/server/service/leader/leader_channel.h"
#include "coordinator/server/service/service.h"

namespace synod::service {

// Writes are audited when they are applied, not when they are answered, so a client cannot hide one by disconnecting.
// Every method does nothing while auditing is off.
// Invariant: of all servers, only the one that granted a session's current generation has it in `granted_`.
class Auditor {
 public:
  struct Dependencies {
    const ServiceDependencies& host;
    const statemachine::StateMachine& state;
    const LeaderChannel& leader;
  };
  explicit Auditor(const Dependencies& deps) : deps_(deps), sink_(deps.host.audit) {}

  // As in statemachine::ApplyObserver.
  void OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome,
                 const std::vector<tree::Event>& events) {
    if (sink_ != nullptr) AuditCommand(command, outcome, events);
  }
  void OnSessionEnded(SessionId session, bool expired);
  void OnInstalled();

  // A read was answered. Only denials are audited. `session` is 0 for a unary call.
  void OnRead(const Operation& operation, const Reply& reply, const access::IdentitySet& caller, SessionId session);
  void OnRead(const Operation& operation, const Reply& reply, const ActiveSession& session) {
    if (sink_ != nullptr) OnRead(operation, reply, CurrentIdentities(session, deps_.state), session.id);
  }
  // A session began or got more identities. `caller` are all that it has now.
  void OnLogin(const access::IdentitySet& caller, SessionId session, std::string_view detail);
  void OnLoginRefused(std::string_view address, SessionId session, std::string_view why);

 private:
  void AuditCommand(const statemachine::Command& command, const statemachine::Outcome& outcome,
                    const std::vector<tree::Event>& events);
  void AuditGrant(const statemachine::Command& command, const statemachine::SessionGrant& grant,
                  const access::IdentitySet& caller, std::string_view detail);
  void AuditClientCommand(const statemachine::Command& command, const statemachine::Outcome& outcome);
  void AuditEphemerals(SessionId session, const std::vector<tree::Event>& events);
  bool TookRequest(const statemachine::Command& command) const;
  bool Leading() const;
  const access::IdentitySet& IdentitiesOfSession(SessionId session) const;

  struct EndedSession {
    SessionId id;
    bool expired = false;
    access::IdentitySet identities;
  };

  const Dependencies deps_;
  audit::Sink* const sink_;
  absl::btree_map<SessionId, OwnerGeneration> granted_;
  EndedSession ended_;  // by the command that is being applied; the state has forgotten it
};

}  // namespace synod::service
