#include "broker/tools/cli/placement/throttle_edits.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/throttle_settings.h"

namespace synod::cli {
namespace {

std::optional<std::string> ConfigValue(const DynamicConfig& config, const std::string& key) {
  const auto found = config.find(key);
  if (found == config.end()) return std::nullopt;
  return found->second;
}

std::set<std::string> ThrottleListEntries(const std::optional<std::string>& list) {
  const std::string text = absl::StrReplaceAll(list.value_or(""), {{" ", ""}, {"\t", ""}});
  return absl::StrSplit(text, ',', absl::SkipEmpty());
}

void EditThrottle(const std::string& key, const std::string& value, DynamicConfig* config, ThrottleEdits* edits) {
  (*edits)[key] = {ConfigValue(*config, key), value};
  (*config)[key] = value;
}

}  // namespace

ThrottleEdits ThrottleReplicas(const ThrottledReplicaLists& replicas, DynamicConfig* topic) {
  ThrottleEdits edits;
  for (const auto& [key, wanted] :
       {std::pair(std::string(broker::cluster::kLeaderThrottledReplicas), &replicas.leaders),
        std::pair(std::string(broker::cluster::kFollowerThrottledReplicas), &replicas.followers)}) {
    std::set<std::string> entries = ThrottleListEntries(ConfigValue(*topic, key));
    if (entries.contains("*")) continue;
    const size_t before = entries.size();
    entries.insert(wanted->begin(), wanted->end());
    if (entries.size() > before) EditThrottle(key, absl::StrJoin(entries, ","), topic, &edits);
  }
  return edits;
}

ThrottleEdits ThrottleBroker(int64_t rate, const DynamicConfig& defaults, DynamicConfig* broker) {
  ThrottleEdits edits;
  for (const std::string& key :
       {std::string(broker::cluster::kLeaderThrottledRate), std::string(broker::cluster::kFollowerThrottledRate)}) {
    const std::string present = ConfigValue(*broker, key).value_or(ConfigValue(defaults, key).value_or(""));
    if (const auto limit = broker::cluster::ParseThrottleRate(present); limit && *limit <= rate) continue;
    EditThrottle(key, absl::StrCat(rate), broker, &edits);
  }
  return edits;
}

void UndoThrottles(const ThrottleEdits& edits, DynamicConfig* config) {
  for (const auto& [key, edit] : edits) {
    std::optional<std::string> value = ConfigValue(*config, key);
    if (value == edit.written) {
      value = edit.before;
    } else if (value.has_value() && key.ends_with(".replicas")) {
      std::set<std::string> entries = ThrottleListEntries(value);
      const std::set<std::string> operators = ThrottleListEntries(edit.before);
      for (const std::string& entry : ThrottleListEntries(edit.written)) {
        if (!operators.contains(entry)) entries.erase(entry);
      }
      value = absl::StrJoin(entries, ",");
      if (entries.empty()) value.reset();
    }
    config->erase(key);
    if (value.has_value()) config->emplace(key, *value);
  }
}

}  // namespace synod::cli
