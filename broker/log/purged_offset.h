// The offset below which a compacted log may lack tombstones (B19), and the file that stores it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "broker/log/partition_directory.h"

namespace synod::broker::log {

inline constexpr std::string_view kPurgedOffsetName = "purged-offset";

// docs/internals/formats/partition_log.md. nullopt: the bytes are corrupt.
std::string EncodePurgedOffset(int64_t offset);
std::optional<int64_t> DecodePurgedOffset(std::string_view bytes);

// Loop thread only. It has a file of its own, because older releases must be able to read the checkpoint.
class PurgedOffset {
 public:
  // Without a `stored` value an older release may have removed any tombstone below `cleaned_offset`.
  PurgedOffset(const PartitionDirectory* directory, std::optional<int64_t> stored, int64_t cleaned_offset)
      : directory_(directory), offset_(stored.value_or(cleaned_offset)), stored_(stored.has_value()) {}

  int64_t value() const { return offset_; }
  // Durable when it returns. After a shortage the value is unchanged.
  absl::Status Store(int64_t offset);
  // Compaction has replaced the file, whose name may not be durable yet.
  void OnReplaced(int64_t offset) {
    offset_ = offset;
    stored_ = false;
  }

 private:
  const PartitionDirectory* const directory_;
  int64_t offset_;
  bool stored_;
};

}  // namespace synod::broker::log
