// Kafka's requests about ACLs. Any broker answers them.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "broker/access/acl.h"
#include "broker/tools/client/connection.h"

namespace synod::kafka {

// A filter, or an ACL if all its fields are set.
using Acl = broker::access::AclFilter;

struct Acls {
  std::vector<Acl> acls;  // those that were found, created or deleted
  Outcome outcome;        // the first refusal; other changes may still have been made
};

absl::StatusOr<Acls> CreateAcls(KafkaConnection& connection, const std::vector<Acl>& acls);
absl::StatusOr<Acls> DeleteAcls(KafkaConnection& connection, const std::vector<Acl>& filters);
absl::StatusOr<Acls> DescribeAcls(KafkaConnection& connection, const Acl& filter);

}  // namespace synod::kafka
