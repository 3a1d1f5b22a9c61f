// A client that leaves the way to the servers to our own library: the library must keep its promises to it, whatever
// becomes of servers, connections and the process it runs in.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "tests/sim/library_session.h"
#include "tests/sim/sim_client.h"

namespace synod::sim {

class LibraryClient final : public SimClient {
 public:
  // `reach`: one of the servers; nullopt: it is down.
  LibraryClient(World* world, EventTruth* truth, int id, const ClientOptions& options, size_t servers,
                std::function<std::optional<Endpoint>(size_t server)> reach);
  void Start() override;
  // Cut off, or stopped; or it closes its session and begins another one.
  void GoAway(absl::Duration time) override;
  void Reset() override { session_->Reset(); }
  void Broken(const std::weak_ptr<void>& server) override { session_->Broken(server); }
  std::optional<SignOfLife> ReliesOn() const override;

 private:
  bool MayAsk() const override;
  size_t UnderWay() const override;
  void Send(Op op) override;

  void NewSession();
  void OnState(client::SessionState state);
  void OnFailed(const Op& op, const client::Error& error);
  void CloseSession();

  Pace pace_;
  SimExecutor loop_;
  const SimClock clock_;
  const LibrarySession::Surroundings around_;
  std::unique_ptr<LibrarySession> session_;
  size_t unanswered_ = 0;
  uint64_t answered_ = 0;  // the last request that was
  uint64_t absences_ = 0;
  bool cut_ = false;  // off from the servers
  bool closing_ = false;
};

}  // namespace synod::sim
