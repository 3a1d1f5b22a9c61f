// What a broker that starts learns of its cluster before it registers: the cluster's id, and its own if it has none.
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/cluster/store.h"
#include "broker/model/ids.h"

namespace synod::broker::coordination {

// The id in /cluster/id. `known` is that of meta.properties, empty for a new log directory; the caller writes there
// what it gets. The first broker of a new cluster makes it: `fresh`, 128 random bits as TopicId::ToString writes them.
//   FailedPrecondition  the log directory belongs to another cluster, or the ensemble knows of none: there its
//   partitions
//                       would seem deleted. Final.
//   Unavailable         the ensemble could not answer: ask again.
void FindClusterId(cluster::Store* store, std::string known, std::string fresh,
                   absl::AnyInvocable<void(absl::StatusOr<std::string>)> done);

// For an operator: what to do about a /cluster/id that is gone.
std::string HowToRestoreClusterId(const std::string& id);

// An id that no broker has: above `reserved_max` (reserved.broker.max.id), for one without broker.id. Never given
// twice. Unavailable: ask again.
void DrawBrokerId(cluster::Store* store, int32_t reserved_max, absl::AnyInvocable<void(absl::StatusOr<BrokerId>)> done);

}  // namespace synod::broker::coordination
