#include "broker/tools/client/configs.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/tools/client/call.h"

namespace synod::kafka {

absl::StatusOr<std::map<std::string, int32_t>> DescribeMinInsync(KafkaConnection& connection,
                                                                 const std::set<std::string>& topics) {
  constexpr int8_t kTopicResource = 2, kDefaultSource = 5;
  const std::vector<std::string> keys = {"min.insync.replicas"};
  broker::protocol::DescribeConfigsRequest request;
  for (const std::string& topic : topics) request.resources.push_back({kTopicResource, topic, keys});
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request, 2));
  std::map<std::string, int32_t> values;
  for (const auto& result : response.results) {
    if (result.error_code != 0 && result.error_code != Code(broker::ErrorCode::kUnknownTopicOrPartition))
      return Refusal("cannot read min.insync.replicas of topic " + result.resource_name, result.error_code);
    for (const auto& config : result.configs) {
      int32_t value = 0;
      if (config.name == keys[0] && config.config_source != kDefaultSource &&
          absl::SimpleAtoi(config.value.value_or(""), &value))
        values[result.resource_name] = value;
    }
  }
  return values;
}

absl::Status AlterBrokerConfig(KafkaConnection& connection, int32_t id, const std::string& key,
                               const std::optional<std::string>& value) {
  constexpr int8_t kBrokerResource = 4, kSet = 0, kDelete = 1;
  broker::protocol::IncrementalAlterConfigsRequest request;
  request.resources.push_back({kBrokerResource, absl::StrCat(id), {{key, value.has_value() ? kSet : kDelete, value}}});
  SYNOD_ASSIGN_OR_RETURN(const auto response, Call(connection, request, 1));
  for (const auto& result : response.responses) {
    if (result.error_code != 0) return Refusal("cannot change " + key, result.error_code);
  }
  return absl::OkStatus();
}

}  // namespace synod::kafka
