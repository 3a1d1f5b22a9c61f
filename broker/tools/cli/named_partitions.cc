#include "broker/tools/cli/named_partitions.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "broker/tools/cli/cluster_text.h"
#include "broker/tools/cli/kafka_topics.h"

namespace synod::cli {

absl::StatusOr<std::vector<TopicPartition>> NamedPartitions(BrokerConnections& brokers,
                                                            const std::vector<std::string>& texts) {
  std::set<TopicPartition> named;
  for (const std::string& text : texts) {
    SYNOD_ASSIGN_OR_RETURN(const TopicChoice choice, ParseTopicChoice(text));
    const absl::StatusOr<kafka::Topic> topic = brokers.Topic(choice.topic);
    if (absl::IsNotFound(topic.status()))
      return absl::FailedPreconditionError("topic " + choice.topic +
                                           " does not exist; `synod topic list` lists the topics");
    SYNOD_RETURN_IF_ERROR(topic.status());
    for (const int32_t id : choice.partitions) {
      if (!topic->partitions.contains(id)) {
        return absl::FailedPreconditionError(
            absl::StrCat(choice.topic, " has no partition ", id, "; `synod topic describe` lists its partitions"));
      }
    }
    for (const auto& [id, partition] : topic->partitions) {
      if (choice.partitions.empty() || choice.partitions.contains(id)) named.insert({choice.topic, id});
    }
  }
  return std::vector(named.begin(), named.end());
}

std::string MalformedChoice(const std::vector<std::string>& texts) {
  for (const std::string& text : texts) {
    if (!ParseTopicChoice(text).ok()) return "\"" + text + "\" must be TOPIC, or TOPIC:0,2 for some partitions";
  }
  return "";
}

}  // namespace synod::cli
