// What `synod`'s main function needs of the Kafka commands. It includes nothing of the broker, so that the tests of the
// ensemble can link that function without it.
#pragma once

#include "coordinator/cli/environment.h"

namespace synod::cli {

// Adds all verbs of commands.h, in the order of the help text.
void AddBrokerVerbs(CLI::App& app, Environment& env, Run& run);

}  // namespace synod::cli
