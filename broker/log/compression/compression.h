// The codecs of record batches. Only the records section is compressed, never the header (specification section 10).
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/model/record_batch.h"

namespace synod::broker::log {

// The most that one batch may unpack to: a few kilobytes can be made to ask for gigabytes.
inline constexpr size_t kMaxUnpackedBytes = 256u << 20;

// Keeps the contexts of the compression libraries from one batch to the next. One thread at a time.
class Codecs {
 public:
  // A zstd frame that needs a window of more than 2^zstd_window_log bytes is invalid. 0: the library's limit, 128 MiB.
  explicit Codecs(int zstd_window_log = 0);
  ~Codecs();

  // Writes to the start of `buffer`, which grows as needed and never shrinks, and returns the number of bytes. Errors
  // as of the function Decompress.
  absl::StatusOr<size_t> Decompress(Codec codec, std::string_view in, size_t max_bytes, std::string* buffer);
  // The same piece by piece: Begin, then Continue until it fails or finished() holds. `in` must outlive these calls.
  void Begin(Codec codec, std::string_view in);
  // Writes to `buffer` from `*used` on, and advances `*used`, perhaps by 0. The buffer grows only if it is full or too
  // small for a snappy block, so a caller that resets `*used` each time needs little memory.
  absl::Status Continue(size_t max_bytes, std::string* buffer, size_t* used);
  bool finished() const { return finished_; }

  // `level` has the meaning of Kafka's compression.*.level; none: the default.
  std::string Compress(Codec codec, std::string_view in, std::optional<int> level);

 private:
  struct Contexts;
  absl::StatusOr<bool> Step(size_t max_bytes, std::string* out, size_t* used);

  std::unique_ptr<Contexts> contexts_;
  const int zstd_window_log_;
  Codec codec_ = Codec::kNone;
  std::string_view in_;  // not consumed yet
  bool xerial_ = false;
  bool finished_ = true;
};

// Why Java's consumer cannot read `in` although the C libraries may; empty: no such reason. Looks at the framing only.
std::string_view UnportableFraming(Codec codec, std::string_view in);

// Replaces `out`. ResourceExhausted: more than `max_bytes` would come out. InvalidArgument: `in` is not of this codec
// or is cut short.
absl::Status Decompress(Codec codec, std::string_view in, size_t max_bytes, std::string* out);

// In the forms that every client reads: gzip, snappy in the xerial stream, an LZ4 frame of independent blocks, zstd.
std::string Compress(Codec codec, std::string_view in);

// The records of a whole batch: a view into it, or into `buffer` if they had to be unpacked. Errors as Decompress.
absl::Status UnpackRecords(std::string_view batch, std::string* buffer, std::string_view* records);

}  // namespace synod::broker::log
