// The brokers' ACLs, through librdkafka.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/cli/kafka_client.h"

namespace synod::cli {

// An ACL, or a filter: then ANY and a missing text match everything.
struct KafkaAcl {
  rd_kafka_ResourceType_t type = RD_KAFKA_RESOURCE_ANY;
  rd_kafka_ResourcePatternType_t pattern = RD_KAFKA_RESOURCE_PATTERN_ANY;
  std::optional<std::string> name;
  std::optional<std::string> principal;
  std::optional<std::string> host;
  rd_kafka_AclOperation_t operation = RD_KAFKA_ACL_OPERATION_ANY;
  rd_kafka_AclPermissionType_t permission = RD_KAFKA_ACL_PERMISSION_TYPE_ANY;
};

// Returns those that were created. The first failure is written to `status`; the others may still succeed.
std::vector<KafkaAcl> CreateKafkaAcls(KafkaClient& client, const std::vector<KafkaAcl>& acls, absl::Status* status);
// The same for those that were deleted.
std::vector<KafkaAcl> DeleteKafkaAcls(KafkaClient& client, const std::vector<KafkaAcl>& filters, absl::Status* status);
// A caller that has DescribeConfigs but not Describe on the cluster gets an empty list instead of an error.
absl::StatusOr<std::vector<KafkaAcl>> ListKafkaAcls(KafkaClient& client, const KafkaAcl& filter);

}  // namespace synod::cli
