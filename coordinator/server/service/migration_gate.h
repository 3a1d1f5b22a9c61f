// Decides whether a live migration from ZooKeeper keeps clients out (Z4).
#pragma once

#include <string>

#include "coordinator/server/service/service.h"
#include "coordinator/server/service/status.h"

namespace synod::service {

// Holds no state: it reads the applied state, so it is right even in the middle of a command.
class MigrationGate {
 public:
  struct Dependencies {
    const ServiceConfig& config;
    const statemachine::StateMachine& state;
  };
  explicit MigrationGate(const Dependencies& deps) : deps_(deps) {}

  MigrationPhase phase() const;
  bool closed() const { return phase() != MigrationPhase::kNone && phase() != MigrationPhase::kFinished; }
  // Whether sessions and znodes belong to the source, so that the leader must leave them alone.
  bool mirroring() const { return deps_.state.settings().mirror.active(); }
  // Whether the tree has only the system znodes.
  bool empty() const { return deps_.state.loaded() && !deps_.state.tree().HasUserZnodes(); }

  MigrationStatus Status() const;
  // Why no client is served; empty if the gate is open.
  std::string Reason() const;

 private:
  const Dependencies deps_;
};

}  // namespace synod::service
