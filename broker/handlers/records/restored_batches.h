// What a leader does with a Produce request of `synod topic restore` (P5).
#pragma once

#include "broker/cluster/cluster_image.h"
#include "broker/handlers/dispatch/entry_result.h"
#include "broker/protocol/messages.h"
#include "broker/replication/partition.h"

namespace synod::broker::handlers {

// Moves the log's start up to `restore_start`. It appends the batches unchanged if the log ends at `restore_end` and is
// replicated up to there; otherwise it appends nothing, without an error. REQUIRES: `partition` leads.
EntryResult AppendRestored(const cluster::ClusterImage& image, replication::Partition* partition,
                           const protocol::ProduceRequest::TopicData::PartitionData& records, ReceiveBuffer* buffer);

}  // namespace synod::broker::handlers
