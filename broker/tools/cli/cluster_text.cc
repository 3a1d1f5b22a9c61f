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

std::string OneReplicaAdvice(const std::string& topic, size_t brokers) {
  return absl::StrCat(
      topic, " has only one replica, so the loss of one disk loses its records; run `synod topic alter ", topic,
      " --replication-factor ", std::min<size_t>(brokers, 3), "`, and set default.replication.factor on the brokers");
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

}  // namespace synod::cli
