#include "broker/tools/cli/cluster_text.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace synod::cli {
namespace {

bool Has(const std::vector<int32_t>& ids, int32_t id) { return std::find(ids.begin(), ids.end(), id) != ids.end(); }

}  // namespace

ReplicaCounts CountReplicas(const kafka::Topics& topics) {
  ReplicaCounts counts;
  for (const auto& [name, topic] : topics) {
    for (const auto& [index, p] : topic.partitions) {
      ++counts.partitions;
      counts.replicas = std::max(counts.replicas, static_cast<int>(p.replicas.size()));
      if (p.in_sync.size() < p.replicas.size()) ++counts.not_in_sync;
      if (p.leader < 0) ++counts.without_leader;
    }
  }
  return counts;
}

std::string HealthText(const ReplicaCounts& counts) {
  if (counts.partitions == 0) return "There are no partitions yet.";
  const std::string all =
      counts.partitions == 1 ? "The only partition" : absl::StrCat("All ", counts.partitions, " partitions");
  if (counts.not_in_sync == 0 && counts.without_leader == 0)
    return all + (counts.partitions == 1 ? " has" : " have") + " a leader and all replicas in sync.";
  return absl::StrCat("Of ", counts.partitions, " partitions ", counts.without_leader, " have no leader and ",
                      counts.not_in_sync, " lack replicas in sync.");
}

std::map<int32_t, BrokerLoad> CountLoads(const kafka::Topics& topics) {
  std::map<int32_t, BrokerLoad> loads;
  for (const auto& [name, topic] : topics) {
    for (const auto& [index, p] : topic.partitions) {
      for (const int32_t id : p.replicas) {
        BrokerLoad& load = loads[id];
        ++(id == p.leader ? load.leads : load.follows);
        if (id != p.leader && !Has(p.in_sync, id)) ++load.not_in_sync;
      }
    }
  }
  return loads;
}

std::string IdList(const std::vector<int32_t>& ids) { return ids.empty() ? "-" : absl::StrJoin(ids, ","); }

std::string NotAThrottle(const std::string& text) {
  return "--throttle " + text +
         " is not a rate; give bytes per second, such as 1000000, 512K or 50M, or 0 for no limit";
}

absl::StatusOr<TopicChoice> ParseTopicChoice(const std::string& text) {
  TopicChoice choice{text.substr(0, text.find(':')), {}};
  const absl::Status wrong = absl::InvalidArgumentError("--topic must be TOPIC or TOPIC:0,2, got \"" + text + "\"");
  if (choice.topic.empty()) return wrong;
  if (choice.topic.size() == text.size()) return choice;
  for (const absl::string_view word : absl::StrSplit(text.substr(choice.topic.size() + 1), ',')) {
    int32_t partition = 0;
    if (!absl::SimpleAtoi(word, &partition) || partition < 0) return wrong;
    choice.partitions.insert(partition);
  }
  return choice;
}

absl::StatusOr<kafka::SettingValues> ParseSettings(const std::vector<std::string>& texts) {
  kafka::SettingValues settings;
  for (const std::string& text : texts) {
    const size_t equals = text.find('=');
    if (equals == 0 || equals == std::string::npos)
      return absl::InvalidArgumentError("--config must be NAME=VALUE, such as retention.ms=86400000, got \"" + text +
                                        "\"");
    settings[text.substr(0, equals)] = text.substr(equals + 1);
  }
  return settings;
}

kafka::SettingValues Changed(const kafka::Settings& present, const kafka::SettingValues& set,
                             const std::vector<std::string>& removed) {
  kafka::SettingValues own;
  for (const auto& [name, setting] : present) {
    if (setting.is_own) own[name] = setting.value.value_or("");
  }
  for (const std::string& name : removed) own.erase(name);
  for (const auto& [name, value] : set) own[name] = value;
  return own;
}

}  // namespace synod::cli
