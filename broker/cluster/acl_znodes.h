// ACLs as Kafka stores them in ZooKeeper: one znode for each resource pattern
// (docs/internals/formats/cluster_znodes.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/access/acl.h"

namespace synod::broker::cluster {

// /kafka-acl/Topic/orders, /kafka-acl-extended/prefixed/Topic/orders-. Names are not escaped.
std::string AclPath(const access::ResourcePattern& resource);
std::optional<access::ResourcePattern> ParseAclPath(std::string_view path);
// Whether the znodes of resources can be below this path.
bool IsAclDirectory(std::string_view path);

std::string EncodeAcls(const access::AclEntries& entries);
// All entries or none: the one that is not understood may be a Deny.
absl::StatusOr<access::AclEntries> DecodeAcls(std::string_view data);

}  // namespace synod::broker::cluster
