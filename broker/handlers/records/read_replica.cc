#include "broker/handlers/records/read_replica.h"

#include "broker/handlers/metadata/metadata_view.h"
#include "broker/replication/follower.h"

namespace synod::broker::handlers {

BrokerId FollowerInRack(const DataParts& parts, const replication::Partition& partition, std::string_view rack,
                        std::string_view listener, int64_t offset) {
  // If the ensemble is down, followers do not serve.
  if (rack == parts.options->rack || !parts.replicas->session_held()) return kNoBroker;
  const replication::Leadership& leadership = *partition.leadership();
  for (const BrokerId id : leadership.state().isr) {
    const cluster::BrokerInfo* const broker = parts.image->broker(id);
    if (broker != nullptr && broker->rack == rack && EndpointOf(*broker, listener) != nullptr &&
        leadership.CanServe(id, offset))
      return id;
  }
  return kNoBroker;
}

bool FollowerCanServe(const DataParts& parts, const replication::Partition& partition, int64_t offset) {
  // Without its session it would not learn that it has left the in-sync set, and its consumers would stall.
  return parts.replicas->session_held() && partition.follower().IsReadable() &&
         offset >= partition.log()->start_offset() && offset <= partition.log()->end_offset();
}

}  // namespace synod::broker::handlers
