// The replicated state of online membership changes (M1). Format: docs/internals/formats/command.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coordinator/base/ids.h"

namespace synod::interfaces {

struct RosterState {
  // The zxid of the last command that changed any field. 0: there was no online change, and the files decide (D11).
  Zxid revision;
  Zxid version;       // of /zookeeper/config
  std::string lines;  // the roster
  // The zxid of the command that set the target. 0: no change is in progress.
  Zxid change;
  std::string target;
  bool stalled = false;  // another request may supersede the change (M5)

  bool online() const { return revision != Zxid(0); }
  bool changing() const { return change != Zxid(0); }

  std::string Encode() const;
  // Empty or malformed bytes are the state before the first change.
  static RosterState Decode(std::string_view bytes);
};

// What the leader logs about a change in progress.
enum class ChangeResult : uint8_t { kCompleted = 0, kWithdrawn = 1, kStalled = 2 };
constexpr ChangeResult MaxValue(ChangeResult) { return ChangeResult::kStalled; }

}  // namespace synod::interfaces
