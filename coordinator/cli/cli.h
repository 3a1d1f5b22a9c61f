// The command line of `synod`.
#pragma once

#include <string>
#include <vector>

#include "coordinator/cli/environment.h"

namespace synod::cli {

// Runs one command line (without the program's name), or the shell if it has no verb; returns the exit code.
// `default_servers` is what holds without --servers. A terminal at `streams` is recognized by `interactive`.
// `add_broker_verbs` adds the Kafka commands, which are in broker/tools. `version` is what --version prints after the
// program's name. Without `profiles` there are none.
int RunCommandLine(std::vector<std::string> arguments, const std::string& default_servers, bool interactive,
                   Streams streams, AddVerbs add_broker_verbs, const std::string& version = "",
                   const ProfileDirectories& profiles = {});

// Runs one line's words as a verb in `env`. Used by the shell.
int RunVerb(Environment& env, std::vector<std::string> words);

// Defines the commands and global options of a line of the shell.
void DefineShellLine(CLI::App& app, Environment& env, Run& run);

}  // namespace synod::cli
