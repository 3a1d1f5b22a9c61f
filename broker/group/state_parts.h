// How the encoded state of a group is stored: in one znode, or split over several if it is large
// (docs/internals/formats/group_znodes.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/cluster/store.h"
#include "broker/group/znodes.h"

namespace synod::broker::group {

inline constexpr size_t kMaxInlineStateBytes = cluster::Store::kMaxBytes * 3 / 4;
inline constexpr size_t kMaxStateBytes = size_t{16} << 20;

// Encodes `generation`. If that does not fit into one znode, members keep only the protocol that the group chose, as
// in Kafka.
std::string EncodeForStorage(Generation generation);

// What the state znode holds when the state itself is in parts.
struct PartsIndex {
  uint64_t set = 0;  // names the parts of one state; each save uses a new number
  uint32_t crc = 0;  // of all parts, joined
};
// Nullopt: `state` is not an index.
std::optional<PartsIndex> DecodePartsIndex(std::string_view state);
// The parent of all sets of parts, and of the parts of one set.
std::string PartsPath(std::string_view group);
std::string PartsPath(std::string_view group, uint64_t set);
// `parts` are the children of the set, in order. DataLoss: one is missing or was changed.
absl::StatusOr<std::string> JoinParts(const PartsIndex& index, const cluster::Store::Children::value_type& parts);

// Plans the writes that replace a group's stored state, and tracks which sets of parts may exist. Pure.
class StateParts {
 public:
  struct Plan {
    // Transactions to commit first, in order. They leave the stored state as it is.
    std::vector<cluster::Write> parts;
    // One transaction that switches to the new state and deletes the parts of earlier ones.
    std::vector<cluster::Write> last;
    std::vector<uint64_t> deleted_sets;
    size_t deleted_nodes = 0;  // an upper bound
  };

  // A child of PartsPath(group) that was found when the group was read.
  void Load(std::string_view child);
  // `state` has at most kMaxStateBytes.
  Plan Replace(std::string_view group, std::string state);
  // The last transaction of a plan was committed.
  void OnDeleted(const std::vector<uint64_t>& sets);

 private:
  std::set<uint64_t> sets_;
  uint64_t last_set_ = 0;
};

}  // namespace synod::broker::group
