#include "broker/tools/cli/long_commands.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/printable.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/operation_text.h"

namespace synod::cli {

void Say(Environment& env, const char* kind, const std::string& message) {
  const std::string label = kind;
  const bool labelled = label == "note" || label == "warning" || label == "error";
  env.io.out << (env.settings.json ? JsonText({{"kind", kind}, {"message", message}})
                                   : Printable(labelled ? label + ": " + message : message))
             << std::endl;
}

std::string SomeNames(const std::vector<std::string>& names) {
  constexpr ptrdiff_t kShown = 20;
  const ptrdiff_t shown = std::min(std::ssize(names), kShown), more = std::ssize(names) - shown;
  if (names.empty()) return "none";
  return absl::StrJoin(names.begin(), names.begin() + shown, ", ") +
         (more > 0 ? absl::StrCat(" and ", more, " more") : "");
}

std::string Counted(size_t count, const char* noun) { return absl::StrCat(count, " ", noun, count == 1 ? "" : "s"); }

void AddTimeOption(CLI::App* verb, const char* name, absl::Duration* time, const char* description) {
  const auto parse = [time](std::string& text) {
    *time = ParseTime(text).value_or(absl::ZeroDuration());
    return *time > absl::ZeroDuration() ? "" : NotATime(text);
  };
  verb->add_option(name)
      ->description(absl::StrCat(description, "; default: ", absl::FormatDuration(*time)))
      ->type_name("TIME")
      ->check(CLI::Validator(parse, ""));
}

}  // namespace synod::cli
