// The commands that move replicas: `broker drain`, `topic rebalance` and `topic alter --replication-factor`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/tools/cli/commands.h"

namespace synod::cli {

struct MoveArguments {
  bool rebalance = false, dry_run = false, cancel = false;
  std::vector<int32_t> brokers;
  std::vector<std::string> topics;
  std::string throttle = "50M", stall_timeout = "2m", by = "replicas";
  size_t max_moves = 10, replication_factor = 0;
};

// With `needed`, each of the options requires that one.
void AddMoveOptions(CLI::App* verb, MoveArguments* arguments, CLI::Option* needed = nullptr);
int MoveReplicas(Environment& env, const MoveArguments& arguments);

void AddDrain(CLI::App& broker, Environment& env, Run& run);
void AddRebalance(CLI::App& topic, Environment& env, Run& run);

}  // namespace synod::cli
