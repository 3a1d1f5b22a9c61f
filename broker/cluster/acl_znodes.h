// ACLs as Kafka stores them in ZooKeeper: one znode for each resource pattern
// (docs/internals/formats/cluster_znodes.md).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/access/acl.h"

namespace synod::broker::cluster {

using AclsByResource = std::map<access::ResourcePattern, access::AclEntries>;

// The pattern whose znode stores the ACLs of `resource`. That is the resource itself, unless its name is no valid znode
// name: then it is a wider pattern. Older brokers cannot read such a znode, and so deny everything that it covers
// (A14).
access::ResourcePattern AclHolder(const access::ResourcePattern& resource);

// Of a holder: /kafka-acl/Topic/orders, /kafka-acl-extended/prefixed/Topic/orders-. Names are not escaped.
std::string AclPath(const access::ResourcePattern& resource);
std::optional<access::ResourcePattern> ParseAclPath(std::string_view path);
// Whether the znodes of resources can be below this path.
bool IsAclDirectory(std::string_view path);

// `held` are the ACLs of the other resources that the znode stores.
std::string EncodeAcls(const access::AclEntries& entries, const AclsByResource& held = {});
// All entries or none: the one that is not understood may be a Deny.
absl::StatusOr<AclsByResource> DecodeAcls(const access::ResourcePattern& holder, std::string_view data);

}  // namespace synod::broker::cluster
