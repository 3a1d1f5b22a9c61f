// What the commands share that print a plan and then their steps.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "coordinator/cli/environment.h"

namespace synod::cli {

// One line of output, or with --json an object with `kind` and `message`.
void Say(Environment& env, const char* kind, const std::string& message);
// "a, b, c and 7 more"
std::string SomeNames(const std::vector<std::string>& names);
// "1 topic", "2 topics"
std::string Counted(size_t count, const char* noun);
// `*time` is its default.
void AddTimeOption(CLI::App* verb, const char* name, absl::Duration* time, const char* description);

}  // namespace synod::cli
