#include "broker/log/wal/wal_format.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/crc32c.h"

namespace synod::broker::log {
namespace {

constexpr uint8_t kWalVersion = 1;

bool DecodeWalEntries(std::string_view bytes, std::vector<WalEntry>* entries) {
  for (ByteReader in(bytes); in.remaining() > 0;) {
    WalEntry& entry = entries->emplace_back();
    entry.replica = in.Blob();
    std::ranges::copy(in.Take(entry.topic_id.bytes.size()), entry.topic_id.bytes.begin());
    entry.segment = in.SignedVarint();
    entry.position = in.Varint();
    entry.batches = in.Blob();
    if (!in.ok() || entry.replica.find('/') != std::string_view::npos) return false;
  }
  return true;
}

}  // namespace

void WalEntry::EncodeHead(uint64_t batch_bytes, ByteWriter* out) const {
  out->Blob(replica);
  out->Append({reinterpret_cast<const char*>(topic_id.bytes.data()), topic_id.bytes.size()});
  out->SignedVarint(segment);
  out->Varint(position);
  out->Varint(batch_bytes);
}

std::string WalFileName(uint64_t file_id) { return absl::StrFormat("%020d.wal", file_id); }

std::optional<uint64_t> ParseWalFileName(std::string_view name) {
  uint64_t id = 0;
  if (!absl::SimpleAtoi(Sv(name.substr(0, name.find('.'))), &id) || name != WalFileName(id)) return std::nullopt;
  return id;
}

std::string EncodeWalHeader(uint64_t file_id, uint64_t number, std::string_view entries) {
  ByteWriter out;
  out.U64(file_id);
  out.U8(kWalVersion);
  out.U64(number);
  out.U32(static_cast<uint32_t>(entries.size()));
  out.U32(Crc32c(entries, Crc32c(out.bytes())));
  return out.Take();
}

absl::StatusOr<std::vector<WalFrame>> DecodeWalFile(uint64_t file_id, std::string_view bytes) {
  ByteWriter id;
  id.U64(file_id);
  std::vector<WalFrame> frames;
  for (size_t at = 0; (at = bytes.find(id.bytes(), at)) != std::string_view::npos;) {
    ByteReader in(bytes.substr(at + id.size()));
    const uint8_t version = in.U8();
    const uint64_t number = in.U64();
    const uint32_t size = in.U32();
    const uint32_t checksum = in.U32();
    const std::string_view entries = in.Take(size);
    if (!in.ok() || checksum != Crc32c(entries, Crc32c(bytes.substr(at, kWalHeaderBytes - sizeof checksum)))) {
      ++at;
      continue;
    }
    frames.push_back({at, number, {}});
    if (version != kWalVersion || !DecodeWalEntries(entries, &frames.back().entries)) {
      return absl::FailedPreconditionError(absl::StrCat(WalFileName(file_id), " has an unknown frame of version ",
                                                        version, "; start and stop the release that wrote it"));
    }
    at += kWalHeaderBytes + size;
  }
  return frames;
}

}  // namespace synod::broker::log
