// What happened to the state, as the servers applied it, and what clients were told of it: what every watch, every
// answer and every client that believes in its session is judged by (L7, L9, S7, W2, W3).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/state/statemachine/event_window.h"
#include "coordinator/state/statemachine/outcome.h"
#include "coordinator/state/statemachine/state_machine.h"
#include "tests/sim/world.h"

namespace synod::sim {

using statemachine::Cursor;

struct TrueEvent {
  tree::EventType type = tree::EventType::kCreated;
  std::string path;
  absl::Duration seen;  // when the first server applied it
};

// Every server's apply tells it; two that tell different things of one zxid are a violation.
class EventTruth {
 public:
  // `window_bytes`: how much of its past every server keeps.
  EventTruth(const World* world, size_t window_bytes) : world_(world), window_bytes_(window_bytes) {}
  void Observe(ServerId server, const std::vector<tree::Event>& events);
  // After each command, at every server: the same commands give the same state (D13).
  void ObserveState(ServerId server, Zxid zxid, uint64_t digest);
  // W3: the window that came with a snapshot holds every event from its beginning on, and no other.
  void ObservePast(ServerId server, const statemachine::StateMachine& state);
  void Violated(const std::string& what) {
    if (!violation_) violation_ = what;
  }
  // Is called when the first server has applied a command, before anybody hears of it.
  using First = std::function<void(ServerId server, const std::vector<tree::Event>& events)>;
  void OnFirst(First first) { on_first_ = std::move(first); }
  // A server ended a session, or began to, because its time was up.
  void Expire(SessionId session) {
    if (!expired_.insert(session).second) return;
    for (const Expired& on_expired : on_expired_) on_expired(session);
  }
  // S11: an operator's expiry may end a session at any time, unless it was answered with "nothing was done".
  void BeginForcedExpiry(SessionId session) { forced_.insert(session); }
  void WithdrawForcedExpiry(SessionId session) { forced_.erase(forced_.find(session)); }
  bool ForcedToExpire(SessionId session) const { return forced_.contains(session); }
  // Is called when the first server expires a session.
  using Expired = std::function<void(SessionId session)>;
  void OnExpired(Expired expired) { on_expired_.push_back(std::move(expired)); }

  // The first event after `after`, as a recursive watch on the root would get it; nullptr: none yet.
  const TrueEvent* Next(Cursor after, Cursor* where) const;
  // W3: whether all events since then fit into what every server keeps, restarted or not.
  bool KeptByAll(Cursor after) const;
  // The last event's place; {0, all} if there was none.
  Cursor last() const;
  const std::map<Cursor, TrueEvent>& events() const { return events_; }
  const std::optional<std::string>& violation() const { return violation_; }

  // A client was told of the state of `zxid`. Whoever asks later for a write, or for a linearizable read, gets more, or
  // no less.
  void Told(Zxid zxid) { told_ = std::max(told_, zxid); }
  Zxid told() const { return told_; }
  // L6: the version of the state machine was raised.
  void RaiseVersion() { version_raised_ = true; }
  bool version_raised() const { return version_raised_; }

 private:
  const World* const world_;
  const size_t window_bytes_;
  Zxid told_;
  bool version_raised_ = false;
  std::map<Zxid, uint64_t> digests_;
  std::map<Cursor, TrueEvent> events_;  // by the ordinal of the node's own notification
  First on_first_;
  std::set<SessionId> expired_;
  std::multiset<SessionId> forced_;
  std::vector<Expired> on_expired_;
  std::optional<std::string> violation_;
};

// Stands between a state machine and its service, and looks at the state after every command.
class TruthObserver final : public statemachine::ApplyObserver {
 public:
  TruthObserver(ServerId server, EventTruth* truth, const statemachine::StateMachine* state,
                statemachine::ApplyObserver* next)
      : server_(server), truth_(truth), state_(state), next_(next) {}

  void OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome,
                 const std::vector<tree::Event>& events) override;
  void OnSessionGranted(const statemachine::SessionGrant& grant, uint64_t connection) override {
    next_->OnSessionGranted(grant, connection);
  }
  void OnSessionClosing(SessionId session, bool expired) override {
    if (expired) Expire(session);
    next_->OnSessionClosing(session, expired);
  }
  void OnQuotaExceeded(const tree::QuotaExcess& excess) override { next_->OnQuotaExceeded(excess); }
  void OnSessionEnded(SessionId session, bool expired) override {
    ended_ = session;
    if (expired) Expire(session);
    next_->OnSessionEnded(session, expired);
  }
  void OnInstalled() override {
    log_clock_us_ = state_->log_clock_us();
    truth_->ObservePast(server_, *state_);
    next_->OnInstalled();
  }

 private:
  void Expire(SessionId session);
  void JudgeOwner(const statemachine::Command& command, const statemachine::Outcome& outcome);
  void JudgeEphemerals(const std::vector<tree::Event>& events);

  const ServerId server_;
  EventTruth* const truth_;
  const statemachine::StateMachine* const state_;
  statemachine::ApplyObserver* const next_;
  SessionId ended_;             // by the running command; 0: none
  OwnerGeneration expired_in_;  // of the session that expired last
  uint64_t log_clock_us_ = 0;
};

}  // namespace synod::sim
