// Reads that wait for their turn, so that no client stalls the others (L12).
//
// A small read never waits for other clients, unless its own client was just answered a whole slice. A large one is
// answered in one piece, from one state, when ReadScheduler lets it.
#include <algorithm>
#include <memory>
#include <utility>

#include "coordinator/service/read_cost.h"
#include "coordinator/service/service_impl.h"

namespace synod::service {

std::optional<uint64_t> Service::Impl::AdmitRead(Link* link, const Operation& operation) {
  const uint64_t cost = EstimateCost(operation, deps.state_machine->tree());
  if (std::exchange(link->turn, Link::Turn::kNone) == Link::Turn::kGranted) return cost;
  if (burst < config.read_slice && (IsSmallRead(cost) || read_line.idle())) return cost;
  JoinLine(link, std::max(cost, burst));
  return std::nullopt;
}

void Service::Impl::AnswerAdmitted(Link* link, const SessionQueue::Item& item, const Operation& operation,
                                   uint64_t cost, absl::Duration now) {
  const bool timed = !IsSmallRead(cost) && !serving_line;  // ServeLine accounts for whole turns
  const absl::Duration began = timed ? Now() : now;
  const uint64_t before = burst;
  if (item.kind == SessionQueue::Kind::kWrite || item.kind == SessionQueue::Kind::kRepeat) {
    AnswerFromTable(link, item, item.kind == SessionQueue::Kind::kRepeat);
  } else if (link->read_only) {
    AnswerReadOnly(link, item, operation, now);
  } else {
    AnswerRead(link, item, operation, now);
  }
  burst = std::max(burst, before + cost);
  if (!timed) return;
  read_line.Spend(burst - before, Now() - began);
  PauseReadsIfDue();
}

void Service::Impl::AdmitUnaryRead(UnaryCall* call) {
  const uint64_t cost = EstimateCost(call->call.request.operation, deps.state_machine->tree());
  if (IsSmallRead(cost)) return AnswerUnaryRead(call);
  const absl::Duration now = Now();
  if (read_line.idle()) {
    burst = 0;
    AnswerUnaryRead(call);
    read_line.Spend(std::max(cost, burst), Now() - now);
  } else {
    call->waiting = UnaryCall::Waiting::kTurn;
    call->deadline = now + config.unary_read_wait;
    read_line.AddCall(call->number, call->call.address, cost);
  }
  PauseReadsIfDue();
}

void Service::Impl::JoinLine(Link* link, uint64_t cost) {
  link->turn = Link::Turn::kInLine;
  read_line.AddConnection(link->id, cost, &link->read_tag);
  PauseReadsIfDue();
}

// A timer rather than a posted task: the loop flushes its sockets only when it runs out of tasks or has run many.
void Service::Impl::PauseReadsIfDue() {
  const std::optional<absl::Duration> pause = serving_line ? std::nullopt : read_line.BeginPause();
  if (!pause) return;
  Task resume = [this, watch = std::weak_ptr<bool>(alive)] {
    if (watch.lock()) ServeLine();
  };
  if (*pause > absl::ZeroDuration()) {
    deps.loop->PostAfter(*pause, std::move(resume));
  } else {
    deps.loop->Post(std::move(resume));
  }
}

void Service::Impl::ServeLine() {
  read_line.EndPause();
  serving_line = true;
  while (const std::optional<ReadScheduler::Reader> reader = read_line.Next()) {
    const absl::Duration began = Now();
    burst = 0;
    if (Link* link = FindLink(reader->connection)) {
      GiveTurn(link);
    } else if (const auto call = calls.find(reader->call); call != calls.end()) {
      const uint64_t cost = EstimateCost(call->second->call.request.operation, deps.state_machine->tree());
      AnswerUnaryRead(call->second.get());
      burst = std::max(burst, cost);
    }
    read_line.Spend(burst, Now() - began);
  }
  serving_line = false;
  PauseReadsIfDue();
}

// Replies are not made faster than their client reads them.
void Service::Impl::GiveTurn(Link* link) {
  if (!std::exchange(link->drained, false) && !link->door->HasRoomForReplay()) {
    link->turn = Link::Turn::kClientFull;
    link->full_since = Now();
    return;
  }
  link->turn = Link::Turn::kGranted;
  Advance(link);
  UpdateFlow(link);
}

}  // namespace synod::service
