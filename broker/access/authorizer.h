// The brokers' access policy: what a client may do, by the rules of Kafka's authorizers (A14).
#pragma once

#include <string_view>

#include "broker/access/acl_table.h"
#include "broker/model/options.h"

namespace synod::broker::access {

// Pure. Allows everything unless options->authorizer is set.
class Authorizer {
 public:
  // Both outlive it.
  Authorizer(const BrokerOptions* options, const AclTable* acls) : options_(options), acls_(acls) {}

  // All that the subject may do with the resource. A Deny overrules every Allow, but does not apply to super users.
  Operations Granted(const Subject& subject, ResourceType type, std::string_view name) const;
  // Whether it may do this with at least one resource of the type.
  bool GrantedForSome(const Subject& subject, AclOperation operation, ResourceType type) const;

 private:
  bool IsUnrestricted(const Subject& subject) const;

  const BrokerOptions* const options_;
  const AclTable* const acls_;
};

}  // namespace synod::broker::access
