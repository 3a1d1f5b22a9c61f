#include "coordinator/migration/zkdata/compression.h"

#include <snappy.h>
#include <zlib.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"

namespace synod::zkdata {
namespace {

absl::Status CompressionError(const absl::Status& status) {
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(absl::StrCat("in the compressed file at ", status.message()));
}

class GzipStream {
 public:
  explicit GzipStream(JuteReader::Source compressed) : in_(std::move(compressed), /*checksummed=*/false) {
    const int result = inflateInit2(&stream_, MAX_WBITS + 16);
    SYNOD_CHECK(result == Z_OK) << "zlib does not start: " << result;
  }
  ~GzipStream() { inflateEnd(&stream_); }

  absl::StatusOr<size_t> Read(char* buffer, size_t room) {
    stream_.next_out = reinterpret_cast<Bytef*>(buffer);
    stream_.avail_out = static_cast<uInt>(room);
    while (in_.ok() && !ended_ && stream_.avail_out == room) {
      const std::string_view input = in_.Peek(16 << 10);
      stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(input.data()));
      stream_.avail_in = static_cast<uInt>(input.size());
      const int result = inflate(&stream_, Z_NO_FLUSH);
      in_.Take(input.size() - stream_.avail_in);
      ended_ = result == Z_STREAM_END;
      if (ended_ && !in_.Peek(1).empty()) in_.Fail("unexpected bytes at the end");
      if (!ended_ && result != Z_OK) in_.Fail(stream_.msg != nullptr ? stream_.msg : "the data ends too early");
    }
    if (!in_.ok()) return CompressionError(in_.status());
    return room - stream_.avail_out;
  }

 private:
  JuteReader in_;
  z_stream stream_{};
  bool ended_ = false;
};

class SnappyStream {
 public:
  explicit SnappyStream(JuteReader::Source compressed) : in_(std::move(compressed), /*checksummed=*/false) {
    if (!in_.Take(16).starts_with("\x82SNAPPY")) in_.FailAt(0, "this is not a Snappy header");
  }

  absl::StatusOr<size_t> Read(char* buffer, size_t room) {
    while (used_ == block_.size() && !in_.Peek(1).empty()) {
      const uint64_t start = in_.offset();
      const std::string_view input = in_.Text();
      // Validated first, so that nothing is allocated for a false length.
      if (!snappy::IsValidCompressedBuffer(input.data(), input.size()) ||
          !snappy::Uncompress(input.data(), input.size(), &block_)) {
        in_.FailAt(start, "damaged Snappy block");
      }
      used_ = 0;
    }
    if (!in_.ok()) return CompressionError(in_.status());
    const size_t size = block_.copy(buffer, room, used_);
    used_ += size;
    return size;
  }

 private:
  JuteReader in_;
  std::string block_;
  size_t used_ = 0;
};

}  // namespace

JuteReader::Source FromGzip(JuteReader::Source compressed) {
  return [stream = std::make_shared<GzipStream>(std::move(compressed))](char* buffer, size_t, size_t room) {
    return stream->Read(buffer, room);
  };
}

JuteReader::Source FromSnappy(JuteReader::Source compressed) {
  return [stream = std::make_shared<SnappyStream>(std::move(compressed))](char* buffer, size_t, size_t room) {
    return stream->Read(buffer, room);
  };
}

}  // namespace synod::zkdata
