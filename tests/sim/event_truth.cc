#include "tests/sim/event_truth.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace synod::sim {

void EventTruth::Observe(ServerId server, const std::vector<tree::Event>& events) {
  const bool first_of_all = !events.empty() && !events_.contains(Cursor{events[0].zxid, 0});
  for (size_t i = 0; i < events.size(); ++i) {
    TrueEvent event{events[i].type, events[i].path, world_->now()};
    Cursor where{events[i].zxid, static_cast<uint32_t>(2 * i)};
    auto [it, inserted] = events_.emplace(where, event);
    const TrueEvent& first = it->second;
    if (inserted || (first.type == event.type && first.path == event.path)) continue;
    Violated(absl::StrCat("server ", server.value(), " saw at zxid ", where.zxid.value(), " another event of ",
                          event.path, " than the others of ", first.path));
  }
  if (first_of_all && on_first_ != nullptr) on_first_(server, events);
}

void EventTruth::ObserveState(ServerId server, Zxid zxid, uint64_t digest) {
  const auto [it, first] = digests_.emplace(zxid, digest);
  if (first || it->second == digest) return;
  Violated(absl::StrCat("the state of server ", server.value(), " differs at zxid ", zxid.value(), " (D13)"));
}

void EventTruth::ObservePast(ServerId server, const statemachine::StateMachine& state) {
  const statemachine::EventWindow& window = state.window();
  auto next = events_.upper_bound(window.begin());
  bool same = true;
  window.Read(window.begin(), SIZE_MAX, [&](const statemachine::PastEvent& event) {
    same = next != events_.end() && next->first == Cursor{event.zxid, 2 * event.number} &&
           next->second.type == event.type && next->second.path == event.path;
    if (same) ++next;
    return same;
  });
  if (same && next == events_.upper_bound(Cursor{state.last_zxid()})) return;
  Violated(absl::StrCat("server ", server.value(), " has loaded other past events than there were (W3)"));
}

const TrueEvent* EventTruth::Next(Cursor after, Cursor* where) const {
  auto it = events_.upper_bound(after);
  if (it == events_.end()) return nullptr;
  *where = it->first;
  return &it->second;
}

bool EventTruth::KeptByAll(Cursor after) const {
  constexpr size_t kEventBytesMax = 64;  // beside its path
  size_t bytes = 2048;                   // the oldest block goes as a whole
  for (auto it = events_.upper_bound(after); it != events_.end(); ++it)
    bytes += it->second.path.size() + kEventBytesMax;
  return bytes < window_bytes_ / 2;
}

Cursor EventTruth::last() const { return events_.empty() ? Cursor{Zxid(0)} : events_.rbegin()->first; }

// ---- TruthObserver ----

void TruthObserver::OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome,
                              const std::vector<tree::Event>& events) {
  truth_->ObserveState(server_, state_->last_zxid(), state_->digest());
  if (std::holds_alternative<statemachine::RaiseVersionOp>(command.operation)) truth_->RaiseVersion();
  if (command.version > state_->version_in_force())
    truth_->Violated("a command is newer than the version in force (L6)");
  if (state_->log_clock_us() < log_clock_us_) truth_->Violated("the log's clock went back (L5)");
  log_clock_us_ = state_->log_clock_us();
  JudgeOwner(command, outcome);
  JudgeEphemerals(events);
  truth_->Observe(server_, events);
  next_->OnCommand(command, outcome, events);
}

void TruthObserver::Expire(SessionId session) {
  expired_in_ = state_->sessions().Find(session)->generation();
  truth_->Expire(session);
}

// S2, S4, S5: only the connection that has a session acts in its name, and number by number. Judged here, because a
// client could tell only if the late command fell between two of its own.
void TruthObserver::JudgeOwner(const statemachine::Command& command, const statemachine::Outcome& outcome) {
  if (outcome.error != tree::Error::kOk || outcome.repeated || outcome.gap) return;
  const auto* attach = std::get_if<statemachine::AttachSessionOp>(&command.operation);
  if (attach != nullptr && outcome.grant.generation != attach->seen + 1)
    truth_->Violated(absl::StrCat("a stale attach took session ", attach->session.value(), " (S4)"));
  const auto* expiry = std::get_if<statemachine::ExpireSessionOp>(&command.operation);
  if (expiry != nullptr && expiry->seen != expired_in_)
    truth_->Violated(absl::StrCat("session ", expiry->session.value(), " expired though it had moved on (S5)"));
  const sessions::Session* const session = state_->sessions().Find(command.session);
  if (session == nullptr || session->closing()) return;
  if (command.generation != session->generation())
    truth_->Violated(absl::StrCat("an older owner wrote in the name of session ", command.session.value(), " (S4)"));
  if (command.sequence != Sequence(0) && command.sequence != session->last_applied())
    truth_->Violated(absl::StrCat("a write of session ", command.session.value(), " was done out of turn (S2)"));
}

// S1: they are made by sessions that live, and are gone when the session is.
void TruthObserver::JudgeEphemerals(const std::vector<tree::Event>& events) {
  const SessionId ended = std::exchange(ended_, SessionId(0));
  if (ended.value() != 0 && !state_->tree().Ephemerals(ended, {}, {}, 1).empty())
    truth_->Violated(absl::StrCat("an ephemeral outlived session ", ended.value(), " (S1)"));
  for (const tree::Event& event : events) {
    tree::Stat stat;
    if (event.type != tree::EventType::kCreated ||
        state_->tree().Exists(access::Caller::Unrestricted(), event.path, &stat) != tree::Error::kOk ||
        stat.ephemeral_owner.value() == 0) {
      continue;
    }
    const sessions::Session* const owner = state_->sessions().Find(stat.ephemeral_owner);
    if (owner == nullptr || owner->closing())
      truth_->Violated(absl::StrCat(event.path, " was made for a session that is over (S1)"));
  }
}

}  // namespace synod::sim
