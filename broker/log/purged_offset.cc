#include "broker/log/purged_offset.h"

#include "broker/log/log_files.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

constexpr std::string_view kPurgedOffsetMagic = "SYNODPRG";
constexpr uint32_t kPurgedOffsetVersion = 1;

}  // namespace

std::string EncodePurgedOffset(int64_t offset) {
  ByteWriter out;
  out.Append(kPurgedOffsetMagic);
  out.U32(kPurgedOffsetVersion);
  out.SignedVarint(offset);
  out.U32(Crc32c(out.bytes()));
  return out.Take();
}

std::optional<int64_t> DecodePurgedOffset(std::string_view bytes) {
  ByteReader in(bytes);
  in.Take(kPurgedOffsetMagic.size() + sizeof(kPurgedOffsetVersion));
  const int64_t offset = in.SignedVarint();
  return offset >= 0 && EncodePurgedOffset(offset) == bytes ? std::optional(offset) : std::nullopt;
}

absl::Status PurgedOffset::Store(int64_t offset) {
  if (stored_ && offset == offset_) return absl::OkStatus();
  stored_ = false;
  SYNOD_RETURN_IF_ERROR(ReplaceFile(directory_->file_system(), directory_->PathOf(kPurgedOffsetName),
                                    EncodePurgedOffset(offset), /*durable=*/true));
  offset_ = offset;
  stored_ = true;
  return absl::OkStatus();
}

}  // namespace synod::broker::log
