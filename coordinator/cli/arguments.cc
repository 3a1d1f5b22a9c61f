#include "coordinator/cli/arguments.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <numeric>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/units.h"
#include "coordinator/cli/credential_arguments.h"
#include "coordinator/cli/other_tools.h"

namespace synod::cli {
namespace {

// Values from environment variables arrive without the marker, and cannot start with this one.
constexpr char kValueMarker = '\0';

// For these an empty value is data or means "none", as in `watch --from "$cursor"` on a script's first run. For the
// others it is usually an unset shell variable, and the default may do harm: an open ACL, version 0, another target.
bool AcceptsEmptyValue(const CLI::Option& option) {
  static constexpr std::array kNames = {"key",   "key-separator", "prefix",  "after", "brokers",          "from",
                                        "until", "group",         "timeout", "grace", "disconnect-grace", "ttl"};
  return std::any_of(kNames.begin(), kNames.end(), [&option](const char* name) { return option.check_lname(name); });
}

bool RunsCommand(const std::string& verb) { return verb == "create" || verb == "lock" || verb == "elect"; }

// "-5", "-" and "-----BEGIN" are values.
bool LooksLikeOption(const std::string& word) {
  const size_t dashes = word.find_first_not_of('-');
  return (dashes == 1 || dashes == 2) && absl::ascii_isalpha(static_cast<unsigned char>(word[dashes]));
}

// Rewrites a decimal or 0x number without leading zeros.
template <typename Integer>
bool NormalizeInteger(std::string* text) {
  Integer value = 0;
  const bool hex = absl::StartsWithIgnoreCase(*text, "0x");
  if (!(hex ? absl::SimpleHexAtoi(*text, &value) : absl::SimpleAtoi(*text, &value))) return false;
  *text = absl::StrCat(value);
  return true;
}

// Returns what is wrong with the value, or "". `type` is CLI11's name for the option's type.
std::string RestoreValue(const std::string& type, std::string* text) {
  if (!text->empty() && text->front() == kValueMarker) text->erase(0, 1);
  const auto not_a = [text](const char* what) { return absl::StrCat("\"", *text, "\" is not ", what); };
  if (type.starts_with("INT") && !NormalizeInteger<int64_t>(text)) return not_a("a 64-bit integer");
  if (type.starts_with("UINT") && !NormalizeInteger<uint64_t>(text)) return not_a("a non-negative 64-bit integer");
  if (type.starts_with("SIZE")) {
    if (const std::optional<int64_t> bytes = ParseSize(*text)) *text = absl::StrCat(*bytes);
    if (!NormalizeInteger<int64_t>(text)) return not_a("a size such as 4096, 10GB or 1.5G");
  }
  if (type.starts_with("SECONDS")) {
    const std::optional<absl::Duration> time = ParseDuration(*text);
    if (!time.has_value()) return not_a("a number of seconds, or a duration such as 2m");
    *text = std::to_string(absl::ToDoubleSeconds(*time));
  }
  double real = 0;
  if (type.starts_with("FLOAT") && !(absl::SimpleAtod(*text, &real) && std::isfinite(real))) return not_a("a number");
  return "";
}

bool TakesValue(const CLI::Option& option) { return option.get_items_expected_max() > 0; }

size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (const char c : a) {
    size_t diagonal = row[0]++;
    for (size_t i = 1; i < row.size(); ++i)
      diagonal = std::exchange(row[i], std::min({row[i] + 1, row[i - 1] + 1, diagonal + (c == b[i - 1] ? 0 : 1)}));
  }
  return row.back();
}

// The name that `typed` most likely misspells or abbreviates, or "".
std::string NearestName(const std::string& typed, const std::vector<std::string>& names) {
  const size_t letters = typed.size() - std::min(typed.find_first_not_of('-'), typed.size());
  if (letters < 3) return "";
  std::string nearest;
  size_t least = letters < 5 ? 2 : 3;
  for (const std::string& name : names) {
    const size_t distance = name.starts_with(typed) ? 1 : EditDistance(typed, name);
    if (distance >= least) continue;
    least = distance;
    nearest = name;
  }
  return nearest;
}

class ArgumentScanner {
 public:
  ArgumentScanner(CLI::App& app, const std::vector<std::string>& words) : words_(words) { Enter(&app); }

  absl::StatusOr<ProtectedArguments> Run() {
    bool options_ended = false;
    while (next_ < words_.size()) {
      std::string word = words_[next_++];
      if (next_ == 1 && word == "-server") word = "--servers";  // as zkCli.sh spells it
      if (!options_ended && word == "--") {
        options_ended = true;
        if (!CommandFollows()) continue;
        out_.command.assign(words_.begin() + static_cast<std::ptrdiff_t>(next_), words_.end());
        break;
      }
      if (options_ended || !LooksLikeOption(word)) {
        SYNOD_RETURN_IF_ERROR(TakePositional(word));
      } else {
        SYNOD_RETURN_IF_ERROR(word[1] == '-' ? TakeLongOption(word) : TakeShortOptions(word));
      }
    }
    if (scope_->get_require_subcommand_min() > 0 && !help_) return NeedsSubcommand("");
    std::reverse(out_.for_parser.begin(), out_.for_parser.end());
    return std::move(out_);
  }

 private:
  // Makes `app` the verb that the following words belong to.
  void Enter(CLI::App* app) {
    scope_ = app;
    for (CLI::Option* option : app->get_options()) {
      if (!TakesValue(*option)) continue;
      option->transform(CLI::Validator(
          [type = option->get_type_name()](std::string& text) { return RestoreValue(type, &text); }, ""));
      if (option->get_positional()) {
        if (option->check_name("DATA") || option->check_name("VALUE")) data_position_ = max_positionals_;
        max_positionals_ += static_cast<size_t>(option->get_items_expected_max());
        takes_many_ = option->get_items_expected_max() > 1;
      } else {
        option->allow_extra_args(false);
      }
    }
  }

  // Of "--": no program's name starts with a dash.
  bool CommandFollows() const {
    return RunsCommand(out_.verb) && positionals_ > 0 && next_ < words_.size() && !words_[next_].starts_with("-");
  }

  // Whether the next argument would be the user's data, which may well start with a dash.
  bool DataComesNext() const {
    if (!data_position_.has_value() || argument_option_ != nullptr) return false;
    return positionals_ == *data_position_ || (takes_many_ && positionals_ > *data_position_);
  }

  absl::Status Invalid(const std::string& what) const {
    return absl::InvalidArgumentError(absl::StrCat(what, "; ", HelpHint(out_.verb)));
  }

  // A word that was not understood may be a misplaced password (A18).
  std::string Shown(const std::string& word) const {
    const bool credential = out_.verb == "auth" || out_.verb == "addauth" || out_.verb.starts_with("user ") ||
                            (absl::StrContains(word, "=") && MayHoldPassword(word)) ||
                            (absl::StrContains(word, ":") && MayHoldPassword(absl::StrJoin(words_, " ")));
    return credential ? "***" : word;
  }

  std::vector<CLI::App*> Subcommands() const {
    return scope_->get_subcommands([](CLI::App*) { return true; });
  }

  std::vector<std::string> SubcommandNames() const {
    std::vector<std::string> names;
    for (const CLI::App* subcommand : Subcommands()) names.push_back(subcommand->get_name());
    return names;
  }

  absl::Status NeedsSubcommand(const std::string& given) const {
    if (out_.verb.empty()) return Invalid("a command is missing");
    return absl::InvalidArgumentError(absl::StrCat("`synod ", out_.verb, "` needs one of ",
                                                   absl::StrJoin(SubcommandNames(), ", "),
                                                   given.empty() ? "" : ", not \"" + given + "\""));
  }

  absl::Status UnknownCommand(const std::string& word) const {
    const std::string command = out_.verb.empty() ? word : out_.verb + " " + word;
    if (const auto advice = OtherToolCommandAdvice(command); advice.has_value())
      return absl::InvalidArgumentError(absl::StrCat("unknown command: ", command, "; ", std::string(*advice)));
    if (!out_.verb.empty()) return NeedsSubcommand(Shown(word));
    const std::string nearest = NearestName(word, SubcommandNames());
    return absl::InvalidArgumentError(absl::StrCat("unknown command: ", Shown(word), "; ",
                                                   nearest.empty() ? "" : "did you mean `" + nearest + "`? ",
                                                   "`synod --help` lists the commands, as does `help` in the shell"));
  }

  absl::Status UnexpectedArgument(const std::string& word) const {
    std::string advice = "quote a value that contains spaces";
    if (argument_option_ != nullptr) advice = argument_option_->text;
    // etcdctl's `-w json`; here -w is a flag that sets a watch.
    if (word == "json" && next_ >= 2 && words_[next_ - 2] == "-w") advice = "-w sets a watch; use --json for JSON";
    return Invalid(absl::StrCat("unexpected argument \"", Shown(word), "\"; ", advice));
  }

  absl::Status TakePositional(const std::string& word) {
    if (positionals_ < max_positionals_) {
      ++positionals_;
      out_.for_parser.push_back(kValueMarker + word);
      return absl::OkStatus();
    }
    const std::vector<CLI::App*> subcommands = Subcommands();
    if (subcommands.empty()) return UnexpectedArgument(word);
    for (CLI::App* subcommand : subcommands) {
      if (!subcommand->check_name(word)) continue;
      absl::StrAppend(&out_.verb, out_.verb.empty() ? "" : " ", subcommand->get_name());
      out_.for_parser.push_back(word);
      Enter(subcommand);
      return absl::OkStatus();
    }
    return UnknownCommand(word);
  }

  // The verb's own options hide the global ones.
  const CLI::Option* FindOption(const std::string& name) {
    for (const CLI::App* app = scope_; app != nullptr; app = app->get_parent()) {
      const CLI::Option* option = app->get_option_no_throw(name);
      if (option == nullptr) continue;
      if (app->get_parent() == nullptr) out_.global_flags.insert(option->get_single_name());
      help_ = help_ || option == app->get_help_ptr();
      return option;
    }
    return nullptr;
  }

  absl::Status UnknownOption(const std::string& word, std::string_view advice = "") const {
    std::vector<std::string> names;
    for (const CLI::App* app = scope_; app != nullptr; app = app->get_parent()) {
      for (const CLI::Option* option : app->get_options()) {
        for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
      }
    }
    std::string text = "unknown option " + Shown(word);
    if (!advice.empty()) return Invalid(absl::StrCat(text, "; ", std::string(advice)));
    const std::string nearest = NearestName(word.starts_with("--") ? word : "-" + word, names);
    if (!nearest.empty()) absl::StrAppend(&text, " (did you mean ", nearest, "?)");
    if (DataComesNext()) text += "; put -- before a value that starts with a dash";
    return Invalid(text);
  }

  absl::Status TakeLongOption(const std::string& word) {
    const size_t equals = word.find('=');
    const std::string name = word.substr(0, equals);
    const auto value = equals == std::string::npos ? std::nullopt : std::optional(word.substr(equals + 1));
    const CLI::Option* option = FindOption(name);
    if (option == nullptr) {
      const OtherToolOption* other = FindOtherToolOption(out_.verb, name);
      return other == nullptr ? UnknownOption(name) : TakeOtherToolOption(*other, name, value);
    }
    if (TakesValue(*option)) return TakeValue(*option, name, name, value);
    if (value == "") return Invalid(name + " takes no value");
    out_.for_parser.push_back(word);
    return absl::OkStatus();
  }

  // "-es" is two flags, "-v3" an option with its value.
  absl::Status TakeShortOptions(const std::string& word) {
    using Kind = OtherToolOption::Kind;
    for (size_t i = 1; i < word.size(); ++i) {
      const std::string name = {'-', word[i]};
      const auto rest = i + 1 < word.size() ? std::optional(word.substr(i + 1)) : std::nullopt;
      if (const CLI::Option* option = FindOption(name); option != nullptr) {
        if (TakesValue(*option)) return TakeValue(*option, name, name, rest);
        out_.for_parser.push_back(name);
        continue;
      }
      const OtherToolOption* other = FindOtherToolOption(out_.verb, name);
      // `produce t -bad` is more likely a record than the broker "ad".
      if (other == nullptr || (word.size() > 2 && DataComesNext())) return UnknownOption(word);
      if (other->kind != Kind::kFlag && other->kind != Kind::kCommand) return TakeOtherToolOption(*other, name, rest);
      SYNOD_RETURN_IF_ERROR(TakeOtherToolOption(*other, name, std::nullopt));
    }
    return absl::OkStatus();
  }

  absl::Status TakeOtherToolOption(const OtherToolOption& other, const std::string& name,
                                   const std::optional<std::string>& value) {
    using Kind = OtherToolOption::Kind;
    const std::string ours(other.text);
    switch (other.kind) {
      case Kind::kFlag:
      case Kind::kCommand:
        if (value.has_value()) return Invalid(name + " takes no value");
        if (other.kind == Kind::kCommand) return TakePositional(ours);
        return ours.empty() ? absl::OkStatus() : TakeLongOption(ours);
      case Kind::kValue: {
        const CLI::Option* option = FindOption(ours);
        return option == nullptr ? UnknownOption(name) : TakeValue(*option, name, ours, value);
      }
      case Kind::kArgument:
        if (positionals_ > 0) return Invalid(absl::StrCat(name, " cannot be combined with an argument; ", ours));
        if (!value.has_value() && next_ == words_.size()) return Invalid(name + " needs a value");
        argument_option_ = &other;
        max_positionals_ = 1;
        return TakePositional(value.has_value() ? *value : words_[next_++]);
      case Kind::kAdvice:
        break;
    }
    return UnknownOption(name, other.text);
  }

  // Without an attached value it is the next word, whatever that looks like. `name` is the parser's name for `typed`.
  absl::Status TakeValue(const CLI::Option& option, const std::string& typed, const std::string& name,
                         std::optional<std::string> value) {
    if (!value.has_value()) {
      if (next_ == words_.size()) return Invalid(typed + " needs a value");
      value = words_[next_++];
    }
    if (value->empty() && !AcceptsEmptyValue(option))
      return Invalid(typed + " has an empty value; give it one or leave the option out");
    out_.for_parser.push_back(name);
    out_.for_parser.push_back(kValueMarker + *value);
    return absl::OkStatus();
  }

  const std::vector<std::string>& words_;
  size_t next_ = 0;
  CLI::App* scope_ = nullptr;
  size_t positionals_ = 0;
  size_t max_positionals_ = 0;
  std::optional<size_t> data_position_;               // among the positionals
  bool takes_many_ = false;                           // the last positional is a list
  const OtherToolOption* argument_option_ = nullptr;  // gave the only positional, as --topic does
  bool help_ = false;
  ProtectedArguments out_;
};

}  // namespace

absl::StatusOr<ProtectedArguments> ProtectArguments(CLI::App& app, const std::vector<std::string>& words) {
  return ArgumentScanner(app, words).Run();
}

std::string HelpHint(const std::string& verb) { return "see `synod " + (verb.empty() ? "" : verb + " ") + "--help`"; }

}  // namespace synod::cli
