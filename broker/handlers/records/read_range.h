// Serves ReadRange: the batches of a replica in any role, for another that repairs its log (B44).
#pragma once

#include <utility>

#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/protocol/messages.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::handlers {

// Loop thread only. The errors:
// - OFFSET_OUT_OF_RANGE: this replica does not have those batches, or has compacted them.
// - KAFKA_STORAGE_ERROR: it has lost them too, or cannot read them now.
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
