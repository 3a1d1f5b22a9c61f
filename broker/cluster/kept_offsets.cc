#include "broker/cluster/kept_offsets.h"

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "broker/cluster/znode_layout.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::cluster {
namespace {

constexpr uint8_t kKeptOffsetsVersion = 1;

}  // namespace

std::string KeptOffsetsMarkPath(const TopicId& id) { return std::string(kKeptOffsetsPath) + "/" + id.ToString(); }

std::string KeptGroupOffsetsPath(const TopicId& id, std::string_view group) {
  return absl::StrCat(KeptOffsetsMarkPath(id), ".", EscapeName(group));
}

std::string UndeletedEndsPath(const TopicId& id) { return KeptOffsetsMarkPath(id) + "+ends"; }

std::optional<KeptOffsetsName> ParseKeptOffsetsName(std::string_view name) {
  const std::string_view id = name.substr(0, name.find_first_of(".+"));
  KeptOffsetsName parsed;
  if (!TopicId::Parse(id, &parsed.topic_id)) return std::nullopt;
  name.remove_prefix(id.size());
  if (name.starts_with('.')) parsed.group = UnescapeName(name.substr(1));
  return parsed;
}

std::string EncodeKeptOffsets(const KeptOffsets& offsets) {
  ByteWriter out;
  out.U8(kKeptOffsetsVersion);
  out.Varint(offsets.size());
  for (const auto& [partition, kept] : offsets) {
    out.Varint(static_cast<uint32_t>(partition));
    out.SignedVarint(kept.offset);
    out.Blob(kept.metadata);
  }
  return out.Take();
}

absl::StatusOr<KeptOffsets> DecodeKeptOffsets(std::string_view data) {
  if (data.empty()) return absl::DataLossError("its offsets and their metadata were too large to keep");
  ByteReader in(data);
  if (const uint8_t version = in.U8(); version != kKeptOffsetsVersion)
    return absl::DataLossError(absl::StrCat("kept offsets: unsupported format version ", version));
  KeptOffsets offsets;
  for (uint64_t count = in.Varint(); count > 0 && in.ok(); --count) {
    KeptOffset& kept = offsets[static_cast<int32_t>(in.Varint())];
    kept.offset = in.SignedVarint();
    kept.metadata = in.Blob();
  }
  SYNOD_RETURN_IF_ERROR(in.Finish("kept offsets"));
  return offsets;
}

}  // namespace synod::broker::cluster
