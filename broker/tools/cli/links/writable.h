// The last steps of every switch-over: linked topics stop following their source.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/losses.h"
#include "broker/tools/cli/links/link_command.h"

namespace synod::cli {

// FailedPrecondition: both clusters may have given out a producer id that the partitions have (C5).
absl::Status CheckProducerIds(LinkCommand& command, const std::vector<TopicPartition>& partitions);

// `topics` are sorted. A failover has a `loss`, which is recorded with the first of them. Its `ends` may be too low or
// missing, so the leaders are asked to correct them.
absl::Status MakeWritable(LinkCommand& command, const std::vector<std::string>& topics, const Offsets& ends,
                          const std::optional<broker::cluster::Loss>& loss = std::nullopt);

}  // namespace synod::cli
