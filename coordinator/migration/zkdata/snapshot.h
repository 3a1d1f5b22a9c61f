// ZooKeeper's snapshot format, in a file and in the learner protocol's SNAP.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkdata/image.h"
#include "coordinator/migration/zkdata/jute.h"

namespace synod::zkdata {

// Fills `buffer` with exactly `size` bytes, or fails. The parser never asks for more than belongs to the snapshot.
using ReadExactly = std::function<absl::Status(char* buffer, size_t size)>;

// Sessions, ACL table and znodes, up to and including the end mark. The result is fuzzy and has no zxid. DataLoss,
// with the offset: malformed. Errors of `read` keep their code.
absl::StatusOr<Image> ReadSnapshotBody(const ReadExactly& read);

struct SnapshotFile {
  Image image;  // fuzzy, and without a zxid
  // The latest transaction that the file shows to have been applied while it was written.
  int64_t fuzzy_until = 0;
  std::optional<uint64_t> digest;  // of the server's tree at digest_zxid
  int64_t digest_zxid = 0;
};
// A whole file, from its uncompressed bytes. DataLoss, with the offset in those: malformed, or a wrong checksum.
absl::StatusOr<SnapshotFile> ReadSnapshotFile(JuteReader::Source source);

// A whole uncompressed snapshot file that ZooKeeper 3.5 and later start from, passed to `write` in pieces. Its name
// must be "snapshot." and image.zxid() in hexadecimal. Fails as Image::CheckSettled or `write` does.
absl::Status WriteSnapshot(const Image& image, const std::function<absl::Status(std::string_view)>& write);

}  // namespace synod::zkdata
