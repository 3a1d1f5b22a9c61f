// The file of the audit log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"

namespace synod::audit {

// Appends lines to whichever file has the name, so rotation needs no signal. Every call may block. One thread at a
// time.
class LogFile {
 public:
  explicit LogFile(std::string path) : path_(std::move(path)) {}
  ~LogFile();
  LogFile(const LogFile&) = delete;

  // Opens the file, or a new one if it was renamed or deleted. A missing one is created with mode 0600. After an error
  // the old file stays in use.
  absl::Status Follow();
  // Removes from `lines` what was written. A line that a failure or a crash has cut is ended first.
  absl::Status Append(std::string_view* lines);
  // Succeeds on a pipe or terminal, which cannot be synced.
  absl::Status Sync();
  // Whether the file is on the file system of `directory`, and that has less than `bytes` free.
  bool CrowdsOut(const std::string& directory, uint64_t bytes) const;

 private:
  absl::Status WriteAll(std::string_view* bytes);
  absl::Status Error(const char* action) const;

  const std::string path_;
  int file_ = -1;
  bool regular_ = false;
  bool name_synced_ = false;
  bool in_line_ = false;  // the file does not end with a newline
};

}  // namespace synod::audit
