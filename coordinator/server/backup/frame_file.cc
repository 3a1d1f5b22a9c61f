#include "coordinator/server/backup/frame_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::backup {
namespace {

constexpr size_t kKindAndLengthBytes = 5;
constexpr size_t kChecksumBytes = 4;
constexpr size_t kFrameHeadBytes = kKindAndLengthBytes + kChecksumBytes;
constexpr uint64_t kReadAheadBytes = 64 << 10;

}  // namespace

void AppendFrame(char kind, std::string_view payload, uint32_t* checksum, std::string* out) {
  SYNOD_CHECK_LE(payload.size(), kFramePayloadMax);
  ByteWriter head;
  head.U8(static_cast<uint8_t>(kind));
  head.U32(static_cast<uint32_t>(payload.size()));
  const uint32_t head_checksum = Crc32c(head.bytes(), *checksum);
  head.U32(head_checksum);
  *checksum = Crc32c(payload, head_checksum);
  ByteWriter tail;
  tail.U32(*checksum);
  out->append(head.bytes()).append(payload).append(tail.bytes());
}

FrameReader::FrameReader(std::unique_ptr<storage::File> file, std::string path, uint64_t size)
    : file_(std::move(file)), path_(std::move(path)), size_(size) {}

absl::StatusOr<FrameReader> FrameReader::Open(storage::FileSystem* fs, const std::string& path, std::string_view magic,
                                              std::string_view what) {
  if (fs->IsDirectory(path)) return absl::InvalidArgumentError(absl::StrCat(path, " is a directory, not ", Sv(what)));
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> file, fs->Open(path, storage::OpenMode::kRead));
  SYNOD_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  FrameReader reader(std::move(file), path, size);
  SYNOD_ASSIGN_OR_RETURN(const std::string_view start, reader.Read(0, std::min<uint64_t>(size, magic.size())));
  if (!magic.starts_with(start))
    return absl::DataLossError(
        absl::StrCat(path, " is damaged or is not ", Sv(what), ": it must begin with ", Sv(magic)));
  if (start.size() < magic.size()) return reader.Truncated();
  reader.offset_ = magic.size();
  return reader;
}

absl::StatusOr<std::string_view> FrameReader::Read(uint64_t offset, uint64_t bytes) {
  if (bytes > size_ - offset) return Truncated();
  if (offset < buffer_offset_ || offset + bytes > buffer_offset_ + buffer_.size()) {
    buffer_offset_ = offset;
    buffer_.resize(std::min(size_ - offset, bytes + kReadAheadBytes));
    const absl::StatusOr<size_t> read = file_->Read(offset, buffer_.size(), buffer_.data());
    buffer_.resize(read.value_or(0));
    SYNOD_RETURN_IF_ERROR(read.status());
    if (*read < bytes) return Truncated();
  }
  return std::string_view(buffer_).substr(offset - buffer_offset_, bytes);
}

absl::StatusOr<Frame> FrameReader::Next() {
  SYNOD_ASSIGN_OR_RETURN(const std::string_view head, Read(offset_, kFrameHeadBytes));
  ByteReader in(head);
  const char kind = static_cast<char>(in.U8());
  const size_t length = in.U32();
  const uint32_t head_checksum = in.U32();
  if (head_checksum != Crc32c(head.substr(0, kKindAndLengthBytes), checksum_) || length > kFramePayloadMax) {
    truncated_ = OnlyZerosRemain();
    return Damaged(absl::StrCat("the frame header at byte ", offset_, " fails its checksum"));
  }
  SYNOD_ASSIGN_OR_RETURN(const std::string_view bytes, Read(offset_, kFrameHeadBytes + length + kChecksumBytes));
  const std::string_view payload = bytes.substr(kFrameHeadBytes, length);
  const uint32_t checksum = Crc32c(payload, head_checksum);
  if (ByteReader(bytes.substr(kFrameHeadBytes + length)).U32() != checksum)
    return Damaged(absl::StrCat("the frame at byte ", offset_, " fails its checksum"));
  checksum_ = checksum;
  offset_ += bytes.size();
  return Frame{kind, payload, bytes};
}

// What a power failure leaves when the size of a file reached the disk and its data did not.
bool FrameReader::OnlyZerosRemain() {
  for (uint64_t offset = offset_; offset < size_; offset += kReadAheadBytes) {
    const absl::StatusOr<std::string_view> bytes = Read(offset, std::min(kReadAheadBytes, size_ - offset));
    if (!bytes.ok() || bytes->find_first_not_of('\0') != std::string_view::npos) return false;
  }
  return true;
}

absl::Status FrameReader::Truncated() {
  truncated_ = true;
  return absl::DataLossError(absl::StrCat(path_, " is truncated: it ends after ", size_, " bytes; use another copy"));
}

absl::Status FrameReader::Damaged(std::string_view reason) const {
  return absl::DataLossError(absl::StrCat(path_, " is damaged: ", Sv(reason), "; use another copy"));
}

}  // namespace synod::backup
