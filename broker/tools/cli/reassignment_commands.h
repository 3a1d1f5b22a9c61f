// `broker drain` and `topic rebalance`.
#pragma once

#include "broker/tools/cli/commands.h"

namespace synod::cli {

void AddDrain(CLI::App& broker, Environment& env, Run& run);
void AddRebalance(CLI::App& topic, Environment& env, Run& run);

}  // namespace synod::cli
