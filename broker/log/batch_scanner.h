// Goes over the batches of a segment file in order.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "broker/model/record_batch.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// Any thread; `file` must outlive it.
class BatchScanner {
 public:
  enum class Depth : uint8_t {
    kHeaders,  // bodies are not even read where they are long
    kWhole,    // checksums are checked, and batch() can be called
  };
  // From the batch at `position` up to byte `end` of the file.
  BatchScanner(storage::Readable* file, uint64_t position, uint64_t end, Depth depth)
      : file_(file), depth_(depth), next_(position), end_(end) {}

  // The next batch. False at the end, and where no sound batch stands: then next_position() is there and status() says
  // why.
  bool Next();
  const BatchHeader& header() const { return header_; }
  uint64_t position() const { return position_; }
  // All of it, until the next call.
  std::string_view batch() const { return At(position_).substr(0, header_.size_bytes()); }
  // Behind the last sound batch.
  uint64_t next_position() const { return next_; }
  // OK at the end; DataLoss: damaged, or cut short; else the error of the file, which may be a read error.
  const absl::Status& status() const { return status_; }

 private:
  std::string_view At(uint64_t position) const { return std::string_view(buffer_).substr(position - buffer_from_); }
  // Makes `n` bytes at `position` available, if the file has them; false, with status_ set, if not.
  bool Load(uint64_t position, size_t n);
  bool Fail(std::string_view why);

  storage::Readable* const file_;
  const Depth depth_;
  uint64_t position_ = 0;
  uint64_t next_;
  const uint64_t end_;
  BatchHeader header_;
  std::string buffer_;
  uint64_t buffer_from_ = 0;
  absl::Status status_;
};

}  // namespace synod::broker::log
