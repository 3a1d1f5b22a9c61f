#include "tests/sim/brokers/read_error_disk.h"

#include <string_view>
#include <utility>

#include "coordinator/base/status_macros.h"

namespace synod::sim {

class ReadErrorDisk::File final : public storage::File {
 public:
  File(ReadErrorDisk* disk, std::string path, std::unique_ptr<storage::File> inner)
      : disk_(disk), path_(std::move(path)), inner_(std::move(inner)) {}

  absl::StatusOr<size_t> Read(uint64_t offset, size_t n, char* out) override {
    SYNOD_RETURN_IF_ERROR(disk_->MayRead(path_));
    return inner_->Read(offset, n, out);
  }
  absl::StatusOr<size_t> ReadFromMemory(uint64_t offset, size_t n, char* out) override {
    absl::StatusOr<size_t> got = inner_->ReadFromMemory(offset, n, out);
    if (got.ok()) SYNOD_RETURN_IF_ERROR(disk_->MayRead(path_));
    return got;
  }
  absl::Status Write(uint64_t offset, absl::Span<const std::string_view> parts) override {
    return inner_->Write(offset, parts);
  }
  absl::Status Sync() override { return inner_->Sync(); }
  absl::Status Preallocate(uint64_t bytes) override { return inner_->Preallocate(bytes); }
  absl::Status Truncate(uint64_t bytes) override { return inner_->Truncate(bytes); }
  absl::StatusOr<uint64_t> Size() override { return inner_->Size(); }
  void DropCache() override { inner_->DropCache(); }

 private:
  ReadErrorDisk* const disk_;
  const std::string path_;
  const std::unique_ptr<storage::File> inner_;
};

absl::StatusOr<std::unique_ptr<storage::File>> ReadErrorDisk::Open(const std::string& path, storage::OpenMode mode) {
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<storage::File> inner, SimDisk::Open(path, mode));
  return std::unique_ptr<storage::File>(std::make_unique<File>(this, path, std::move(inner)));
}

absl::Status ReadErrorDisk::MayRead(const std::string& path) {
  if (!errors_.has_value() || !path.ends_with(errors_->suffix) || !random_.OneIn(errors_->one_in))
    return absl::OkStatus();
  ++failed_reads_;
  return absl::DataLossError("read " + path + ": Input/output error");
}

}  // namespace synod::sim
