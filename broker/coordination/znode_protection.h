// zookeeper.set.acl=true: makes sure that a broker protects its znodes without locking the others out (A16).
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/coordination/ensemble.h"
#include "broker/model/ids.h"

namespace synod::broker::coordination {

// Blocks, so it belongs to the start, after /cluster/id was found. `identity` is as in BrokerInfo::ensemble_identity.
// The first broker records its identity in the ACL of /synod/acl_owner. FailedPrecondition: the znodes belong to
// another identity, or a running broker has another one. Returns warnings about znodes that are still open.
absl::StatusOr<std::vector<std::string>> ClaimZnodes(const EnsembleOptions& options, BrokerId self,
                                                     const std::string& identity, absl::Duration timeout);

}  // namespace synod::broker::coordination
