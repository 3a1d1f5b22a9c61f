#include "coordinator/runtime/program/key_table.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"

namespace synod::runtime {
namespace {

bool MatchesPattern(std::string_view key, std::string_view pattern) {
  if (!pattern.ends_with('*')) return key == pattern;
  pattern.remove_suffix(1);
  return key.starts_with(pattern);
}

bool IsHarmless(const IneffectiveKey& row, const std::string& value) {
  if (row.harmless_values == "*") return true;
  const std::vector<absl::string_view> harmless = absl::StrSplit(Sv(row.harmless_values), '|', absl::SkipEmpty());
  return std::any_of(harmless.begin(), harmless.end(),
                     [&](absl::string_view candidate) { return absl::EqualsIgnoreCase(value, candidate); });
}

// The Levenshtein distance, ignoring case.
size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 1; i <= a.size(); ++i) {
    size_t diagonal = std::exchange(row[0], i);
    for (size_t j = 1; j <= b.size(); ++j) {
      const bool same = absl::ascii_tolower(a[i - 1]) == absl::ascii_tolower(b[j - 1]);
      const size_t substituted = diagonal + (same ? 0 : 1);
      diagonal = std::exchange(row[j], std::min({row[j] + 1, row[j - 1] + 1, substituted}));
    }
  }
  return row.back();
}

// Empty if no candidate is close enough to explain `key` as a typing error.
std::string_view ClosestKey(std::string_view key, const std::vector<std::string>& candidates) {
  constexpr size_t kMaxTypos = 3;
  std::string_view closest;
  size_t limit = std::min(kMaxTypos, key.size() / 4) + 1;
  for (const std::string& candidate : candidates) {
    if (key.size() >= candidate.size() + limit) continue;
    const size_t distance = EditDistance(key, candidate);
    if (distance >= limit) continue;
    limit = distance;
    closest = candidate;
  }
  return closest;
}

}  // namespace

KeyTable::KeyTable(Dialect dialect, Setters setters, std::span<const IneffectiveKey> ineffective,
                   std::vector<std::string> other_keys)
    : dialect_(dialect), setters_(std::move(setters)), ineffective_(ineffective), suggestions_(std::move(other_keys)) {
  for (const IneffectiveKey& row : ineffective_) {
    SYNOD_CHECK(row.harmless_values == "*" || !row.reason.empty()) << row.pattern;
  }
  for (const auto& [key, setter] : setters_) suggestions_.push_back(key);
}

absl::Status KeyTable::Set(const std::string& key, const Property& property) const {
  const auto setter = setters_.find(key);
  SYNOD_CHECK(setter != setters_.end()) << key;
  return IsUnset(property.value) ? absl::OkStatus() : setter->second(property, dialect_);
}

KeyVerdict KeyTable::Classify(const std::string& key, const std::string& value) const {
  const std::string name = dialect_ == Dialect::kKafka ? absl::AsciiStrToLower(key) : key;
  const auto row = std::find_if(ineffective_.begin(), ineffective_.end(), [&](const IneffectiveKey& candidate) {
    return MatchesPattern(name, candidate.pattern);
  });
  if (row == ineffective_.end()) return {KeyVerdict::Kind::kUnknown, UnknownKeyReason(key)};
  if (IsUnset(value) || IsHarmless(*row, value)) return {KeyVerdict::Kind::kHarmless, ""};
  return {row->refused ? KeyVerdict::Kind::kRefused : KeyVerdict::Kind::kIgnored, std::string(row->reason)};
}

std::string KeyTable::UnknownKeyReason(const std::string& key) const {
  const std::string_view closest = ClosestKey(key, suggestions_);
  return closest.empty() ? "unknown key" : absl::StrCat("unknown key; did you mean ", Sv(closest), "?");
}

}  // namespace synod::runtime
