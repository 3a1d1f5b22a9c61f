// Serves ReadRange: the batches of a replica in any role, for another that repairs its log (B44).
#pragma once

#include <utility>

#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/protocol/messages.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::handlers {

// Loop thread only. With an error, `to_offset` says how far the replica lacks the batches, if it does:
// - OFFSET_OUT_OF_RANGE: they are outside its log.
// - KAFKA_STORAGE_ERROR: it has lost them too, or cannot read them now.
// - OFFSET_NOT_AVAILABLE: it must first compact its log as far as the asker has.
// An empty range only makes it verify the checksums of what it serves from now on.
class ReadRange {
 public:
  explicit ReadRange(const DataParts& parts) : parts_(parts) {}

  void Handle(const RequestInfo&, const protocol::ReadRangeRequest& request,
              Respond<protocol::ReadRangeResponse> respond) {
    Read(request, 0, std::move(respond));
  }

 private:
  // `round`: how often something had to be loaded for this request.
  void Read(const protocol::ReadRangeRequest& request, int round, Respond<protocol::ReadRangeResponse> respond);

  const DataParts parts_;
  TaskScope scope_;
};

}  // namespace synod::broker::handlers
