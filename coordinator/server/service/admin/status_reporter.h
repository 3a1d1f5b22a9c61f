// Collects the values of status.h for operators.
#pragma once

#include <vector>

#include "coordinator/server/service/leader/founding_gate.h"
#include "coordinator/server/service/leader/leader_tasks.h"
#include "coordinator/server/service/leader/quorum_monitor.h"
#include "coordinator/server/service/status.h"
#include "coordinator/server/service/watches/session_watches.h"

namespace synod::service {

// Only reads. The methods are those of Service.
class StatusReporter {
 public:
  struct Dependencies {
    const Clock& clock;
    const statemachine::StateMachine& state;
    const ServiceMetrics& metrics;
    const ConnectionTable& connections;
    const Liveness& liveness;
    const FlowControl& flow;
    const LeaderChannel& leader;
    const QuorumMonitor& quorum;
    const WatchStreams& streams;
    const SessionWatches& watches;
    const LeaderTasks& leader_tasks;
    const FoundingGate& founding;
    const MigrationGate& migration;
  };
  explicit StatusReporter(const Dependencies& deps) : deps_(deps) {}

  ServiceStats Stats() const;
  ServerStatus Status() const;
  std::vector<MemberStatus> Members() const;
  DigestStatus Digest() const;
  std::vector<SessionStatus> Sessions() const;
  std::vector<EphemeralsOfSession> Ephemerals() const;

 private:
  const Dependencies deps_;
};

}  // namespace synod::service
