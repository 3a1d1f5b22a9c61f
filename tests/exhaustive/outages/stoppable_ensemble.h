// An ensemble in memory that stops and starts as a whole. Like a real one, it ends no session while it is down, and
// gives every session its full timeout when it returns, also those of dead brokers.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/world.h"
#include "tests/support/memory_ensemble.h"

namespace synod::sim {

class StoppableEnsemble final : public EnsembleBelow {
 public:
  // The brokers' defaults.
  static constexpr absl::Duration kSessionTimeout = absl::Seconds(6);
  static constexpr absl::Duration kDisconnectGrace = absl::Milliseconds(200);

  explicit StoppableEnsemble(World* world);
  ~StoppableEnsemble() override;

  void Stop();
  // REQUIRES: the brokers that ran at Stop have stopped since.
  void Start();
  bool HoldsSessionsOfDeadBrokers() const;
  MemoryEnsemble& znodes() { return ensemble_; }

  std::unique_ptr<EnsembleSession> Connect(Executor* loop) override;
  void Observe(Observer observer) override;
  std::optional<broker::cluster::Value> Get(const std::string& path) const override { return ensemble_.Get(path); }
  void Disturb(Random*) override {}
  void Heal() override {}
  void AddCounts(RunCounts*) const override {}

 private:
  struct Record;
  class Session;
  void ExpireAfter(absl::Duration delay, const Record* record);

  SimExecutor loop_;
  SimClock clock_;
  MemoryEnsemble ensemble_;
  std::list<std::unique_ptr<Record>> sessions_;
  bool up_ = true;
  uint64_t stops_ = 0;
};

}  // namespace synod::sim
