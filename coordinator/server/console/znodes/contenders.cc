#include "coordinator/server/console/znodes/contenders.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <string_view>
#include <system_error>

namespace synod::console::znodes {
namespace {

// Contenders of different recipes ignore each other, so each recipe below one parent has its own holder.
enum class Recipe : uint8_t { kMutex, kReadWrite, kCuratorReadWrite, kKazoo, kLatch, kCandidate, kOffer, kWriteLock };

struct NamingScheme {
  std::string_view marker;  // what precedes the sequence number
  Recipe recipe;
  LockKind kind;
  bool ambiguous;  // persistent znodes with such names are more likely to be data
};

constexpr NamingScheme kNamingSchemes[] = {
    // Synod, Curator's InterProcessMutex and LeaderSelector, and the recipes in ZooKeeper's documentation.
    {"lock-", Recipe::kMutex, LockKind::kExclusive, false},
    {"read-", Recipe::kReadWrite, LockKind::kRead, true},
    {"write-", Recipe::kReadWrite, LockKind::kWrite, true},
    {"__READ__", Recipe::kCuratorReadWrite, LockKind::kRead, false},
    {"__WRIT__", Recipe::kCuratorReadWrite, LockKind::kWrite, false},
    // Lock, WriteLock and Election have the same names.
    {"__lock__", Recipe::kKazoo, LockKind::kExclusive, false},
    {"__rlock__", Recipe::kKazoo, LockKind::kRead, false},
    {"latch-", Recipe::kLatch, LockKind::kExclusive, false},         // Curator's LeaderLatch
    {"candidate-", Recipe::kCandidate, LockKind::kExclusive, true},  // Synod's LeaderLatch
    {"n_", Recipe::kOffer, LockKind::kExclusive, true},              // ZooKeeper's LeaderElectionSupport
};
// ZooKeeper's WriteLock: "x-SESSION-", in decimal from Java and in hexadecimal from C.
constexpr NamingScheme kWriteLockScheme{"x-", Recipe::kWriteLock, LockKind::kExclusive, true};

// A marker may follow a unique id, as in Curator's "_c_UUID-lock-", but "block-" is not "lock-".
bool EndsWithMarker(std::string_view stem, std::string_view marker) {
  if (!stem.ends_with(marker)) return false;
  stem.remove_suffix(marker.size());
  return stem.empty() || stem.ends_with('-') || marker.starts_with("__");
}

const NamingScheme* FindNamingScheme(std::string_view stem) {
  for (const NamingScheme& scheme : kNamingSchemes) {
    if (EndsWithMarker(stem, scheme.marker)) return &scheme;
  }
  const bool write_lock = stem.starts_with(kWriteLockScheme.marker) && stem.size() > 3 && stem.ends_with('-') &&
                          stem.find_first_not_of("-0123456789abcdef", 2) == std::string_view::npos;
  return write_lock ? &kWriteLockScheme : nullptr;
}

struct QueueEntry {
  const service::ListEntry* child;
  const NamingScheme* scheme;
  uint64_t sequence;
};

std::optional<QueueEntry> ParseContender(const service::ListEntry& child) {
  constexpr size_t kSequenceDigits = 10;
  const std::string_view name = child.name;
  const size_t stem_size = name.find_last_not_of("0123456789") + 1;  // 0 if there are only digits
  if (name.size() - stem_size < kSequenceDigits) return std::nullopt;
  QueueEntry entry{&child, FindNamingScheme(name.substr(0, stem_size)), 0};
  if (entry.scheme == nullptr) return std::nullopt;
  if (std::from_chars(name.data() + stem_size, name.data() + name.size(), entry.sequence).ec != std::errc())
    return std::nullopt;
  return entry;
}

}  // namespace

std::vector<Contender> FindContenders(const std::vector<service::ListEntry>& children) {
  struct RecipeState {
    bool plausible = false;
    bool has_readers = false;
    bool any_before = false;
    bool writer_before = false;
  };
  std::map<Recipe, RecipeState> recipes;
  std::vector<QueueEntry> queue;
  for (const service::ListEntry& child : children) {
    const std::optional<QueueEntry> entry = ParseContender(child);
    if (!entry) continue;
    queue.push_back(*entry);
    // Recipes look only at names, so a persistent znode among the contenders blocks those behind it.
    RecipeState& recipe = recipes[entry->scheme->recipe];
    recipe.plausible |= !entry->scheme->ambiguous || !child.stat || child.stat->ephemeral_owner != SessionId(0);
    recipe.has_readers |= entry->scheme->kind == LockKind::kRead;
  }
  std::stable_sort(queue.begin(), queue.end(),
                   [](const QueueEntry& a, const QueueEntry& b) { return a.sequence < b.sequence; });

  std::vector<Contender> contenders;
  for (const QueueEntry& entry : queue) {
    RecipeState& recipe = recipes[entry.scheme->recipe];
    if (!recipe.plausible) continue;
    const bool reader = entry.scheme->kind == LockKind::kRead;
    contenders.push_back({entry.child, !reader && recipe.has_readers ? LockKind::kWrite : entry.scheme->kind,
                          reader ? !recipe.writer_before : !recipe.any_before});
    recipe.any_before = true;
    recipe.writer_before |= !reader;
  }
  return contenders;
}

}  // namespace synod::console::znodes
