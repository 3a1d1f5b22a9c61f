// `synod broker wait`, the step of a rolling restart between a broker's start and the end of its maintenance.
#pragma once

#include <CLI/App.hpp>

#include "coordinator/cli/environment.h"

namespace synod::cli {

void AddBrokerWait(CLI::App& broker, Environment& env, Run& run);

}  // namespace synod::cli
