// The bytes and names of the write-ahead log's files (docs/internals/formats/write_ahead_log.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"
#include "coordinator/base/bytes.h"

namespace synod::broker::log {

inline constexpr char kWalFolder[] = "/wal";
inline constexpr size_t kWalHeaderBytes = 25;
// Of an entry, without its name and its batches.
inline constexpr size_t kWalEntryBytesMax = 48;

// Whole batches as a segment holds them. Without batches it is a *release*: the replica's earlier entries are void.
struct WalEntry {
  std::string_view replica;  // the name of its directory
  TopicId topic_id;
  int64_t segment = 0;  // its base offset
  uint64_t position = 0;
  std::string_view batches;

  // All that precedes the batches, of which there are `batch_bytes`.
  void EncodeHead(uint64_t batch_bytes, ByteWriter* out) const;
};

// What one sync has made durable.
struct WalFrame {
  uint64_t position = 0;  // in its file
  uint64_t number = 0;
  std::vector<WalEntry> entries;
};

std::string WalFileName(uint64_t file_id);
std::optional<uint64_t> ParseWalFileName(std::string_view name);

// A frame is this header, followed by `entries`.
std::string EncodeWalHeader(uint64_t file_id, uint64_t number, std::string_view entries);
// All intact frames of a file, also those after a corrupt one. They refer to `bytes`.
// FailedPrecondition: an intact frame has an unknown version or content.
absl::StatusOr<std::vector<WalFrame>> DecodeWalFile(uint64_t file_id, std::string_view bytes);

}  // namespace synod::broker::log
