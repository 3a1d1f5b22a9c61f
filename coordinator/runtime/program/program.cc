#include "coordinator/runtime/program/program.h"

#include <algorithm>
#include <cstdio>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/process/process_info.h"

namespace synod::runtime {
namespace {

// scripts/packaging/manuals derives the man page and the shell completion from this layout.
std::string HelpText(const Program& program) {
  std::string text = absl::StrCat(program.name, ": ", program.summary, "\n\n");
  for (const Mode& mode : program.modes) {
    absl::StrAppend(&text, "  ", program.name, " ", mode.synopsis, "\n");
    for (const absl::string_view line : absl::StrSplit(mode.description, '\n')) {
      absl::StrAppend(&text, "      ", line, "\n");
    }
  }
  return absl::StrCat(text, "\n", program.notes);
}

std::string UsageText(const Program& program) {
  std::string text;
  for (const Mode& mode : program.modes) {
    absl::StrAppend(&text, text.empty() ? "usage: " : "       ", program.name, " ", mode.synopsis, "\n");
  }
  return text;
}

absl::StatusOr<int> PrintText(const Arguments& arguments, const std::string& text) {
  SYNOD_RETURN_IF_ERROR(arguments.CheckOperandsAtMost(0));
  std::fputs(text.c_str(), stdout);
  return kExitSuccess;
}

void AddStandardModes(Program* program) {
  program->modes.push_back({"--version", "Print the version.", {{"--version"}}, [program](const Arguments& arguments) {
                              return PrintText(arguments, absl::StrCat(program->name, " ", program->version, "\n"));
                            }});
  program->modes.push_back({"--help", "Print this help.", {{"-h,--help"}}, [program](const Arguments& arguments) {
                              return PrintText(arguments, HelpText(*program));
                            }});
}

bool Accepts(const Mode& mode, const Option& option) {
  return std::any_of(mode.options.begin(), mode.options.end(),
                     [&](const Option& own) { return own.name == option.name; });
}

// Fails if the command line has an option that belongs to another mode only.
absl::StatusOr<const Mode*> SelectMode(const std::vector<Mode>& modes, const Arguments& arguments) {
  const auto selected = std::find_if(modes.begin() + 1, modes.end(),
                                     [&](const Mode& mode) { return arguments.Has(mode.options.front().name); });
  const bool is_default = selected == modes.end();
  const Mode& mode = is_default ? modes.front() : *selected;
  for (const Mode& other : modes) {
    for (const Option& option : other.options) {
      if (!arguments.Has(option.name) || Accepts(mode, option)) continue;
      return absl::InvalidArgumentError(
          is_default ? absl::StrCat(option.name, " requires ", other.options.front().name)
                     : absl::StrCat(option.name, " cannot be combined with ", mode.options.front().name));
    }
  }
  return &mode;
}

absl::StatusOr<int> RunSelectedMode(const std::vector<Mode>& modes, const std::vector<std::string>& words) {
  std::vector<Option> options;
  for (const Mode& mode : modes) {
    SYNOD_CHECK(&mode == &modes.front() || !mode.options.empty()) << mode.synopsis;
    options.insert(options.end(), mode.options.begin(), mode.options.end());
  }
  SYNOD_ASSIGN_OR_RETURN(const Arguments arguments, Arguments::Parse(options, words));
  SYNOD_ASSIGN_OR_RETURN(const Mode* mode, SelectMode(modes, arguments));
  return mode->run(arguments);
}

}  // namespace

int Main(Program program, int argc, char** argv) {
  SYNOD_CHECK(program.name != nullptr && !program.modes.empty());
  process::program_name = program.name;
  AddStandardModes(&program);
  const absl::StatusOr<int> exit_code = RunSelectedMode(program.modes, {argv + 1, argv + argc});
  if (exit_code.ok()) return *exit_code;
  process::PrintFatalError(std::string(exit_code.status().message()));
  std::fputs(UsageText(program).c_str(), stderr);
  return kExitUsage;
}

int Fail(const absl::Status& error) {
  process::PrintFatalError(std::string(error.message()));
  return kExitFailure;
}

}  // namespace synod::runtime
