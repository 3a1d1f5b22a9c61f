#include "broker/log/loop_reads.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace synod::broker::log {
namespace {

constexpr size_t kLoadedAtOnce = 256 << 10;

}  // namespace

absl::StatusOr<size_t> MissingBytes::Read(const std::shared_ptr<storage::File>& file, uint64_t offset, size_t n,
                                          char* out) {
  if (ask_device_) return file->Read(offset, n, out);
  absl::StatusOr<size_t> got = file->ReadFromMemory(offset, n, out);
  if (absl::IsUnavailable(got.status())) {
    file_ = file;
    offset_ = offset;
    bytes_ = n;
  }
  return got;
}

absl::AnyInvocable<void()> MissingBytes::Load(size_t ahead) {
  return [file = std::exchange(file_, {}).lock(), from = offset_, end = offset_ + bytes_ + ahead,
          unreadable = unreadable_] {
    std::vector<char> read(kLoadedAtOnce);
    for (uint64_t at = from; file != nullptr && at < end; at += read.size()) {
      const absl::StatusOr<size_t> got = file->Read(at, std::min<uint64_t>(read.size(), end - at), read.data());
      if (!got.ok()) unreadable->store(true);
      if (!got.ok() || *got < read.size()) return;
    }
  };
}

}  // namespace synod::broker::log
