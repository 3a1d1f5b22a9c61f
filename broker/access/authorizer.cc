#include "broker/access/authorizer.h"

#include <algorithm>

namespace synod::broker::access {

bool Authorizer::IsUnrestricted(const Subject& subject) const {
  const auto& super_users = options_->super_users;
  return !options_->authorizer ||
         std::find(super_users.begin(), super_users.end(), subject.principal) != super_users.end();
}

Operations Authorizer::Granted(const Subject& subject, ResourceType type, std::string_view name) const {
  using enum AclOperation;
  if (IsUnrestricted(subject)) return kEveryOperation;
  Verdict verdict = acls_->Judge(subject, type, name);
  if (!verdict.any_acl) return options_->allow_everyone_if_no_acl ? kEveryOperation : 0;
  // Only an Allow implies other operations; a Deny does not.
  if ((verdict.allowed & (Bit(kRead) | Bit(kWrite) | Bit(kDelete) | Bit(kAlter))) != 0)
    verdict.allowed |= Bit(kDescribe);
  if ((verdict.allowed & Bit(kAlterConfigs)) != 0) verdict.allowed |= Bit(kDescribeConfigs);
  return verdict.allowed & ~verdict.denied;
}

bool Authorizer::GrantedForSome(const Subject& subject, AclOperation operation, ResourceType type) const {
  if (IsUnrestricted(subject)) return true;
  if (options_->allow_everyone_if_no_acl) return !acls_->DeniesAll(subject, operation, type);
  return acls_->AllowsSome(subject, operation, type);
}

}  // namespace synod::broker::access
