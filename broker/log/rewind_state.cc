#include "broker/log/rewind_state.h"

#include "broker/log/log_files.h"
#include "broker/log/partition_directory.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/crc32c.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

constexpr std::string_view kRewindStateMagic = "SYNODRWD";
constexpr uint32_t kRewindStateVersion = 1;

}  // namespace

std::string EncodeRewindState(const RewindState& state) {
  ByteWriter out;
  out.Append(kRewindStateMagic);
  out.U32(kRewindStateVersion);
  out.SignedVarint(state.rewound_in);
  out.SignedVarint(state.restarted_in);
  out.SignedVarint(state.compacted_offset);
  out.U32(Crc32c(out.bytes()));
  return out.Take();
}

std::optional<RewindState> DecodeRewindState(std::string_view bytes) {
  ByteReader in(bytes);
  in.Take(kRewindStateMagic.size() + sizeof(kRewindStateVersion));
  RewindState state;
  state.rewound_in = static_cast<int32_t>(in.SignedVarint());
  state.restarted_in = static_cast<int32_t>(in.SignedVarint());
  state.compacted_offset = in.SignedVarint();
  const bool in_range = state.rewound_in >= 0 && state.restarted_in >= 0 && state.compacted_offset >= 0;
  return in_range && EncodeRewindState(state) == bytes ? std::optional(state) : std::nullopt;
}

absl::Status RewindStateFile::Store(const RewindState& state) {
  SYNOD_RETURN_IF_ERROR(ReplaceFile(directory_->file_system(), directory_->PathOf(kRewindStateName),
                                    EncodeRewindState(state), /*durable=*/true));
  state_ = state;
  return absl::OkStatus();
}

}  // namespace synod::broker::log
