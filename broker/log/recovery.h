// What a start makes of the files of a partition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/log/log_files.h"
#include "broker/log/log_state.h"
#include "broker/log/rewind_state.h"
#include "broker/log/start_mark.h"
#include "broker/model/topic_settings.h"

namespace synod::broker::log {

inline constexpr std::string_view kCheckpointName = "checkpoint";
inline constexpr std::string_view kMetadataName = "partition.metadata";
inline constexpr std::string_view kDeletedSuffix = ".deleted";  // on its way out
inline constexpr std::string_view kCleanedSuffix = ".cleaned";  // being written by compaction
inline constexpr std::string_view kSwapSuffix = ".swap";        // to take the place of the segments that its name tells

// What partition.metadata holds.
std::string EncodeMetadata(const TopicId& topic_id);

// The topic that a partition directory belongs to. Empty only if the checkpoint and partition.metadata are absent, or
// were read and name no topic.
absl::StatusOr<TopicId> StoredTopic(storage::FileSystem* file_system, const std::string& path);

// Durably gives a log that is not open to another topic. After an error or a crash, call it again.
absl::Status ChangeStoredTopic(storage::FileSystem* file_system, const std::string& path, const TopicId& topic_id);

struct Recovered {
  LogState state;
  bool start_is_guessed = false;   // there was no checkpoint, so the log starts with the first file that was found
  int64_t synced_offset = 0;       // known to be on the disk; what stands behind it may only be in the page cache
  int64_t checkpoint_offset = -1;  // where the log ended when the checkpoint on the disk was written; -1: there is none
  std::optional<int64_t> purged_offset = std::nullopt;  // from its own file, which Recover does not read
  RewindState rewind_state = {};                        // likewise
  StartMark start_mark = {};
  bool clean = false;  // it was closed in order, so its last segment is on the disk as it is in the page cache
};

// `clean`: the broker ended in order. Anything that contradicts it is treated as after a crash. Errors are those of the
// file system: no state of the files is one.
absl::StatusOr<Recovered> Recover(LogFiles* files, const std::string& path, const TopicId& topic_id,
                                  const TopicSettings& settings, bool clean, int64_t now_ms);

// The name of a file that compaction made of the segments from base offset `from` up to offset `to`, without suffix.
std::string CleanedName(int64_t from, int64_t to);

// Computes size and timestamps of the segment, and its index, from its batches as far as they are sound.
absl::Status Describe(storage::File* file, uint64_t file_bytes, int64_t index_interval_bytes, Segment* segment,
                      SegmentIndex* index, int64_t* end_offset);

}  // namespace synod::broker::log
