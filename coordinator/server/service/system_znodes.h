// Rules for "/" and /zookeeper beyond their ACLs. These znodes are created open, as in ZooKeeper, but a quota can stop
// the writes of every client, and its znodes show the names and sizes of the subtree that it is for.
// The records of backups are open too, because no ACL can name all who may write them (P10).
//
// The rules are checked on the serving server, by its own configuration, so the results of logged commands stay as they
// are.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coordinator/access/caller.h"
#include "coordinator/access/policy.h"
#include "coordinator/server/service/backup_record_limit.h"
#include "coordinator/server/service/request.h"
#include "coordinator/server/service/writes.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::service {

// Whether the policy tells administrators from other clients. Without that, only the ACLs guard these znodes.
inline bool GuardsQuotas(const access::Policy& policy) { return policy.enforced() || !policy.admin_users.empty(); }

// The rule that forbids this write to `caller`, or Limit::kNone.
Limit SystemZnodeLimit(const Operation& operation, const access::IdentitySet& caller, const access::Policy& policy,
                       const statemachine::StateMachine& state, BackupRecordLimit* record_limit);

// Whether the write is an administrator's setAcl of "/", /zookeeper or a quota znode, or any write of
// theirs to the records of backups. No ACL may prevent these.
bool ReclaimsSystemZnode(const Operation& operation, const access::IdentitySet& caller, const access::Policy& policy);

// Whether `path` is /zookeeper/quota/P, or holds the limits or usage of P, where `caller` may not read P. If P does not
// exist, its nearest ancestor counts.
bool IsQuotaOfUnreadable(std::string_view path, const access::Caller& caller, const tree::DataTree& tree);

// Whether `caller` must be denied a read of `path` although its ACL may allow it.
bool IsQuotaReadDenied(std::string_view path, const access::IdentitySet& caller, const access::Policy& policy,
                       const statemachine::StateMachine& state);

// For one page of a walk: drops the paths below quota znodes of unreadable paths, and moves the cursor past them.
void SkipQuotasOfUnreadable(const access::Caller& caller, const tree::DataTree& tree, std::vector<std::string>* paths,
                            std::string* cursor);

}  // namespace synod::service
