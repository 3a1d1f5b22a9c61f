// The groups' offsets of deleted topics, kept for `synod topic undelete --groups` (B35). The znodes are described in
// docs/internals/formats/group_znodes.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"

namespace synod::broker::cluster {

inline constexpr std::string_view kKeptOffsetsFeature = "undelete.groups";
inline constexpr std::string_view kKeptOffsetsPath = "/synod/kept_offsets";
inline constexpr size_t kKeptOffsetsGroupBytes = 256 << 10;  // of one group for one topic
inline constexpr size_t kKeptOffsetsTotalBytes = 16 << 20;

// An OffsetCommit with this generation sets only the partitions for which the group has no offset, and answers
// kOperationNotAttempted for the others. To an older broker it is any commit from outside the group.
inline constexpr int32_t kCommitIfAbsentGeneration = INT32_MIN + 1;

// While this znode exists, the offsets of all groups are kept.
std::string KeptOffsetsMarkPath(const TopicId& id);
std::string KeptGroupOffsetsPath(const TopicId& id, std::string_view group);
// The end offsets with which the topic was undeleted, encoded like a group's offsets.
std::string UndeletedEndsPath(const TopicId& id);

struct KeptOffsetsName {
  TopicId topic_id;
  std::optional<std::string> group;  // nullopt: the znode is not a group's
};
// Of a child of kKeptOffsetsPath. nullopt: it names no topic.
std::optional<KeptOffsetsName> ParseKeptOffsetsName(std::string_view name);

struct KeptOffset {
  int64_t offset = 0;
  std::string metadata = {};
  bool operator==(const KeptOffset&) const = default;
};
using KeptOffsets = std::map<int32_t, KeptOffset>;  // by partition

std::string EncodeKeptOffsets(const KeptOffsets& offsets);
// DataLoss. An empty znode stands for offsets that were too large to keep.
absl::StatusOr<KeptOffsets> DecodeKeptOffsets(std::string_view data);

}  // namespace synod::broker::cluster
