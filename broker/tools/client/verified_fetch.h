// Fetches that have the broker repair a batch whose checksum is wrong. It serves new batches unverified (B46).
#pragma once

#include "absl/status/statusor.h"
#include "broker/tools/client/call.h"

namespace synod::kafka {

// Returns `response` if its batches are intact. Otherwise it makes the broker check the others, waits briefly for their
// repair, and returns the next response to `request`, whose checksums the caller must verify. `options` need a frame.
absl::StatusOr<broker::protocol::FetchResponse> RefetchIfCorrupt(KafkaConnection& connection,
                                                                 const broker::protocol::FetchRequest& request,
                                                                 broker::protocol::FetchResponse response,
                                                                 CallOptions options);

// Call, and then RefetchIfCorrupt.
absl::StatusOr<broker::protocol::FetchResponse> FetchWithRepair(KafkaConnection& connection,
                                                                const broker::protocol::FetchRequest& request,
                                                                CallOptions options);

}  // namespace synod::kafka
