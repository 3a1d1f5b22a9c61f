// The settings that commands read from, or change on, one particular broker.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

// min.insync.replicas of those of `topics` for which it is set anywhere, including the broker's file.
// FailedPrecondition: the broker refused.
absl::StatusOr<std::map<std::string, int32_t>> DescribeMinInsync(KafkaConnection& connection,
                                                                 const std::set<std::string>& topics);

// Sets a dynamic setting, or removes it if there is no value. FailedPrecondition: the broker refused.
absl::Status AlterBrokerConfig(KafkaConnection& connection, int32_t id, const std::string& key,
                               const std::optional<std::string>& value);

}  // namespace synod::kafka
