#include "coordinator/base/bytes.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/base/varint.h"

namespace synod {

void ByteWriter::LongVarint(uint64_t v) {
  char bytes[kVarintBytesMax];
  Raw(bytes, static_cast<size_t>(PutVarint(bytes, v) - bytes));
}

// A reader that has failed has no input left.
uint64_t ByteReader::LongVarint() {
  const size_t limit = std::min(in_.size(), kVarintBytesMax);
  uint64_t v = 0;
  for (size_t i = 0; i < limit; ++i) {
    const auto b = static_cast<uint8_t>(in_[i]);
    v |= static_cast<uint64_t>(b & 0x7f) << (7 * i);
    if (b >= 0x80) continue;
    if (i == kVarintBytesMax - 1 && b > 1) break;  // more than 64 bits
    in_.remove_prefix(i + 1);
    return v;
  }
  Fail();
  return 0;
}

absl::Status ByteReader::Malformed(std::string_view what) const {
  if (!ok_)
    return absl::DataLossError(absl::StrCat(absl::string_view(what.data(), what.size()), ": truncated or malformed"));
  return absl::DataLossError(
      absl::StrCat(absl::string_view(what.data(), what.size()), ": ", in_.size(), " unexpected bytes at the end"));
}

}  // namespace synod
