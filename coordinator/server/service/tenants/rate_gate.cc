#include "coordinator/server/service/tenants/rate_gate.h"

#include <algorithm>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/server/service/credentials.h"
#include "coordinator/server/service/tenants/rate_charge.h"

namespace synod::service {
namespace {

constexpr absl::Duration kGateTimerMin = absl::Milliseconds(1);
constexpr absl::Duration kGateRetryInterval = absl::Milliseconds(5);
// How soon a closed connection or a due heartbeat is noticed.
constexpr absl::Duration kGateCheckInterval = absl::Milliseconds(100);
constexpr absl::Duration kCallDelayMax = absl::Seconds(10);
constexpr uint64_t kGateBatchBytes = 128 << 10;  // of one session, before flow control is asked again
// A delayed client is read for as long as possible: our clients need their pings to be read, and kazoo disconnects when
// it cannot write. Ours keep half of this in flight.
constexpr uint64_t kDelayedBytesMax = 16 << 20;
constexpr uint64_t kDelayedBytesWhenShort = 32 << 10;  // while all delayed requests exceed total_bytes_max
// Clients wait for these with a short timeout, and kazoo accepts no heartbeat meanwhile.
constexpr uint8_t kFreeLoginSteps = 8;

// Curator's PersistentNode repeats a refused create at once, and each refusal is logged.
constexpr absl::Duration kRefusalPause = absl::Milliseconds(250);
// Also the least time between a refusal and the reconnect, so that a tenant at its limit is not disconnected often.
constexpr absl::Duration kLatchCheckInterval = absl::Seconds(2);

uint64_t DelayedBytes(const Request& request) { return sizeof(Request) + BytesOf(request.operation); }

// Our own clients leave a server that is silent for a second, or for 300 ms if they have a disconnect grace.
absl::Duration HeartbeatInterval(const ActiveSession& session, bool native) {
  if (!native) return session.timeout / 6;
  const bool grace = !session.read_only() && session.if_replicated()->disconnect_grace > absl::ZeroDuration();
  return std::min(session.timeout / 6, absl::Milliseconds(grace ? 100 : 400));
}

bool ChangesTenants(const Request& request) { return std::holds_alternative<Authenticate>(request.operation); }

// The ZooKeeper listener submits the steps of a SASL exchange as Unintelligible, to keep their replies in order.
bool IsLoginStep(const Operation& operation) {
  const auto* step = std::get_if<Unintelligible>(&operation);
  return std::holds_alternative<Authenticate>(operation) || (step != nullptr && step->error == tree::Error::kOk);
}

bool Repeats(const Operation& operation, const SessionDelay::Refusal& refusal) {
  const auto is_refused = [&refusal](const auto& any) {
    const auto* create = std::get_if<CreateOp>(&any);
    return create != nullptr && (!refusal.of_ephemeral || statemachine::IsEphemeral(create->mode));
  };
  const auto* multi = std::get_if<statemachine::MultiOp>(&operation);
  return multi == nullptr ? is_refused(operation) : std::ranges::any_of(multi->ops, is_refused);
}

}  // namespace

// ---- arrival ----

void RateGate::Submit(ConnectionId id, absl::Span<Request> requests, Sequence confirmed_below) {
  ClientConnection* connection = deps_.connections.Find(id);
  if (connection == nullptr || connection->if_session() == nullptr || requests.empty())
    return deps_.pipeline.Submit(id, requests, confirmed_below);
  if (deps_.config.memory_limit_bytes != 0) {
    for (const Request& request : requests)
      connection->session().delay.latch_pending |= IsCreateOfLatch(request.operation);
  }
  if (const uint64_t number = connection->session().delay.waiter; number != 0) {
    Hold(*connection, waiters_.at(number), requests);
    return deps_.pipeline.Submit(id, {}, confirmed_below);
  }
  if (!deps_.tenants.active() && !connection->session().delay.refusal)
    return deps_.pipeline.Submit(id, requests, confirmed_below);
  const absl::Duration now = Now();
  std::optional<RateReservation> reservation;
  while (!requests.empty() && !reservation) {
    size_t passed = 0;
    while (passed < requests.size() && !(reservation = Charge(*connection, requests[passed].operation, now))) {
      if (ChangesTenants(requests[passed++])) break;
    }
    deps_.pipeline.Submit(id, requests.first(passed), confirmed_below);
    requests.remove_prefix(passed);
    if (connection->closed()) return;
  }
  if (!reservation) return;
  const uint64_t number = connection->session().delay.waiter = next_number_++;
  Waiter& waiter = waiters_[number];
  waiter.connection = id;
  waiter.served_at = now;
  waiter.reservation = std::move(reservation);
  Hold(*connection, waiter, requests);
  Schedule(number, waiter, std::min(waiter.reservation->ready_at, now + kGateCheckInterval));
  ArmTimer();
}

void RateGate::Call(CallRequest&& call, CallDone done) {
  std::optional<access::IdentitySet> identities =
      deps_.tenants.active() && !stopped_ ? IdentitiesOf(call.credentials, call.address) : std::nullopt;
  if (!identities) return deps_.calls.Start(std::move(call), std::move(done));
  const absl::Duration now = Now();
  Waiter waiter;
  waiter.bytes = sizeof(Waiter) + DelayedBytes(call.request);
  auto tenancy = std::make_unique<Tenancy>();
  tenancy->Bind(&deps_.tenants, *std::move(identities), HasBrokerMark(call.credentials));
  waiter.call = DelayedCall{std::move(call), std::move(done), now, std::move(tenancy)};
  const std::optional<absl::Duration> due = ServeCall(waiter, now);
  if (!due) return;
  bytes_ += waiter.bytes;
  const uint64_t number = next_number_++;
  Schedule(number, waiters_.emplace(number, std::move(waiter)).first->second, *due);
  ArmTimer();
}

std::optional<RateReservation> RateGate::Charge(ClientConnection& connection, const Operation& operation,
                                                absl::Duration now) {
  if (std::holds_alternative<CloseSession>(operation)) return std::nullopt;
  if (uint8_t& steps = connection.session().delay.login_steps; steps < kFreeLoginSteps && IsLoginStep(operation)) {
    ++steps;
    const auto* login = std::get_if<Authenticate>(&operation);
    return login == nullptr ? std::nullopt : DelayOfLogin(connection, *login, now);
  }
  std::optional<RateReservation> reservation = Charge(connection.tenancy(), operation, now);
  std::optional<SessionDelay::Refusal>& refusal = connection.session().delay.refusal;
  if (!refusal || !Repeats(operation, *refusal)) return reservation;
  const absl::Duration retry_at = refusal->at + kRefusalPause;
  refusal.reset();
  if (now >= retry_at) return reservation;
  if (!reservation) reservation.emplace();
  reservation->ready_at = std::max(reservation->ready_at, retry_at);
  return reservation;
}

// A ZooKeeper client opens its session before it says who it is, so the session waits for its tenant's rate here. A
// client waits for its login only for its timeout divided by the number of its hosts.
std::optional<RateReservation> RateGate::DelayOfLogin(ClientConnection& connection, const Authenticate& login,
                                                      absl::Duration now) {
  const ReplicatedSession* session = connection.session().if_replicated();
  if (session == nullptr || session->resumed || connection.options().numbers_own_writes) return std::nullopt;
  Tenancy joined;
  joined.Bind(&deps_.tenants, connection.tenancy().identities(), /*broker=*/false);
  joined.AddIdentities(Prove(login.credential).value_or(access::IdentitySet()));
  absl::Duration delay;
  for (const Tenancy::Share& share : joined.shares()) {
    if (share.resource != access::Resource::kRequests ||
        std::ranges::contains(connection.tenancy().shares(), share.tenant, &Tenancy::Share::tenant))
      continue;
    TenantAccount& account = share.account();
    account.Refill(now);
    if (account.balance >= 0) continue;
    joined.RecordHit(share);
    delay = std::max(delay, absl::Seconds(-account.balance / static_cast<double>(*account.limit)));
  }
  if (delay == absl::ZeroDuration()) return std::nullopt;
  RateReservation reservation;
  reservation.ready_at = now + std::min(delay, connection.session().timeout / 16);
  return reservation;
}

std::optional<RateReservation> RateGate::Charge(Tenancy& tenancy, const Operation& operation, absl::Duration now) {
  if (!tenancy.has_rate()) return std::nullopt;
  const RateCharge charge = RateChargeOf(operation, deps_.host.state_machine->tree());
  return tenancy.Reserve(charge.requests, charge.write_bytes, now);
}

void RateGate::Hold(ClientConnection& connection, Waiter& waiter, absl::Span<Request> requests) {
  for (Request& request : requests) {
    const uint64_t bytes = DelayedBytes(request);
    waiter.bytes += bytes;
    bytes_ += bytes;
    waiter.requests.push_back(std::move(request));
  }
  UpdateFlow(connection, waiter);
}

void RateGate::UpdateFlow(ClientConnection& connection, const Waiter& waiter) {
  SessionDelay& delay = connection.session().delay;
  delay.full = waiter.bytes > (bytes_ > deps_.config.total_bytes_max ? kDelayedBytesWhenShort : kDelayedBytesMax);
  if (waiter.requests.empty()) delay.waiter = 0;
  deps_.flow.OnDelayChanged(connection);
}

// ---- waiting ----

void RateGate::Schedule(uint64_t number, Waiter& waiter, absl::Duration due) {
  waiter.due = due;
  schedule_.emplace(due, number);
}

void RateGate::ArmTimer() {
  if (schedule_.empty()) return;
  const absl::Duration now = Now();
  const absl::Duration at = std::max(schedule_.begin()->first, now + kGateTimerMin);
  if (at >= timer_at_) return;
  timer_at_ = at;
  deps_.host.loop->PostAfter(at - now, deps_.scope.Bind([this, at] {
    if (at == timer_at_) OnTimer();
  }));
}

void RateGate::OnTimer() {
  timer_at_ = absl::InfiniteDuration();
  const absl::Duration now = Now();
  while (!schedule_.empty() && schedule_.begin()->first <= now) {
    const uint64_t number = schedule_.extract(schedule_.begin()).value().second;
    Waiter& waiter = waiters_.at(number);
    if (const std::optional<absl::Duration> due = waiter.call ? ServeCall(waiter, now) : ServeSession(waiter, now)) {
      Schedule(number, waiter, std::max(*due, now + kGateTimerMin));
    } else {
      bytes_ -= waiter.bytes;
      waiters_.erase(number);
    }
  }
  ArmTimer();
}

std::optional<absl::Duration> RateGate::ServeSession(Waiter& waiter, absl::Duration now) {
  ClientConnection* connection = deps_.connections.Find(waiter.connection);
  const bool room = connection != nullptr && HasRoom(*connection, waiter, now);
  if (room) PassDueRequests(*connection, waiter, now);
  if (connection == nullptr || connection->closed()) {
    Refund(waiter);
    return std::nullopt;
  }
  UpdateFlow(*connection, waiter);
  if (waiter.requests.empty()) return std::nullopt;
  SendHeartbeat(*connection, waiter, now);
  const absl::Duration ready_at = waiter.reservation ? waiter.reservation->ready_at : now;
  return std::clamp(ready_at, room ? now : now + kGateRetryInterval, now + kGateCheckInterval);
}

// The gate stands in for the socket, so it holds requests back whenever the socket would not be read.
bool RateGate::HasRoom(ClientConnection& connection, Waiter& waiter, absl::Duration now) {
  // The gRPC listener bounds the unanswered reads itself.
  if (connection.options().numbers_own_writes || connection.client().HasRoomForReplay()) {
    waiter.full_since.reset();
    return !deps_.flow.Congested(connection);
  }
  if (!waiter.full_since) waiter.full_since = now;
  if (now - *waiter.full_since >= connection.session().timeout) {
    deps_.lifecycle.Close(connection, CloseReason::kOverloaded,
                          "the client did not read its replies within the session timeout");
  }
  return false;
}

void RateGate::PassDueRequests(ClientConnection& connection, Waiter& waiter, absl::Duration now) {
  std::vector<Request> batch;
  const uint64_t before = waiter.bytes;
  while (!waiter.requests.empty() && before - waiter.bytes < kGateBatchBytes &&
         (batch.empty() || !ChangesTenants(batch.back()))) {
    if (!waiter.reservation) waiter.reservation = Charge(connection, waiter.requests.front().operation, now);
    if (waiter.reservation && waiter.reservation->ready_at > now) break;
    waiter.reservation.reset();
    const uint64_t bytes = DelayedBytes(batch.emplace_back(std::move(waiter.requests.front())));
    waiter.requests.pop_front();
    waiter.bytes -= bytes;
    bytes_ -= bytes;
  }
  if (batch.empty()) return;
  waiter.served_at = now;
  deps_.pipeline.Submit(connection.id(), absl::MakeSpan(batch), Sequence(0));
}

// To a ZooKeeper client any reply means that its session is alive, so its heartbeat is a ping that the leader confirms
// (S6). A gRPC client draws that conclusion only from the number of one of its own pings.
void RateGate::SendHeartbeat(ClientConnection& connection, Waiter& waiter, absl::Duration now) {
  const ActiveSession& session = connection.session();
  const bool native = connection.options().numbers_own_writes;
  if (now - waiter.served_at < HeartbeatInterval(session, native)) return;
  waiter.served_at = now;
  if (native) return deps_.responder.Pong(connection, 0);
  deps_.pipeline.Ping(connection.id(), 0);
}

// A call gets no heartbeat, and the service does not learn when its caller gives up. So its delay is bounded.
std::optional<absl::Duration> RateGate::ServeCall(Waiter& waiter, absl::Duration now) {
  DelayedCall& call = *waiter.call;
  if (!waiter.reservation) waiter.reservation = Charge(*call.tenancy, call.request.request.operation, now);
  if (!waiter.reservation || waiter.reservation->ready_at <= now) {
    deps_.calls.Start(std::move(call.request), std::move(call.done));
    return std::nullopt;
  }
  const bool room = bytes_ <= deps_.config.total_bytes_max;
  if (room && waiter.reservation->ready_at - call.since <= kCallDelayMax) return waiter.reservation->ready_at;
  Reply reply;
  reply.id = call.request.request.id;
  reply.operation = static_cast<uint8_t>(call.request.request.operation.index());
  reply.zxid = deps_.host.state_machine->last_zxid();
  reply.error = ErrorCode::kOverloaded;
  reply.message = absl::StrCat("the tenant ", waiter.reservation->tenant, " is over its limit of ",
                               std::string(access::ResourceName(waiter.reservation->resource)),
                               " a second; send less, or ask an administrator to raise the limit");
  Refund(waiter);
  call.done(std::move(reply));
  return std::nullopt;
}

void RateGate::Refund(Waiter& waiter) {
  if (waiter.reservation) deps_.tenants.Refund(*waiter.reservation);
  waiter.reservation.reset();
}

// ---- changes ----

// It is called while a command is applied, so it only reschedules.
void RateGate::SetLimits(std::shared_ptr<const access::TenantLimits> limits) {
  for (const auto& [due, number] : std::exchange(schedule_, {})) {
    Refund(waiters_.at(number));
    Schedule(number, waiters_.at(number), Now());
  }
  deps_.tenants.SetLimits(std::move(limits));
  ever_limited_ |= deps_.tenants.active();
  ArmTimer();
}

void RateGate::ReconnectRefusedLatches(absl::Duration now) {
  const uint64_t memory_limit = deps_.config.memory_limit_bytes;
  if ((!ever_limited_ && memory_limit == 0) || now - latches_checked_at_ < kLatchCheckInterval) return;
  latches_checked_at_ = now;
  if (memory_limit != 0 && deps_.host.state_machine->memory_bytes() > memory_limit) return;
  const auto is_full = [this](const Tenancy::Share& share) {
    return share.resource == access::Resource::kEphemerals &&
           deps_.host.state_machine->EphemeralsOfTenant(share.tenant->name) >= *share.account().limit;
  };
  deps_.connections.ForEach([&](ClientConnection& connection) {
    if (connection.if_session() == nullptr) return;
    const std::optional<absl::Duration> refused = connection.session().delay.latch_refused;
    if (!refused || now - *refused < kLatchCheckInterval || std::ranges::any_of(connection.tenancy().shares(), is_full))
      return;
    deps_.lifecycle.Close(connection, CloseReason::kResume, "there is room now for the znode of its LeaderLatch");
  });
}

void RateGate::Stop() {
  stopped_ = true;
  schedule_.clear();
  bytes_ = 0;
  for (auto& [number, waiter] : std::exchange(waiters_, {})) {
    if (waiter.call) deps_.calls.Start(std::move(waiter.call->request), std::move(waiter.call->done));
  }
}

void RateGate::CheckInvariants() const {
  uint64_t bytes = 0;
  for (const auto& [number, waiter] : waiters_) {
    SYNOD_CHECK(schedule_.contains({waiter.due, number}) && waiter.call.has_value() == waiter.requests.empty());
    uint64_t held = 0;
    for (const Request& request : waiter.requests) held += DelayedBytes(request);
    SYNOD_CHECK(waiter.call || held == waiter.bytes);
    bytes += waiter.bytes;
  }
  SYNOD_CHECK_EQ(bytes, bytes_);
  SYNOD_CHECK_EQ(schedule_.size(), waiters_.size());
  SYNOD_CHECK(schedule_.empty() || timer_at_ != absl::InfiniteDuration());
  deps_.connections.InspectSessions([this](ConnectionId id, const ActiveSession& session) {
    SYNOD_CHECK(session.delay.waiter == 0 ? !session.delay.full : waiters_.at(session.delay.waiter).connection == id);
  });
}

}  // namespace synod::service
