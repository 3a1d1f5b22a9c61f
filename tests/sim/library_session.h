// The client library's session on streams of the simulated world: what client::Client is over gRPC and a thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "coordinator/client/session.h"
#include "tests/sim/client_link.h"
#include "tests/sim/ensemble_wire.h"
#include "tests/sim/world.h"

namespace synod::sim {

// One session from its beginning to its end; who wants another makes a new object, though not inside a callback.
// Everything is heard on the loop of its process. Destroyed, the process lets go of it.
class LibrarySession {
 public:
  struct Surroundings {
    World* world = nullptr;
    Executor* loop = nullptr;
    const Clock* clock = nullptr;
    size_t servers = 0;
    // One of them; nullopt: it is down.
    std::function<std::optional<Endpoint>(size_t server)> reach;
  };

  LibrarySession(Surroundings around, const client::SessionTimes& times, Random random,
                 client::SessionCallback on_state);
  ~LibrarySession();
  LibrarySession(const LibrarySession&) = delete;

  void Submit(client::Submission submission);
  const client::Session& session() const { return session_; }
  // S7, S8: whether it says that at `time` it holds this session of the ensemble. To be asked when the ensemble ends
  // it.
  bool Holds(SessionId session, absl::Duration time) const;

  // No server can be reached, and none hears that it is so.
  void SetCut(bool cut);
  // Its connection is reset, at both ends. It hears so even if it is cut off at once.
  void Reset();
  // This server crashed.
  void Broken(const std::weak_ptr<void>& server);

 private:
  absl::Duration Now() const { return around_.clock->Monotonic(); }
  void Drive();
  void DriveSoon();
  void Open(const client::Session::Connect& connect);
  void OnEnded(uint64_t attempt, const absl::Status& why);
  void Leave();
  void CloseGivenUp(bool silently);

  const Surroundings around_;
  Random random_;
  client::Session session_;
  std::shared_ptr<SessionWire> wire_;
  std::map<uint64_t, std::shared_ptr<SessionWire>> given_up_;  // by attempt; still open (S8)
  uint64_t attempt_ = 0;
  bool writable_ = false;  // as far as it knows
  bool cut_ = false;
  bool driving_soon_ = false;
  Alarm alarm_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace synod::sim
