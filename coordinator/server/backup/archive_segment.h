// One file of archived log entries (K2). Format: docs/internals/formats/archive.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "coordinator/raft/consensus/types.h"
#include "coordinator/server/backup/frame_file.h"

namespace synod::backup {

// A place in an archived log, between two frames.
struct LogPosition {
  EnsembleId ensemble;
  consensus::LogEnd last;         // the entry before it
  uint32_t payload_checksum = 0;  // identifies that entry (entry_checksum.h)
  uint32_t frame_checksum = 0;    // of the frame before it; 0 at the start of a chain
  int64_t time_ms = 0;            // the newest time that a backup, a batch or a time mark before it gives
  bool operator==(const LogPosition&) const = default;
};

// Each of these appends to `out` and advances `position`. AppendEntry fails with DataLoss, and does neither, if the
// entry is malformed or does not follow the position.
void AppendSegmentHeader(LogPosition* position, std::string* out);
absl::Status AppendEntry(const consensus::Entry& entry, LogPosition* position, std::string* out);
// States that every write acknowledged before `time_ms` precedes this mark.
void AppendTimeMark(int64_t time_ms, LogPosition* position, std::string* out);

// Errors name the file. One thread.
class SegmentReader {
 public:
  // `may_be_torn`: the archiver may have been writing this file, so an incomplete last frame is its end and no error.
  static absl::StatusOr<SegmentReader> Open(storage::FileSystem* fs, const std::string& path, bool may_be_torn);

  // The next entry; nullopt at the end. DataLoss: the file is damaged or truncated.
  absl::StatusOr<std::optional<consensus::Entry>> Next();

  const LogPosition& start() const { return start_; }
  const LogPosition& position() const { return position_; }
  const FrameReader& frames() const { return frames_; }

 private:
  SegmentReader(FrameReader frames, const LogPosition& start, bool may_be_torn);

  FrameReader frames_;
  LogPosition start_;
  LogPosition position_;
  bool may_be_torn_;
};

}  // namespace synod::backup
