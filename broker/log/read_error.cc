#include "broker/log/read_error.h"

#include <memory>

#include "absl/strings/cord.h"

namespace synod::broker::log {
namespace {

constexpr char kReadErrorPayload[] = "synod/read-error";

}  // namespace

absl::Status AsReadError(const absl::Status& status) {
  if (!absl::IsDataLoss(status)) return status;
  absl::Status error = absl::InternalError(status.message());
  error.SetPayload(kReadErrorPayload, absl::Cord());
  return error;
}

bool IsReadError(const absl::Status& status) { return status.GetPayload(kReadErrorPayload).has_value(); }

absl::StatusOr<std::string> ReadOrFail(storage::File* file) {
  const absl::StatusOr<uint64_t> size = file->Size();
  if (!size.ok()) return AsReadError(size.status());
  std::string bytes(*size, '\0');
  const absl::StatusOr<size_t> got = file->Read(0, bytes.size(), bytes.data());
  if (!got.ok()) return AsReadError(got.status());
  bytes.resize(*got);
  return bytes;
}

absl::StatusOr<std::string> ReadOrFail(storage::FileSystem* file_system, const std::string& path) {
  const absl::StatusOr<std::unique_ptr<storage::File>> file = file_system->Open(path, storage::OpenMode::kRead);
  if (!file.ok()) return AsReadError(file.status());
  return ReadOrFail(file->get());
}

}  // namespace synod::broker::log
