#include "coordinator/server/console/parameters.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/server/console/json.h"

namespace synod::console {
namespace {

template <typename Number>
std::optional<Number> WholeNumber(std::string_view text, int base) {
  Number number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number, base);
  if (error != std::errc() || stop != end) return std::nullopt;
  return number;
}

std::string InvalidParameter(std::string_view name, const std::string& expected, const std::string& value) {
  return absl::StrCat("the parameter ", Sv(name), " must be ", expected, ", got \"", value, "\"");
}

std::string MissingParameter(std::string_view name) { return absl::StrCat("the parameter ", Sv(name), " is required"); }

}  // namespace

std::optional<std::string> Parameters::Text(std::string_view name) {
  known_.emplace(name);
  const size_t count = request_.query.count(name);
  if (count == 1) return request_.query.find(name)->second;
  if (count > 1) Fail(absl::StrCat("the parameter ", Sv(name), " is given more than once"));
  return std::nullopt;
}

std::string Parameters::RequiredText(std::string_view name) {
  std::optional<std::string> text = Text(name);
  if (!text) Fail(MissingParameter(name));
  return std::move(text).value_or("");
}

std::optional<int64_t> Parameters::Integer(std::string_view name, int64_t min, int64_t max) {
  const std::optional<std::string> text = Text(name);
  if (!text) return std::nullopt;
  const std::optional<int64_t> number = WholeNumber<int64_t>(*text, 10);
  if (number && *number >= min && *number <= max) return number;
  Fail(InvalidParameter(name, absl::StrCat("an integer from ", min, " to ", max), *text));
  return std::nullopt;
}

std::optional<uint64_t> Parameters::Hex(std::string_view name) {
  const std::optional<std::string> text = Text(name);
  if (!text) return std::nullopt;
  std::optional<uint64_t> number;
  if (text->starts_with("0x") && text->size() <= 18) number = WholeNumber<uint64_t>(text->substr(2), 16);
  if (!number) Fail(InvalidParameter(name, "0x and up to 16 hexadecimal digits", *text));
  return number;
}

uint64_t Parameters::RequiredHex(std::string_view name) {
  const std::optional<uint64_t> number = Hex(name);
  if (!number) Fail(MissingParameter(name));
  return number.value_or(0);
}

bool Parameters::Flag(std::string_view name) { return Choice(name, {"false", "true"}) == 1; }

size_t Parameters::Choice(std::string_view name, std::initializer_list<std::string_view> choices) {
  const std::optional<std::string> text = Text(name);
  if (!text) return 0;
  const auto* const found = std::find(choices.begin(), choices.end(), *text);
  if (found != choices.end()) return static_cast<size_t>(found - choices.begin());
  const auto append = [](std::string* out, std::string_view choice) { out->append(choice); };
  Fail(InvalidParameter(name, "one of " + absl::StrJoin(choices, ", ", append), *text));
  return 0;
}

std::optional<http::Response> Parameters::Refusal() const {
  // An unknown name comes first: it is often the misspelling of the one that is missing.
  for (const auto& [name, value] : request_.query) {
    if (known_.contains(name)) continue;
    return Failure(400, "BadArguments",
                   absl::StrCat("unknown parameter \"", name, "\"; this operation takes ",
                                known_.empty() ? "none" : absl::StrJoin(known_, ", ")));
  }
  if (error_.empty()) return std::nullopt;
  return Failure(400, "BadArguments", error_);
}

void Parameters::Fail(std::string message) {
  if (error_.empty()) error_ = std::move(message);
}

}  // namespace synod::console
