// An ensemble in memory below the brokers: fast, and with faults that a real one shows rarely.
#pragma once

#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/world.h"
#include "tests/support/memory_ensemble.h"

namespace synod::sim {

class MemoryBelow final : public EnsembleBelow {
 public:
  explicit MemoryBelow(World* world);
  std::unique_ptr<EnsembleSession> Connect(Executor* loop) override;
  void Observe(Observer observer) override;
  std::optional<broker::cluster::Value> Get(const std::string& path) const override { return ensemble_.Get(path); }
  void Disturb(Random*) override {}
  void Heal() override {}
  bool SetFull(std::string_view below) override;
  std::string Violation() const override { return violation_; }
  void AddCounts(RunCounts* counts) const override;

  MemoryEnsemble* ensemble() { return &ensemble_; }

 private:
  class Session;
  void JudgeWriter(const broker::cluster::ZnodeChange& change);

  SimExecutor loop_;
  SimClock clock_;
  MemoryEnsemble ensemble_;
  std::map<int64_t, broker::BrokerId> registered_;  // by session
  std::string violation_;
  uint64_t cuts_ = 0;
  uint64_t expiries_ = 0;
  uint64_t images_held_ = 0;
};

}  // namespace synod::sim
