#include "coordinator/cli/operation_text.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "coordinator/base/hex.h"
#include "coordinator/base/units.h"
#include "coordinator/cli/acl_text.h"
#include "coordinator/cli/format.h"

namespace synod::cli {
namespace {

using client::Operation;
using Kind = Operation::Kind;

struct Grammar {
  Kind kind;
  size_t words;  // at most, without options, the verb included
  bool data;     // the third word is data; otherwise an ACL
  std::set<std::string> options;
};

const std::map<std::string, Grammar>& Grammars() {
  static const auto* const kGrammars = new std::map<std::string, Grammar>{
      {"create",
       {Kind::kCreate, 3, true, {"-e", "-s", "--container", "--ttl", "--acl", "--if-absent", "--or-set", "--hex"}}},
      {"set", {Kind::kSet, 3, true, {"-v", "--hex"}}},
      {"delete", {Kind::kDelete, 2, false, {"-v", "--if-there"}}},
      {"rm", {Kind::kDeleteTree, 2, false, {"-v", "--max", "-R"}}},
      {"check", {Kind::kCheck, 2, false, {"-v"}}},
      {"acl", {Kind::kSetAcl, 3, false, {"-v"}}},
  };
  return *kGrammars;
}

// What was read, before it becomes an operation.
struct Parts {
  std::vector<std::string> plain;
  std::map<std::string, std::string> options;  // with the word that follows, if the option takes one
  bool has(const std::string& option) const { return options.count(option) > 0; }
};

// "--" is rarely needed: data that begins with a dash is only taken for an option if it is one of this operation's.
absl::StatusOr<Parts> Sort(const std::vector<std::string>& words, const Grammar& grammar) {
  static const std::set<std::string> kWithValue = {"-v", "--ttl", "--acl", "--max"};
  Parts out;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word == "--" && i + 1 < words.size()) {
      out.plain.insert(out.plain.end(), words.begin() + static_cast<std::ptrdiff_t>(i) + 1, words.end());
      break;
    }
    if (grammar.options.count(word) == 0) {
      if (word.size() > 2 && word[0] == '-' && word[1] == '-')
        return absl::InvalidArgumentError("unknown option " + word);
      out.plain.push_back(word);
      continue;
    }
    std::string value;
    if (kWithValue.count(word) > 0) {
      if (i + 1 == words.size()) return absl::InvalidArgumentError(word + " needs a value");
      value = words[++i];
    }
    if (!out.options.emplace(word, value).second) return absl::InvalidArgumentError(word + " is given twice");
  }
  return out;
}

absl::Status FillCreate(const Parts& parts, Operation* out) {
  const auto mode = ModeOf(parts.has("-e"), parts.has("-s"), parts.has("--container"), parts.has("--ttl"));
  if (!mode.has_value())
    return absl::InvalidArgumentError(
        "-e cannot be combined with --container or --ttl, and --container cannot be combined with -s or --ttl");
  out->mode = *mode;
  if (parts.has("--ttl")) {
    const auto ttl = ParseTime(parts.options.at("--ttl"));
    if (!ttl.has_value()) return absl::InvalidArgumentError(NotATime(parts.options.at("--ttl")));
    out->ttl = *ttl;
  }
  if (parts.has("--acl")) {
    auto acl = ParseAcl(parts.options.at("--acl"));
    if (!acl.ok()) return acl.status();
    out->acl = *std::move(acl);
  }
  if (parts.has("--if-absent") && parts.has("--or-set"))
    return absl::InvalidArgumentError("--if-absent and --or-set cannot be combined");
  if (parts.has("--if-absent")) out->on_existing = client::OnExisting::kKeep;
  if (parts.has("--or-set")) out->on_existing = client::OnExisting::kSet;
  if (out->on_existing != client::OnExisting::kFail && parts.has("-s"))
    return absl::InvalidArgumentError(
        "-s cannot be combined with --if-absent or --or-set, because a sequential znode is always new");
  return absl::OkStatus();
}

}  // namespace

std::string_view OperationName(Kind kind) {
  constexpr std::string_view kNames[] = {"create", "delete", "set", "check", "acl", "rm"};
  return kNames[static_cast<int>(kind)];
}

std::optional<client::CreateMode> ModeOf(bool ephemeral, bool sequential, bool container, bool ttl) {
  if (ephemeral && (container || ttl)) return std::nullopt;
  if (container && (sequential || ttl)) return std::nullopt;
  if (container) return client::CreateMode::kContainer;
  if (ttl) return sequential ? client::CreateMode::kPersistentSequentialTtl : client::CreateMode::kPersistentTtl;
  return static_cast<client::CreateMode>((ephemeral ? 1 : 0) + (sequential ? 2 : 0));
}

std::optional<absl::Duration> ParseTime(const std::string& text) {
  const std::optional<absl::Duration> time = ParseDuration(text);
  return time == absl::ZeroDuration() ? std::nullopt : time;
}

std::string NotATime(const std::string& text) {
  return "invalid duration: " + text + "; use a positive one such as 500ms, 90s, 1h30m, 7d or 2w";
}

absl::StatusOr<Operation> ParseOperation(const std::vector<std::string>& words) {
  const auto grammar = words.empty() ? Grammars().end() : Grammars().find(words[0]);
  if (grammar == Grammars().end())
    return absl::InvalidArgumentError("the operation must be create, set, delete, rm, check or acl");
  auto parts = Sort(words, grammar->second);
  if (!parts.ok()) return parts.status();
  const std::vector<std::string>& plain = parts->plain;
  if (plain.size() < 2) return absl::InvalidArgumentError("the operation needs a path");
  if (plain.size() > grammar->second.words)
    return absl::InvalidArgumentError("too many arguments; quote data that contains spaces");
  Operation out;
  out.kind = grammar->second.kind;
  out.path = plain[1];
  if (out.kind == Kind::kSet && plain.size() < 3) return absl::InvalidArgumentError("set needs data");
  if (out.kind == Kind::kSetAcl && plain.size() < 3) return absl::InvalidArgumentError("acl needs an ACL");
  if (parts->has("-v") && !absl::SimpleAtoi(parts->options.at("-v"), &out.version))
    return absl::InvalidArgumentError("-v needs a number");
  if (parts->has("--max") && !absl::SimpleAtoi(parts->options.at("--max"), &out.max_nodes))
    return absl::InvalidArgumentError("--max needs a number");
  out.missing_ok = parts->has("--if-there");
  if (out.kind == Kind::kCreate) {
    if (absl::Status filled = FillCreate(*parts, &out); !filled.ok()) return filled;
  }
  if (plain.size() < 3) return out;
  if (grammar->second.data) {
    out.data = parts->has("--hex") ? FromHex(plain[2]) : plain[2];
    if (!out.data.has_value()) return absl::InvalidArgumentError("--hex needs an even number of hex digits");
  } else {
    auto acl = ParseAcl(plain[2]);
    if (!acl.ok()) return acl.status();
    out.acl = *std::move(acl);
  }
  return out;
}

}  // namespace synod::cli
