// The brokers' ACLs. The requests bypass librdkafka, whose release 2.0 cannot name a transactional id.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "broker/access/acl.h"
#include "broker/tools/cli/kafka_client.h"

namespace synod::cli {

// A filter, or an ACL if all its fields are set.
using KafkaAcl = broker::access::AclFilter;

// Returns those that were created. The first failure is written to `status`; the others may still succeed.
std::vector<KafkaAcl> CreateKafkaAcls(KafkaClient& client, const std::vector<KafkaAcl>& acls, absl::Status* status);
// The same for those that were deleted.
std::vector<KafkaAcl> DeleteKafkaAcls(KafkaClient& client, const std::vector<KafkaAcl>& filters, absl::Status* status);
absl::StatusOr<std::vector<KafkaAcl>> ListKafkaAcls(KafkaClient& client, const KafkaAcl& filter);

}  // namespace synod::cli
