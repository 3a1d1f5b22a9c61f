// The shell: one session, many commands.
#pragma once

#include "coordinator/cli/environment.h"

namespace synod::cli {

// Reads commands until the end of input, `quit` or `exit`. Interactive: a prompt with history (~/.synod_history) and
// completion of verbs and paths. Otherwise line by line from the input, so that it can be scripted. Returns the code of
// the first command that failed.
int RunShell(Environment& env, bool interactive);

}  // namespace synod::cli
