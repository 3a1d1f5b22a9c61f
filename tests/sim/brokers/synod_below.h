// A simulated Synod ensemble below the brokers, with faults of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/raft/consensus/invariants.h"
#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/event_truth.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_server.h"
#include "tests/sim/world.h"

namespace synod::sim {

class SynodSession;

class SynodBelow final : public EnsembleBelow {
 public:
  explicit SynodBelow(World* world);
  ~SynodBelow() override;

  std::unique_ptr<EnsembleSession> Connect(Executor* loop) override;
  void Observe(Observer observer) override { observers_.push_back(std::move(observer)); }
  std::optional<broker::cluster::Value> Get(const std::string& path) const override;
  void Disturb(Random* random) override;
  void Heal() override;
  size_t servers() const override { return servers_.size(); }
  void SetPowered(size_t index, bool on) override;
  std::string Violation() const override;
  void AddCounts(RunCounts* counts) const override;

  // ---- for the sessions ----
  const std::vector<std::string>& addresses() const { return addresses_; }
  std::optional<Endpoint> server(size_t index) { return servers_[index]->endpoint(); }
  absl::Duration Delay() { return absl::Microseconds(random_.Between(50, 1000)); }
  void Add(SynodSession* session) { sessions_.push_back(session); }
  void Remove(SynodSession* session) { std::erase(sessions_, session); }
  // The znodes of an image as some server has it that has applied `from`, and what that one has applied. Comes when
  // there is one. It is linearizable, as coordination::ReadTree is.
  using Tree = std::function<void(std::vector<broker::cluster::ZnodeChange> nodes, int64_t newest)>;
  void ReadTree(int64_t from, Tree done);
  void Count(broker::cluster::WriteResult result) { ++outcomes_[result]; }
  void CountLostEvents() { ++events_lost_; }

 private:
  void See(ServerId server, const std::vector<tree::Event>& events);
  void ReadTreeFrom(int64_t from, Tree done);
  SimServer* Leader();
  void Crash(SimServer& server);
  void Start(SimServer& server);

  World* const world_;
  Random random_;
  SimNetwork network_;
  consensus::Invariants invariants_;
  const size_t window_bytes_;  // of past events, at each server
  EventTruth truth_;
  std::vector<std::string> addresses_;
  std::vector<std::unique_ptr<SimServer>> servers_;
  std::set<ServerId> powered_off_;
  std::vector<SynodSession*> sessions_;
  std::vector<Observer> observers_;
  std::map<std::string, broker::cluster::Value> tree_;  // as of the last transaction
  int64_t last_zxid_ = 0;                               // of that transaction
  std::map<broker::cluster::WriteResult, uint64_t> outcomes_;
  uint64_t crashes_ = 0;
  uint64_t pauses_ = 0;
  uint64_t partitions_ = 0;
  uint64_t events_lost_ = 0;
};

}  // namespace synod::sim
