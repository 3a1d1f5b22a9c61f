#include "tests/sim/library_session.h"

#include <string>
#include <utility>
#include <vector>

namespace synod::sim {

LibrarySession::LibrarySession(Surroundings around, const client::SessionTimes& times, Random random,
                               client::SessionCallback on_state)
    : around_(std::move(around)),
      random_(random),
      session_(std::vector<std::string>(around_.servers, "a server"), client::Chroot(), {}, times, random_.Next(),
               std::move(on_state)),
      alarm_(around_.loop, around_.clock, [this] { Drive(); }) {
  DriveSoon();
}

LibrarySession::~LibrarySession() {
  Leave();
  CloseGivenUp(/*silently=*/false);
}

void LibrarySession::Submit(client::Submission submission) {
  session_.Submit(std::move(submission), Now());
  DriveSoon();
}

bool LibrarySession::Holds(SessionId session, absl::Duration time) const {
  return session_.session_id() == session.value() && time < session_.HeldUntil();
}

// ---- as client::Client does it ----

void LibrarySession::DriveSoon() {
  if (std::exchange(driving_soon_, true)) return;
  around_.loop->Post([this, alive = std::weak_ptr<bool>(alive_)] {
    if (alive.expired()) return;
    driving_soon_ = false;
    Drive();
  });
}

void LibrarySession::Drive() {
  const absl::Duration now = Now();
  session_.OnTick(now);
  if (session_.TakeDisconnect()) {
    if (wire_ != nullptr && session_.KeepsOpen(attempt_)) given_up_[attempt_] = std::exchange(wire_, nullptr);
    Leave();
  }
  for (auto old = given_up_.begin(); old != given_up_.end();) {
    const auto one = old++;
    if (!session_.KeepsOpen(one->first)) given_up_.extract(one).mapped()->Cancel(/*silently=*/false);
  }
  if (const auto connect = session_.TakeConnect()) Open(*connect);
  while (writable_) {
    std::optional<std::string> message = session_.TakeMessage(now);
    if (!message) break;
    if (wire_ != nullptr) wire_->Send(*std::move(message));
  }
  const std::weak_ptr<bool> alive = alive_;
  for (client::Session::Task& task : session_.TakeDeliveries()) {
    if (!alive.expired()) task();
  }
  if (!alive.expired()) alarm_.RingAt(session_.NextDeadline());
}

void LibrarySession::Open(const client::Session::Connect& connect) {
  Leave();
  attempt_ = connect.attempt;
  const std::optional<Endpoint> server = cut_ ? std::nullopt : around_.reach(connect.server);
  if (!server) {
    around_.loop->PostAfter(absl::Milliseconds(1),
                            [this, attempt = connect.attempt, alive = std::weak_ptr<bool>(alive_)] {
                              if (!alive.expired()) OnEnded(attempt, absl::UnavailableError("refused"));
                            });
    return;
  }
  SessionWire::Client end;
  end.loop = around_.loop;
  end.on_started = [this] {
    writable_ = true;
    session_.OnStarted(attempt_, Now());
    DriveSoon();
  };
  end.on_message = [this, attempt = connect.attempt](v1::ServerMessage& message) {
    session_.OnMessage(attempt, message, Now());
    DriveSoon();
  };
  end.on_ended = [this, attempt = connect.attempt, alive = std::weak_ptr<bool>(alive_)](const absl::Status& why) {
    if (!alive.expired()) OnEnded(attempt, why);
  };
  wire_ = std::make_shared<SessionWire>(around_.world, *server, absl::Microseconds(random_.Between(50, 1000)),
                                        std::move(end));
  wire_->Open();
}

void LibrarySession::OnEnded(uint64_t attempt, const absl::Status& why) {
  if (attempt == attempt_) Leave();
  session_.OnEnded(attempt, why, Now());
  DriveSoon();
}

void LibrarySession::Leave() {
  writable_ = false;
  if (wire_ != nullptr) std::exchange(wire_, nullptr)->Cancel(/*silently=*/false);
}

void LibrarySession::CloseGivenUp(bool silently) {
  for (const auto& [attempt, wire] : std::exchange(given_up_, {})) wire->Cancel(silently);
}

// ---- what happens to it ----

// What it writes to the old connection nobody hears, which it has to find out by itself.
void LibrarySession::SetCut(bool cut) {
  cut_ = cut;
  if (cut && wire_ != nullptr) std::exchange(wire_, nullptr)->Cancel(/*silently=*/true);
  if (cut) CloseGivenUp(/*silently=*/true);
}

void LibrarySession::Reset() {
  if (wire_ != nullptr) std::exchange(wire_, nullptr)->Reset();
  for (const auto& [attempt, wire] : std::exchange(given_up_, {})) wire->Reset();
}

void LibrarySession::Broken(const std::weak_ptr<void>& server) {
  if (wire_ != nullptr) wire_->Broken(server);
  for (const auto& [attempt, wire] : given_up_) wire->Broken(server);
}

}  // namespace synod::sim
