// ElectLeaders: gives leaderships back to the preferred replicas, or lets a replica lead that was not in sync when no
// other is left.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/handlers/dispatch/entry_result.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/metadata/admin_parts.h"
#include "broker/protocol/messages.h"

namespace synod::broker::handlers {

// Loop thread only. Writes the partitions into /admin/preferred_replica_election; the controller takes them out once it
// has decided.
class Elections {
 public:
  explicit Elections(const AdminParts& parts) : parts_(parts) {}

  void Elect(const RequestInfo& info, const protocol::ElectLeadersRequest& request,
             Respond<protocol::ElectLeadersResponse> respond);

 private:
  enum class Kind : int8_t { kPreferred = 0, kUnclean = 1 };
  struct Request;

  // ELECTION_NOT_NEEDED, PREFERRED_LEADER_NOT_AVAILABLE, ELIGIBLE_LEADERS_NOT_AVAILABLE, UNKNOWN_TOPIC_OR_PARTITION;
  // ok: it is worth trying.
  EntryResult Judge(Kind kind, const TopicPartition& partition) const;
  bool IsElected(Kind kind, const TopicPartition& partition) const;
  void Ask(const std::shared_ptr<Request>& request);
  void Await(const std::shared_ptr<Request>& request, int64_t zxid);

  const AdminParts parts_;
};

}  // namespace synod::broker::handlers
