#include "coordinator/raft/storage/checked_read.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::storage {

absl::Status NotDamage(absl::Status status) {
  if (absl::IsDataLoss(status)) return absl::UnavailableError(status.message());
  return status;
}

absl::StatusOr<std::unique_ptr<File>> OpenChecked(FileSystem* fs, const std::string& path, OpenMode mode) {
  absl::StatusOr<std::unique_ptr<File>> file = fs->Open(path, mode);
  if (!file.ok()) return NotDamage(file.status());
  return file;
}

absl::StatusOr<std::vector<std::string>> ListChecked(FileSystem* fs, const std::string& directory) {
  absl::StatusOr<std::vector<std::string>> names = fs->List(directory);
  if (!names.ok()) return NotDamage(names.status());
  return names;
}

absl::Status ReadChecked(File* file, const std::string& path, std::string* out) {
  const absl::StatusOr<uint64_t> size = file->Size();
  if (!size.ok()) return NotDamage(size.status());
  out->resize(*size);
  const absl::StatusOr<size_t> got = file->Read(0, out->size(), out->data());
  if (absl::IsDataLoss(got.status())) return NotDamage(ReadWhole(file, out));
  SYNOD_RETURN_IF_ERROR(got.status());
  if (*got == *size) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("read ", path, ": got ", *got, " of ", *size,
                                             " bytes; check the file system and restart the server"));
}

absl::StatusOr<std::string> ReadChecked(FileSystem* fs, const std::string& path) {
  SYNOD_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, OpenChecked(fs, path, OpenMode::kRead));
  std::string bytes;
  SYNOD_RETURN_IF_ERROR(ReadChecked(file.get(), path, &bytes));
  return bytes;
}

absl::Status CheckReadable(FileSystem* fs, const std::string& directory) {
  std::vector<std::string> pending = {directory};
  while (!pending.empty()) {
    const std::string parent = std::move(pending.back());
    pending.pop_back();
    const absl::StatusOr<std::vector<std::string>> names = ListChecked(fs, parent);
    if (absl::IsNotFound(names.status())) continue;
    SYNOD_RETURN_IF_ERROR(names.status());
    for (const std::string& name : *names) {
      std::string path = absl::StrCat(parent, "/", name);
      if (fs->IsDirectory(path)) {
        pending.push_back(std::move(path));
      } else if (absl::Status read = ReadChecked(fs, path).status(); !read.ok() && !absl::IsNotFound(read)) {
        return read;
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace synod::storage
