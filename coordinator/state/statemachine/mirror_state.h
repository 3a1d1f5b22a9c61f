// How far the ensemble has mirrored a ZooKeeper ensemble (Z2). Stored as a setting; see
// docs/internals/formats/command.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coordinator/base/ids.h"

namespace synod::statemachine {

// The numbers are those of MirrorState.Phase in migration.proto.
enum class MirrorPhase : uint8_t { kNone = 0, kMirroring = 1, kFinishing = 2, kFinished = 3 };

// A state of the source.
struct MirrorPosition {
  Zxid zxid;
  uint64_t digest = 0;  // ZooKeeper's tree digest
  bool operator==(const MirrorPosition&) const = default;
};

struct MirrorState {
  MirrorPhase phase = MirrorPhase::kNone;
  uint64_t generation = 0;
  uint64_t caller = 0;    // who began this generation
  uint64_t sequence = 0;  // of the last applied batch of this generation
  std::string source;
  std::optional<MirrorPosition> position;  // absent: the state equals no state of the source
  Zxid highest_zxid;                       // of all znodes that were put

  // Whether the ensemble is closed to clients.
  bool active() const { return phase == MirrorPhase::kMirroring || phase == MirrorPhase::kFinishing; }
  bool operator==(const MirrorState&) const = default;

  std::string Encode() const;
  // Returns the initial state if `bytes` is malformed.
  static MirrorState Decode(std::string_view bytes);
};

}  // namespace synod::statemachine
