// Removes a large file without holding up the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "coordinator/runtime/files/file.h"

namespace synod::broker::disk {

// A multiple of every page size, so a step never zeroes part of a page that a socket still refers to.
inline constexpr uint64_t kFreedAtOnce = 1 << 20;
inline constexpr uint64_t kUrgentlyFreedAtOnce = 4 << 20;

// As files->Remove, but it frees the blocks in steps, and takes a fifth of the disk's time at most, or half while
// `urgent`. Freeing them at once delays every sync: by 120 ms for 300 MB on a disk that is mounted with `discard`. A
// file that has another name, or that anybody has open, keeps its contents. It sleeps, so it is not for the loop.
absl::Status RemoveGradually(storage::FileSystem* files, const std::string& path, const std::atomic<bool>& urgent);

}  // namespace synod::broker::disk
