// Files that only their owner may read, and that appear under their name complete or not at all.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/runtime/files/file.h"

namespace synod::backup {

// Between the final name and a random suffix, in the name of a file that is being written.
inline constexpr std::string_view kTemporaryInfix = ".tmp-";

// A new file of mode 0600 under a temporary name. It is deleted unless Commit renames it.
class PrivateFile {
 public:
  // Fails if something other than a regular file has the name `path`. `fs` is the real file system.
  static absl::StatusOr<std::unique_ptr<PrivateFile>> Create(storage::FileSystem* fs, const std::string& path);
  ~PrivateFile();
  PrivateFile(const PrivateFile&) = delete;

  storage::File* file() { return file_.get(); }
  const std::string& temporary_path() const { return temporary_; }
  // Syncs the file, replaces `path` with it, and syncs the directory.
  absl::Status Commit();

 private:
  PrivateFile(storage::FileSystem* fs, std::string path, std::string temporary);

  storage::FileSystem* const fs_;
  const std::string path_;
  std::string temporary_;  // empty after the rename
  std::unique_ptr<storage::File> file_;
};

}  // namespace synod::backup
