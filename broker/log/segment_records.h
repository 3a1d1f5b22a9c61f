// FileRecords in a segment of a partition's log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/model/file_records.h"
#include "coordinator/runtime/files/file.h"
#include "coordinator/runtime/files/posix_pages.h"

namespace synod::broker::log {

// Fewer bytes are copied, which is cheaper than the additional system calls.
inline constexpr size_t kInPlaceBytesMin = 64 << 10;

class SegmentRecords final : public FileRecords {
 public:
  // They are revoked when `contents` expires. `slot` is from LogFiles::TakeSendSlot.
  SegmentRecords(std::shared_ptr<storage::File> file, uint64_t position, std::unique_ptr<storage::MappedBytes> mapped,
                 std::weak_ptr<const void> contents, std::shared_ptr<const void> slot)
      : file_(std::move(file)),
        position_(position),
        mapped_(std::move(mapped)),
        contents_(std::move(contents)),
        slot_(std::move(slot)) {}

  std::string_view bytes() const override { return mapped_->bytes(); }
  int descriptor() const override { return storage::DescriptorOf(*file_); }
  uint64_t position() const override { return position_; }
  bool revoked() const override { return contents_.expired(); }
  bool InMemory(size_t from, size_t size) const override { return mapped_->InMemory(from, size); }
  std::optional<std::string> Read(size_t from, size_t size) const override {
    std::string read(size, '\0');
    const absl::StatusOr<size_t> got = file_->Read(position_ + from, size, read.data());
    if (!got.ok() || *got != size) return std::nullopt;
    return read;
  }

 private:
  const std::shared_ptr<storage::File> file_;
  const uint64_t position_;
  const std::unique_ptr<storage::MappedBytes> mapped_;
  const std::weak_ptr<const void> contents_;
  const std::shared_ptr<const void> slot_;
};

}  // namespace synod::broker::log
