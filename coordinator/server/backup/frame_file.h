// The checksummed frames of which backups and archived logs consist. Format: docs/internals/formats/backup.md.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/runtime/files/file.h"

namespace synod::backup {

inline constexpr size_t kFramePayloadMax = 256 << 20;

// Appends one frame to `out`. `*checksum` is that of the frame before it, or 0, and becomes this frame's.
void AppendFrame(char kind, std::string_view payload, uint32_t* checksum, std::string* out);

struct Frame {
  char kind = 0;
  std::string_view payload;
  std::string_view bytes;  // the whole frame
};

// Reads the frames of one file in order, up to the size that it had when it was opened. It allocates no more than the
// file holds. Every error names the file. One thread.
class FrameReader {
 public:
  // `what` names the kind of file, for the error of one that does not begin with `magic`.
  static absl::StatusOr<FrameReader> Open(storage::FileSystem* fs, const std::string& path, std::string_view magic,
                                          std::string_view what);

  // The views are valid until the next call. DataLoss: the frame is damaged or, if truncated(), incomplete.
  absl::StatusOr<Frame> Next();
  // A DataLoss error for this file.
  absl::Status Damaged(std::string_view reason) const;

  bool at_end() const { return offset_ == size_; }
  // The last Next failed because the file ends inside the frame, or has only zeros from the frame on.
  bool truncated() const { return truncated_; }
  uint64_t offset() const { return offset_; }  // after the last intact frame
  uint64_t size() const { return size_; }
  uint32_t checksum() const { return checksum_; }  // of the last intact frame
  const std::string& path() const { return path_; }

 private:
  FrameReader(std::unique_ptr<storage::File> file, std::string path, uint64_t size);
  absl::StatusOr<std::string_view> Read(uint64_t offset, uint64_t bytes);
  absl::Status Truncated();
  bool OnlyZerosRemain();

  std::unique_ptr<storage::File> file_;
  std::string path_;
  uint64_t size_;
  uint64_t offset_ = 0;
  uint32_t checksum_ = 0;
  bool truncated_ = false;
  std::string buffer_;
  uint64_t buffer_offset_ = 0;
};

}  // namespace synod::backup
