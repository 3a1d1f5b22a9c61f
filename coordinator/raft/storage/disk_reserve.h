// A file of ballast beside the log (L11): let go when the disk is full, so that the server can still step down, cut,
// compact and delete.
#pragma once

#include <functional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "coordinator/runtime/files/file.h"

namespace synod::storage {

// Loop thread only.
class DiskReserve {
 public:
  // The ballast is `directory`/reserve. 0 bytes: no reserve, never low.
  DiskReserve(FileSystem* fs, std::string directory, uint64_t bytes);

  // Makes the ballast if it is missing and twice its size is free; otherwise does nothing, for the disk is low then.
  // Errors: those of the file system but ResourceExhausted.
  absl::Status Restore();
  // Removes the ballast. False if there was none, or it cannot be removed.
  bool Release();
  // The ballast is gone, or less than its size is free besides it: writes that grow are to be refused.
  bool Low() const;
  bool held() const { return held_; }

 private:
  std::string path() const { return directory_ + "/reserve"; }

  FileSystem* const fs_;
  const std::string directory_;
  const uint64_t bytes_;
  bool held_ = false;
};

// Runs `write`, and runs it once more if the disk was full and `release` (may be empty) freed the reserve.
absl::Status WithReserve(const std::function<bool()>& release, absl::FunctionRef<absl::Status()> write);

}  // namespace synod::storage
