#include "broker/log/batch_scanner.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/log/read_error.h"
#include "coordinator/base/absl_view.h"

namespace synod::broker::log {
namespace {

// Read at once: small batches come by the hundred, and of large ones only the headers are wanted.
constexpr size_t kHeadersChunk = 16 << 10;
constexpr size_t kWholeChunk = 256 << 10;

}  // namespace

bool BatchScanner::Fail(std::string_view why) {
  status_ = absl::DataLossError(absl::StrCat("the batch at byte ", next_, " is corrupt: ", Sv(why)));
  return false;
}

bool BatchScanner::Load(uint64_t position, size_t n) {
  if (position >= buffer_from_ && position + n <= buffer_from_ + buffer_.size()) return true;
  if (n > end_ - position) return Fail("it is truncated");
  const size_t chunk = depth_ == Depth::kWhole ? kWholeChunk : kHeadersChunk;
  buffer_.resize(std::min<uint64_t>(end_ - position, std::max(n, chunk)));
  buffer_from_ = position;
  absl::StatusOr<size_t> got = file_->Read(position, buffer_.size(), buffer_.data());
  if (!got.ok()) {
    buffer_.clear();
    status_ = AsReadError(got.status());
    return false;
  }
  buffer_.resize(*got);
  return *got >= n || Fail("it is truncated");
}

bool BatchScanner::Next() {
  if (next_ >= end_ || !status_.ok() || !Load(next_, kBatchHeaderBytes)) return false;
  const BatchHeader header = BatchHeader::Decode(At(next_));
  if (const std::string_view fault = header.Fault(); !fault.empty()) return Fail(fault);
  if (header.size_bytes() > end_ - next_) return Fail("it is truncated");
  if (depth_ == Depth::kWhole) {
    if (!Load(next_, header.size_bytes())) return false;
    if (!ChecksumMatches(At(next_).substr(0, header.size_bytes()))) return Fail("its checksum does not match");
  }
  header_ = header;
  position_ = next_;
  next_ += header.size_bytes();
  return true;
}

}  // namespace synod::broker::log
