// Delays the requests of tenants that are over their rate (L17).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/server/service/session_pipeline.h"
#include "coordinator/server/service/tenants/tenant_table.h"
#include "coordinator/server/service/unary_calls.h"

namespace synod::service {

// Every request passes here before it enters a session's queue or becomes a unary call, so delayed requests are in none
// of the budgets that all clients share. Pings and confirmations are not delayed. Only the first delayed request of a
// session is charged, which reserves its time; so the sessions of a tenant take turns.
// Invariants: requests pass in the order sent; every waiter has a request and is scheduled once; every call is
// answered.
class RateGate {
 public:
  struct Dependencies {
    const ServiceConfig& config;
    const ServiceDependencies& host;
    const TaskScope& scope;
    ConnectionTable& connections;
    TenantTable& tenants;
    FlowControl& flow;
    ConnectionLifecycle& lifecycle;
    SessionResponder& responder;
    SessionPipeline& pipeline;
    UnaryCalls& calls;
  };
  explicit RateGate(const Dependencies& deps) : deps_(deps) {}

  // As in Service.
  void Submit(ConnectionId id, absl::Span<Request> requests, Sequence confirmed_below);
  void Call(CallRequest&& call, CallDone done);

  // Gives the TenantTable new limits, under which everything that waits is charged again.
  void SetLimits(std::shared_ptr<const access::TenantLimits> limits);
  // Call periodically. Curator's LeaderLatch gives up after a refusal, and tries again only when it has reconnected.
  // So this disconnects such a client once its tenant and the tree have room.
  void ReconnectRefusedLatches(absl::Duration now);
  // Call after the connections are closed and the LeaderChannel has stopped, so that UnaryCalls fails the delayed
  // calls.
  void Stop();

  void CheckInvariants() const;

 private:
  struct DelayedCall {
    CallRequest request;
    CallDone done;
    absl::Duration since;
    std::unique_ptr<Tenancy> tenancy;
  };
  struct Waiter {
    ConnectionId connection;  // 0 for a call
    std::deque<Request> requests;
    std::optional<DelayedCall> call;
    uint64_t bytes = 0;
    std::optional<RateReservation> reservation;  // of the first request
    absl::Duration due;
    absl::Duration served_at;                  // of its last request or heartbeat
    std::optional<absl::Duration> full_since;  // the client has not read its replies
  };

  absl::Duration Now() const { return deps_.host.clock->Monotonic(); }
  // nullopt: the request may pass now.
  std::optional<RateReservation> Charge(ClientConnection& connection, const Operation& operation, absl::Duration now);
  std::optional<RateReservation> Charge(Tenancy& tenancy, const Operation& operation, absl::Duration now);
  std::optional<RateReservation> DelayOfLogin(ClientConnection& connection, const Authenticate& login,
                                              absl::Duration now);
  void Hold(ClientConnection& connection, Waiter& waiter, absl::Span<Request> requests);
  void UpdateFlow(ClientConnection& connection, const Waiter& waiter);

  void Schedule(uint64_t number, Waiter& waiter, absl::Duration due);
  void ArmTimer();
  void OnTimer();
  // These return when the waiter is due again; nullopt: it is finished.
  std::optional<absl::Duration> ServeSession(Waiter& waiter, absl::Duration now);
  std::optional<absl::Duration> ServeCall(Waiter& waiter, absl::Duration now);
  bool HasRoom(ClientConnection& connection, Waiter& waiter, absl::Duration now);
  void PassDueRequests(ClientConnection& connection, Waiter& waiter, absl::Duration now);
  void SendHeartbeat(ClientConnection& connection, Waiter& waiter, absl::Duration now);
  void Refund(Waiter& waiter);

  const Dependencies deps_;
  std::map<uint64_t, Waiter> waiters_;  // by number
  std::set<std::pair<absl::Duration, uint64_t>> schedule_;
  bool stopped_ = false;
  bool ever_limited_ = false;  // a session may still remember a refusal when the last limit is gone
  absl::Duration latches_checked_at_;
  uint64_t next_number_ = 1;
  uint64_t bytes_ = 0;  // of all waiters
  absl::Duration timer_at_ = absl::InfiniteDuration();
};

}  // namespace synod::service
