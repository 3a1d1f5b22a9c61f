#include "coordinator/runtime/program/arguments.h"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::runtime {
namespace {

absl::Status MissingValue(const std::string& option) {
  return absl::InvalidArgumentError(absl::StrCat(option, " requires a value"));
}

// CLI11 reads "--name=" like "--name", so the next word would become its value.
absl::Status CheckEmptyAssignment(const Option& option, const std::vector<std::string>& words) {
  const bool empty = std::find(words.begin(), words.end(), option.name + "=") != words.end();
  return empty && option.kind != Option::Kind::kFlag ? MissingValue(option.name) : absl::OkStatus();
}

absl::Status CheckOccurrences(const Option& option, const std::vector<std::string>& values) {
  if (values.size() > 1 && option.kind != Option::Kind::kRepeatedValue) {
    return absl::InvalidArgumentError(absl::StrCat(option.name, " is given more than once"));
  }
  if (option.kind == Option::Kind::kFlag && values.front() != "true") {
    return absl::InvalidArgumentError(absl::StrCat(option.name, " takes no value"));
  }
  return absl::OkStatus();
}

absl::Status CheckNoUnknownOption(const std::vector<std::string>& operands) {
  for (const std::string& operand : operands) {
    if (operand.starts_with('-')) return absl::InvalidArgumentError(absl::StrCat("unknown option ", operand));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Arguments> Arguments::Parse(const std::vector<Option>& options, const std::vector<std::string>& words) {
  CLI::App app;
  app.set_help_flag();  // removes CLI11's own
  app.allow_extras();
  std::map<std::string, CLI::Option*> parsed;
  for (const Option& option : options) {
    if (parsed.contains(option.name)) continue;
    SYNOD_RETURN_IF_ERROR(CheckEmptyAssignment(option, words));
    CLI::Option* added = option.kind == Option::Kind::kFlag ? app.add_flag(option.name) : app.add_option(option.name);
    parsed[option.name] = added->take_all();
  }
  try {
    app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
  } catch (const CLI::ArgumentMismatch&) {
    return MissingValue(words.back());  // an option takes whichever word follows it, so only the last can lack one
  } catch (const CLI::ParseError& error) {
    return absl::InvalidArgumentError(error.what());
  }
  Arguments arguments;
  for (const Option& option : options) {
    const std::vector<std::string>& values = parsed[option.name]->results();
    if (values.empty()) continue;
    SYNOD_RETURN_IF_ERROR(CheckOccurrences(option, values));
    arguments.values_[option.name] = values;
  }
  arguments.operands_ = app.remaining();
  return arguments;
}

const std::string& Arguments::Value(const std::string& option) const {
  const auto found = values_.find(option);
  SYNOD_CHECK(found != values_.end()) << option;
  return found->second.front();
}

std::vector<std::string> Arguments::Values(const std::string& option) const {
  const auto found = values_.find(option);
  return found == values_.end() ? std::vector<std::string>() : found->second;
}

absl::Status Arguments::CheckOperandsAtMost(size_t count) const {
  if (operands_.size() <= count) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(CheckNoUnknownOption(operands_));
  return absl::InvalidArgumentError(absl::StrCat("unexpected argument \"", operands_[count], "\""));
}

absl::StatusOr<std::string> Arguments::ConfigFile() const {
  SYNOD_RETURN_IF_ERROR(CheckNoUnknownOption(operands_));
  SYNOD_RETURN_IF_ERROR(CheckOperandsAtMost(1));
  if (operands_.empty() || operands_[0].empty()) return absl::InvalidArgumentError("a configuration file is required");
  return operands_[0];
}

}  // namespace synod::runtime
