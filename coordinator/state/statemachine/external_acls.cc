#include "coordinator/state/statemachine/external_acls.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "coordinator/access/external_schemes.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::statemachine {
namespace {

// Of an ACL or a set of identities.
bool AnyExternal(const auto& list) {
  return std::any_of(list.begin(), list.end(), [](const auto& one) { return access::IsExternalScheme(one.scheme); });
}

bool IsExternalAcl(const WantedAcl& wanted, const access::IdentitySet& caller) {
  if (!wanted) return false;
  const auto is_auth = [](const access::AclEntry& entry) { return entry.scheme == "auth"; };
  const bool external =
      AnyExternal(*wanted) || (std::any_of(wanted->begin(), wanted->end(), is_auth) && AnyExternal(caller));
  return external && access::FixUp(*wanted, caller).has_value();
}

// Of an Operation or a TreeOp.
bool SetsExternalAcl(const auto& op, const access::IdentitySet& caller) {
  if (const auto* create = std::get_if<CreateOp>(&op)) return IsExternalAcl(create->acl, caller);
  const auto* set = std::get_if<SetAclOp>(&op);
  return set != nullptr && IsExternalAcl(set->acl, caller);
}

bool AnySetsExternalAcl(const std::vector<TreeOp>& ops, const access::IdentitySet& caller) {
  return std::any_of(ops.begin(), ops.end(), [&](const TreeOp& op) { return SetsExternalAcl(op, caller); });
}

}  // namespace

std::optional<access::Acl> FixUpAtVersion(const access::Acl& wanted, const access::IdentitySet& caller,
                                          uint32_t version) {
  if (version >= kExternalAclVersion) return access::FixUp(wanted, caller);
  if (AnyExternal(wanted)) return std::nullopt;
  if (!AnyExternal(caller)) return access::FixUp(wanted, caller);
  access::IdentitySet known = caller;
  std::erase_if(known, [](const access::Identity& identity) { return access::IsExternalScheme(identity.scheme); });
  return access::FixUp(wanted, known);
}

bool HasExternalAcl(const Operation& operation, const access::IdentitySet& caller) {
  if (const auto* multi = std::get_if<MultiOp>(&operation)) return AnySetsExternalAcl(multi->ops, caller);
  if (const auto* txn = std::get_if<TxnOp>(&operation)) {
    return AnySetsExternalAcl(txn->then_ops, caller) || AnySetsExternalAcl(txn->else_ops, caller);
  }
  return SetsExternalAcl(operation, caller);
}

}  // namespace synod::statemachine
