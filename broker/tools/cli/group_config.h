// `group config`, a verb below `group`.
#pragma once

#include "broker/tools/cli/commands.h"

namespace synod::cli {

void AddGroupConfigVerb(CLI::App& group, Environment& env, Run& run);

}  // namespace synod::cli
