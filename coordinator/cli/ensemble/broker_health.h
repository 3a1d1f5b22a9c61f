// What `synod top` and `synod health` say about the brokers. broker/tools/cli supplies it, through the Environment.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/cli/ensemble/dashboard.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// One cluster of brokers.
struct BrokerReport {
  std::string chroot;   // from the root of the ensemble
  bool chosen = true;   // false: it is not the chroot of --servers, and was found below it
  std::string level;    // ok, warning or critical
  std::string summary;  // one sentence
  std::string advice;   // empty if there is nothing to do
  std::vector<int32_t> online, down, stopped, unreachable;  // down: with replicas; stopped: without
  uint64_t partitions = 0, without_leader = 0, under_replicated = 0;
  std::optional<uint64_t> unacknowledged_losses = 0;  // nullopt: their list cannot be read
};
using BrokerReports = absl::StatusOr<std::vector<BrokerReport>>;

// Used by one thread at a time, which need not be that of the Environment.
class BrokerMonitor {
 public:
  virtual ~BrokerMonitor() = default;
  // Empty if no broker has ever registered. Without a `quorum`, it reads one server's copy of the brokers' znodes.
  // Returns Cancelled soon after `cancelled` has returned true.
  virtual BrokerReports Read(bool quorum, const std::function<bool()>& cancelled) = 0;
};

// 0 for ok, 1 for warning, and 2 for anything else.
int HealthRank(const std::string& level);
// Appends a summary and its advice. They go first instead if they are worse than the first sentence.
void AddHealthSentences(const std::string& level, const std::string& summary, const std::string& advice,
                        Dashboard* dashboard);
void AddBrokerSentences(const BrokerReports& reports, Dashboard* dashboard);

// `synod health`; health_command.cc.
void AddHealth(CLI::App& app, Environment& env, Run& run);

}  // namespace synod::cli
