#include "coordinator/cli/arguments.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/credential_arguments.h"
#include "coordinator/cli/zkcli_commands.h"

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
  double real = 0;
  if (type.starts_with("FLOAT") && !(absl::SimpleAtod(*text, &real) && std::isfinite(real))) return not_a("a number");
  return "";
}

bool TakesValue(const CLI::Option& option) { return option.get_items_expected_max() > 0; }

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
        max_positionals_ += static_cast<size_t>(option->get_items_expected_max());
      } else {
        option->allow_extra_args(false);
      }
    }
  }

  // Of "--": no program's name starts with a dash.
  bool CommandFollows() const {
    return RunsCommand(out_.verb) && positionals_ > 0 && next_ < words_.size() && !words_[next_].starts_with("-");
  }

  absl::Status Invalid(const std::string& what) const {
    return absl::InvalidArgumentError(absl::StrCat(what, "; ", HelpHint(out_.verb)));
  }

  // A word that was not understood may be a misplaced password (A18).
  std::string Shown(const std::string& word) const {
    const bool credential = out_.verb == "auth" || out_.verb == "addauth" || out_.verb.starts_with("user ") ||
                            (absl::StrContains(word, ":") && MayHoldPassword(absl::StrJoin(words_, " ")));
    return credential ? "***" : word;
  }

  std::vector<CLI::App*> Subcommands() const {
    return scope_->get_subcommands([](CLI::App*) { return true; });
  }

  absl::Status NeedsSubcommand(const std::string& given) const {
    if (out_.verb.empty()) return Invalid("a command is missing");
    std::vector<std::string> names;
    for (const CLI::App* subcommand : Subcommands()) names.push_back(subcommand->get_name());
    return absl::InvalidArgumentError(absl::StrCat("`synod ", out_.verb, "` needs one of ", absl::StrJoin(names, ", "),
                                                   given.empty() ? "" : ", not \"" + given + "\""));
  }

  absl::Status TakePositional(const std::string& word) {
    if (positionals_ < max_positionals_) {
      ++positionals_;
      out_.for_parser.push_back(kValueMarker + word);
      return absl::OkStatus();
    }
    const std::vector<CLI::App*> subcommands = Subcommands();
    if (subcommands.empty())
      return Invalid("unexpected argument \"" + Shown(word) + "\"; quote a value that contains spaces");
    for (CLI::App* subcommand : subcommands) {
      if (!subcommand->check_name(word)) continue;
      absl::StrAppend(&out_.verb, out_.verb.empty() ? "" : " ", subcommand->get_name());
      out_.for_parser.push_back(word);
      Enter(subcommand);
      return absl::OkStatus();
    }
    if (!out_.verb.empty()) return NeedsSubcommand(Shown(word));
    const std::string hint =
        ZkCliVerbHint(word).value_or("`synod --help` lists the commands, as does `help` in the shell");
    return absl::InvalidArgumentError(absl::StrCat("unknown command: ", Shown(word), "; ", hint));
  }

  // The verb's own options hide the global ones.
  const CLI::Option* FindOption(const std::string& name) {
    for (const CLI::App* app = scope_; app != nullptr; app = app->get_parent()) {
      const CLI::Option* option = app->get_option_no_throw(name);
      if (option == nullptr) continue;
      help_ = help_ || option == app->get_help_ptr();
      return option;
    }
    return nullptr;
  }

  absl::Status UnknownOption(const std::string& word) const {
    return Invalid("unknown option " + Shown(word) + "; put -- before a value that starts with a dash");
  }

  absl::Status TakeLongOption(const std::string& word) {
    const size_t equals = word.find('=');
    const std::string name = word.substr(0, equals);
    const CLI::Option* option = FindOption(name);
    if (option == nullptr) return UnknownOption(name);
    if (!TakesValue(*option)) {
      if (equals + 1 == word.size()) return Invalid(name + " takes no value");
      out_.for_parser.push_back(word);
      return absl::OkStatus();
    }
    if (equals == std::string::npos) return TakeValue(*option, name, std::nullopt);
    return TakeValue(*option, name, word.substr(equals + 1));
  }

  // "-es" is two flags, "-v3" an option with its value.
  absl::Status TakeShortOptions(const std::string& word) {
    for (size_t i = 1; i < word.size(); ++i) {
      const std::string name = {'-', word[i]};
      const CLI::Option* option = FindOption(name);
      if (option == nullptr) return UnknownOption(word);
      if (TakesValue(*option))
        return TakeValue(*option, name, i + 1 < word.size() ? std::optional(word.substr(i + 1)) : std::nullopt);
      out_.for_parser.push_back(name);
    }
    return absl::OkStatus();
  }

  // Without an attached value it is the next word, whatever that looks like.
  absl::Status TakeValue(const CLI::Option& option, const std::string& name, std::optional<std::string> value) {
    if (!value.has_value()) {
      if (next_ == words_.size()) return Invalid(name + " needs a value");
      value = words_[next_++];
    }
    if (value->empty() && !AcceptsEmptyValue(option))
      return Invalid(name + " has an empty value; give it one or leave the option out");
    out_.for_parser.push_back(name);
    out_.for_parser.push_back(kValueMarker + *value);
    return absl::OkStatus();
  }

  const std::vector<std::string>& words_;
  size_t next_ = 0;
  CLI::App* scope_ = nullptr;
  size_t positionals_ = 0;
  size_t max_positionals_ = 0;
  bool help_ = false;
  ProtectedArguments out_;
};

}  // namespace

absl::StatusOr<ProtectedArguments> ProtectArguments(CLI::App& app, const std::vector<std::string>& words) {
  return ArgumentScanner(app, words).Run();
}

std::string HelpHint(const std::string& verb) { return "see `synod " + (verb.empty() ? "" : verb + " ") + "--help`"; }

}  // namespace synod::cli
