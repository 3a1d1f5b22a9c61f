// Passes a command line to CLI11 so that every value arrives unchanged.
//
// Left alone, CLI11 splits "[a,b]" into two values, drops "++", gives `--name=` the next argument, reads "" as 0 and
// "0100" as 64, and lets a repeatable option swallow the arguments after it. So the words are classified here, from the
// parser's own definitions, and CLI11 sees each value only behind a marker byte that a transform removes again.
#pragma once

#include <CLI/App.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace synod::cli {

struct ProtectedArguments {
  std::vector<std::string> for_parser;  // in reverse order, for CLI::App::parse
  std::vector<std::string> command;     // the COMMAND after "--" of create, lock and elect
  std::string verb;                     // "topic create"; empty if there is none
  std::set<std::string> global_flags;   // the global options among the words, by their first name without dashes
};

// Call once per parser, after all verbs were added. InvalidArgument, naming the word: an unknown command or option, an
// empty option value, or an argument too many. Options of other tools are translated (other_tools.h).
absl::StatusOr<ProtectedArguments> ProtectArguments(CLI::App& app, const std::vector<std::string>& words);

// "see `synod topic create --help`".
std::string HelpHint(const std::string& verb);

}  // namespace synod::cli
