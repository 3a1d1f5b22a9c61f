#include "coordinator/migration/zkdata/jute.h"

#include <zlib.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/printable.h"

namespace synod::zkdata {

uint32_t Adler32(std::string_view bytes, uint32_t so_far) {
  if (bytes.empty()) return so_far;  // zlib starts again for a null pointer
  return static_cast<uint32_t>(adler32_z(so_far, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

access::Acl OpenAcl() { return {{access::kAllPermissions, "world", "anyone"}}; }

int32_t JuteReader::Length() {
  const int32_t length = Int();
  if (length >= -1 && length <= kMaxLength) return length;
  FailAt(offset() - 4, absl::StrCat("impossible length ", length));
  return 0;
}

std::optional<std::string> JuteReader::Buffer() {
  const int32_t length = Length();
  if (length < 0) return std::nullopt;
  return std::string(Take(static_cast<size_t>(length)));
}

std::string_view JuteReader::Text() { return Take(static_cast<size_t>(std::max(Length(), 0))); }

access::Acl JuteReader::Acl() {
  int32_t count = Length();
  if (count < 0) return OpenAcl();
  access::Acl acl;
  for (; count > 0 && ok(); --count) {
    access::AclEntry& entry = acl.emplace_back();
    entry.permissions = static_cast<uint32_t>(Int());
    entry.scheme = Text();
    entry.id = Text();
  }
  return acl;
}

std::string JuteReader::Path() {
  const uint64_t start = offset();
  const std::string_view path = Text();
  if (path.empty() || path == "/") return "/";
  if (path.front() == '/' && path.back() != '/' && path.find("//") == std::string_view::npos &&
      path.find('\0') == std::string_view::npos) {
    return std::string(path);
  }
  FailAt(start, absl::StrCat("invalid path \"", Printable(path.substr(0, 200)), "\""));
  return "/";
}

uint32_t JuteReader::Checksum() {
  checksum_ = Adler32(window_.substr(summed_, used_ - summed_), checksum_);
  summed_ = used_;
  return checksum_;
}

void JuteReader::FailAt(uint64_t offset, std::string_view problem) {
  if (ok()) Stop(absl::DataLossError(absl::StrCat("offset ", offset, ": ", Sv(problem))));
}

void JuteReader::Stop(absl::Status status) {
  status_ = std::move(status);
  start_ += used_;
  window_ = {};
  used_ = summed_ = 0;
}

void JuteReader::Fill(size_t size) {
  constexpr size_t kFirstBufferBytes = 64 << 10;
  if (!source_ || !ok()) return;
  if (checksummed_) Checksum();
  size_t have = window_.size() - used_;
  if (have > 0) std::memmove(buffer_.data(), window_.data() + used_, have);
  start_ += used_;
  used_ = summed_ = 0;
  while (have < size) {
    if (have == buffer_.size()) buffer_.resize(std::max(kFirstBufferBytes, std::min(size, 2 * have)));
    const size_t room = buffer_.size() - have;
    const absl::StatusOr<size_t> got = source_(buffer_.data() + have, std::min(size - have, room), room);
    if (!got.ok()) {
      if (!absl::IsDataLoss(got.status())) return Stop(got.status());
      return FailAt(start_ + have, std::string(got.status().message()));
    }
    if (*got == 0) break;
    have += *got;
  }
  window_ = {buffer_.data(), have};
}

JuteWriter& JuteWriter::Raw(std::string_view bytes) {
  bytes_.append(bytes);
  return *this;
}

JuteWriter& JuteWriter::Text(std::string_view text) { return Int(static_cast<int32_t>(text.size())).Raw(text); }

JuteWriter& JuteWriter::Buffer(const std::optional<std::string>& data) { return data ? Text(*data) : Int(-1); }

JuteWriter& JuteWriter::Acl(const access::Acl& acl) {
  Int(static_cast<int32_t>(acl.size()));
  for (const access::AclEntry& entry : acl)
    Int(static_cast<int32_t>(entry.permissions)).Text(entry.scheme).Text(entry.id);
  return *this;
}

JuteWriter& JuteWriter::Number(uint64_t value, size_t size) {
  const uint64_t swapped = __builtin_bswap64(value);
  return Raw({reinterpret_cast<const char*>(&swapped) + sizeof swapped - size, size});
}

}  // namespace synod::zkdata
