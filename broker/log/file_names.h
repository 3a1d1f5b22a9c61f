// Reads the names in a partition's directory (docs/internals/formats/partition_log.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace synod::broker::log {

// Of a segment's log or index.
std::optional<int64_t> BaseOf(const std::string& name);

// Of a directory entry FROM-TO.swap.
struct Swap {
  std::string name;
  int64_t from = 0;
  int64_t to = 0;
};

std::vector<Swap> FindSwaps(const std::vector<std::string>& names);

}  // namespace synod::broker::log
