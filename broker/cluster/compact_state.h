// Reads a partition's state znode without a JSON parser. After a failure every broker reads thousands of them at once.
#pragma once

#include <optional>
#include <string_view>

#include "broker/cluster/cluster_image.h"

namespace synod::broker::cluster {

// Whether JSON writes the text between quotes as it is.
bool NeedsNoEscapes(std::string_view text);

// Accepts only valid states exactly as EncodePartitionState writes them, without the members that are rare. For all
// other data, valid or not, it returns nullopt, and the JSON parser decides.
std::optional<PartitionState> ParseCompactState(std::string_view data);

}  // namespace synod::broker::cluster
