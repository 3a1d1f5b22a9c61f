#include "broker/group/consumer/regexes.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "broker/group/consumer/work_slices.h"
#include "re2/re2.h"

namespace synod::broker::group {
namespace {

// Compiling a regex, and matching one name, cannot be divided into slices.
constexpr size_t kRegexBytesMax = 8192;
constexpr size_t kRegexesMax = 32;
constexpr int kRegexProgramMax = 10'000;
constexpr size_t kOptionalRepetitionsMax = 1500;
constexpr size_t kUnicodeSetsMax = 16;
constexpr size_t kCachedRegexesMax = 16;

// The length of the token at the start of `rest`, inside which a bracket or parenthesis has no meaning.
size_t RegexTokenLength(std::string_view rest, bool in_class) {
  if (!in_class && rest.starts_with("\\Q")) return std::min(rest.find("\\E"), rest.size()) + 2;
  if (rest.starts_with('\\')) return 2;
  if (!in_class) return rest.starts_with("[^]") ? 3 : rest.starts_with("[]") ? 2 : 1;
  const size_t name_end = rest.starts_with("[:") ? rest.substr(0, sizeof "[:^xdigit:]").find(":]", 2) : rest.npos;
  return name_end == rest.npos ? 1 : name_end + 2;
}

// Java writes a named group as (?<name>...), and this version of RE2 knows only (?P<name>...).
std::string InRe2Syntax(std::string_view regex) {
  std::string result;
  for (bool in_class = false; !regex.empty();) {
    if (!in_class && regex.starts_with("(?<") && !regex.starts_with("(?<=") && !regex.starts_with("(?<!")) {
      result += "(?P<";
      regex.remove_prefix(3);
      continue;
    }
    const std::string_view token = regex.substr(0, RegexTokenLength(regex, in_class));
    in_class = in_class ? token != "]" : token.starts_with('[');
    result += token;
    regex.remove_prefix(token.size());
  }
  return result;
}

std::unique_ptr<RE2> CompileRegex(const std::string& regex, int64_t bytes_max) {
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(bytes_max);
  options.set_never_capture(true);
  return std::make_unique<RE2>(InRe2Syntax(regex), options);
}

// RE2 expands Unicode classes and counted repetitions before any of its limits applies, so they are counted in the
// text. Escapes are ignored here, which can only count too many.

// Classes such as \pL, and ranges that end beyond ASCII.
size_t UnicodeSetsIn(std::string_view regex) {
  size_t sets = 0;
  for (; regex.size() > 1; regex.remove_prefix(1)) {
    if (regex.starts_with("\\p") || regex.starts_with("\\P") || regex.starts_with("-\\x{") ||
        (regex[0] == '-' && !absl::ascii_isascii(static_cast<unsigned char>(regex[1]))))
      ++sets;
  }
  return sets;
}

struct Repetitions {
  size_t all = 0;       // the sum of the last numbers of {n}, {n,} and {n,m}
  size_t optional = 0;  // the sum of m - n, and 1 for each ?. A run of them takes quadratic time to compile.
};

Repetitions RepetitionsIn(std::string_view regex) {
  Repetitions sums;
  size_t count = 0;
  size_t least = SIZE_MAX;
  char previous = 0;
  for (const char c : regex) {
    if (absl::ascii_isdigit(static_cast<unsigned char>(c))) {
      if (previous == ',') least = std::exchange(count, 0);
      count = std::min<size_t>(count * 10 + (c - '0'), kRegexProgramMax);
    } else if (c != ',') {
      if (c == '}') {
        sums.all += count;
        sums.optional += count - std::min(count, least);
      }
      if (c == '?') ++sums.optional;
      count = 0;
      least = SIZE_MAX;
    }
    previous = c;
  }
  return sums;
}

}  // namespace

std::string RegexProblem(const std::string& regex, const Roster& roster) {
  if (regex.empty()) return "";
  if (regex.size() > kRegexBytesMax)
    return absl::StrCat("the topic regex has ", regex.size(), " bytes; shorten it to ", kRegexBytesMax);
  std::set<std::string_view> used;
  for (const auto& [number, member] : roster.all()) {
    if (member.subscription.regex == regex) return "";
    if (!member.subscription.regex.empty()) used.insert(member.subscription.regex);
  }
  if (used.size() >= kRegexesMax)
    return absl::StrCat("the group already uses ", kRegexesMax, " different topic regexes; use one of them");
  if (UnicodeSetsIn(regex) > kUnicodeSetsMax) {
    return absl::StrCat("the topic regex `", regex, "` has more than ", kUnicodeSetsMax,
                        " Unicode classes or ranges; topic names are ASCII, so use classes such as [a-z]");
  }
  if (const Repetitions sums = RepetitionsIn(regex);
      sums.all <= kRegexProgramMax && sums.optional <= kOptionalRepetitionsMax) {
    // With little memory, the compiler gives up early on a program that is too large.
    const std::unique_ptr<RE2> compiled = CompileRegex(regex, 384 << 10);
    if (compiled->ok() && compiled->ProgramSize() <= kRegexProgramMax) return "";
    if (!compiled->ok() && compiled->error_code() != RE2::ErrorPatternTooLarge)
      return absl::StrCat("the topic regex `", regex, "` is not valid RE2 syntax: ", compiled->error());
  }
  return absl::StrCat("the topic regex `", regex, "` is too complex; use fewer counted repetitions and optional parts");
}

const RE2& RegexCache::Compile(const std::string& regex, size_t* work) {
  if (const auto found = compiled_.find(regex); found != compiled_.end()) return *found->second;
  if (compiled_.size() >= kCachedRegexesMax) compiled_.erase(compiled_.begin());
  const RE2& compiled = *(compiled_[regex] = CompileRegex(regex, 2 << 20));
  *work += 5000 * (1 + UnicodeSetsIn(regex)) + 150 * (regex.size() + std::max(compiled.ProgramSize(), 0));
  return compiled;
}

const std::set<std::string>* RegexMatches::Match(const std::string& regex, size_t* work) {
  const auto [it, is_new] = entries_.try_emplace(regex);
  Entry& entry = it->second;
  if (is_new && !regex.empty()) {
    for (const auto& [name, info] : image_->topics()) entry.untested.insert(entry.untested.end(), name);
    *work += 20 * entry.untested.size();
  }
  if (entry.untested.empty()) return &entry.matches;
  const RE2& compiled = cache_->Compile(regex, work);
  if (is_new) return nullptr;  // compiling may have used up the slice
  const auto instructions = static_cast<size_t>(std::max(compiled.ProgramSize(), 0));
  size_t matching = 0;
  while (!entry.untested.empty() && matching < WorkSlices::kSliceWork) {
    auto name = entry.untested.extract(entry.untested.begin());
    // At worst, RE2 runs every instruction for every byte. Few regexes come near that.
    matching += 50 + instructions * name.value().size();
    entry.matches.erase(name.value());
    if (image_->topic(name.value()) != nullptr && RE2::FullMatch(name.value(), compiled))
      entry.matches.insert(std::move(name));
  }
  *work += matching;
  return entry.untested.empty() ? &entry.matches : nullptr;
}

void RegexMatches::AddPossibleMatches(const std::string& regex, std::set<std::string>* topics) const {
  if (const auto found = entries_.find(regex); found != entries_.end()) {
    topics->insert(found->second.matches.begin(), found->second.matches.end());
    topics->insert(found->second.untested.begin(), found->second.untested.end());
  } else if (!regex.empty()) {
    for (const auto& [name, info] : image_->topics()) topics->insert(name);
  }
}

void RegexMatches::OnTopics(const std::set<std::string>& names) {
  for (auto& [regex, entry] : entries_) {
    if (!regex.empty()) entry.untested.insert(names.begin(), names.end());
  }
}

void RegexMatches::Prune(const Roster& roster) {
  std::erase_if(entries_, [&roster](const auto& entry) {
    return std::ranges::none_of(roster.all(),
                                [&](const auto& one) { return one.second.subscription.regex == entry.first; });
  });
}

}  // namespace synod::broker::group
