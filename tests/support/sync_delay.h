// Delays the syncs of a server that preloads tests/bench/slow_sync.cc. `directory` is the server's own, and not a disk
// that is filled or wiped.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cstdint>
#include <string>

#include "coordinator/base/check.h"
#include "tests/support/places.h"

namespace synod::testing {

inline std::string SyncDelayLibrary() { return BinaryDirectory() + "/libslow_sync.so"; }

inline std::string SyncDelayVariable(const std::string& directory) {
  return "SLOW_SYNC_FILE=" + directory + "/sync_delay";
}

// Call it before the server starts, too. The file is written in place, because the server has it mapped.
inline void SetSyncDelay(const std::string& directory, uint8_t milliseconds) {
  const int file = open((directory + "/sync_delay").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
  SYNOD_CHECK(file >= 0 && pwrite(file, &milliseconds, 1, 0) == 1) << directory;
  close(file);
}

}  // namespace synod::testing
