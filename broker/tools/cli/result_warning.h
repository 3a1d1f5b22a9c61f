// Warnings that a result is not all that it seems to be.
#pragma once

#include <string>

#include "coordinator/cli/environment.h"

namespace synod::cli {

// Unlike a notice, it is also printed with --json, as an object with `warning` and `message`.
void WarnOfResult(Environment& env, const char* name, const std::string& message);

}  // namespace synod::cli
