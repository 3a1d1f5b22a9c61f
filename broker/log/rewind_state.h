// What a log must remember so that `synod link rewind` can tell whether its records may stay (C3), and the file for it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace synod::broker::log {

class PartitionDirectory;

inline constexpr std::string_view kRewindStateName = "rewind-state";

struct RewindState {
  static constexpr int64_t kUnknownOffset = INT64_MAX;

  // The leader epochs in which the partition was last rewound, and last emptied for a new copy; 0: never. Its batches
  // cannot tell, because a new copy has the same offsets and epochs as the old one.
  int32_t rewound_in = 0, restarted_in = 0;
  // No compaction has used a record from this offset on, here or in a log from which this one was copied.
  int64_t compacted_offset = 0;
  bool operator==(const RewindState&) const = default;
};

// docs/internals/formats/partition_log.md. nullopt: the bytes are corrupt.
std::string EncodeRewindState(const RewindState& state);
std::optional<RewindState> DecodeRewindState(std::string_view bytes);

// Loop thread only.
class RewindStateFile {
 public:
  RewindStateFile(const PartitionDirectory* directory, const RewindState& stored)
      : directory_(directory), state_(stored) {}

  const RewindState& value() const { return state_; }
  // Durable when it returns. After a shortage the value is unchanged.
  absl::Status Store(const RewindState& state);
  // Compaction has replaced the file. A power failure can undo that only together with the compaction.
  void OnReplaced(const RewindState& state) { state_ = state; }

 private:
  const PartitionDirectory* const directory_;
  RewindState state_;
};

}  // namespace synod::broker::log
