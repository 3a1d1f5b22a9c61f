// A read that the device failed (EIO) says nothing about the stored bytes: a SAN or a virtual disk may deliver them a
// moment later. The file system reports it as DataLoss, which in a partition's log means wrong bytes and leads to
// truncation, so every read of a log passes through here (B27).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// For the status of a read. DataLoss becomes an Internal error that IsReadError recognizes; any other stays.
absl::Status AsReadError(const absl::Status& status);
bool IsReadError(const absl::Status& status);

// Everything in the file. Unlike storage::ReadWhole, it does not turn unreadable blocks into zeros.
absl::StatusOr<std::string> ReadOrFail(storage::File* file);
// The same for a file that is not open. NotFound: it does not exist.
absl::StatusOr<std::string> ReadOrFail(storage::FileSystem* file_system, const std::string& path);

}  // namespace synod::broker::log
