// ZooKeeper's snapshot format, in a file and in the learner protocol's SNAP.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/zkdata/image.h"

namespace synod::zkdata {

// Fills `buffer` with exactly `size` bytes, or fails. The parser never asks for more than belongs to the snapshot.
using ReadExactly = std::function<absl::Status(char* buffer, size_t size)>;

// Sessions, ACL table and znodes, up to and including the end mark. The result is fuzzy and has no zxid. DataLoss,
// with the offset: malformed. Errors of `read` keep their code.
absl::StatusOr<Image> ReadSnapshotBody(const ReadExactly& read);

// A whole uncompressed snapshot file that ZooKeeper 3.5 and later start from, passed to `write` in pieces.
absl::Status WriteSnapshot(const Image& image, const std::function<absl::Status(std::string_view)>& write);

}  // namespace synod::zkdata
