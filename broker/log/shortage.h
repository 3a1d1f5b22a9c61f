// Errors that pass by themselves: the disk is full, or the process has no free file descriptor (B12).
#pragma once

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::log {

// Before a sync that met one is tried again.
inline constexpr absl::Duration kShortagePause = absl::Milliseconds(50);

// The operation can be repeated later. A log that returns such an error is intact.
inline bool IsShortage(const absl::Status& status) {
  return absl::IsResourceExhausted(status) || storage::IsOutOfDescriptors(status);
}

// For a step that must not be repeated or left half done, such as a sync (D12): its error is never a shortage.
inline absl::Status AsFatal(const absl::Status& status) {
  return IsShortage(status) ? absl::InternalError(status.message()) : status;
}

// The result of FileSystem::SyncDirectory. If the directory could not be opened, no sync has failed.
inline absl::Status AsDirectorySyncResult(const absl::Status& status) {
  return storage::IsOutOfDescriptors(status) ? status : AsFatal(status);
}

}  // namespace synod::broker::log
