// Recomputes a backup's state digest while its chunks arrive, so that this work overlaps with the transfer (K1).
#pragma once

#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/raft/interfaces/state_machine.h"
#include "coordinator/server/backup/header.h"

namespace synod::statemachine {
class StateMachine;
}

namespace synod::backup {

// One thread. It holds the whole state in memory.
class DigestCheck {
 public:
  // FailedPrecondition: the state-machine version is newer than this program's.
  static absl::StatusOr<DigestCheck> Begin(const Header& header);

  // The records of the next chunk. DataLoss: one is malformed.
  absl::Status Add(std::string_view records);
  // DataLoss: the records are incomplete, or their digest is not the header's.
  absl::Status Finish() { return loader_->Finish(meta_); }
  // The state that the records hold. Once. REQUIRES: Finish has succeeded.
  std::unique_ptr<statemachine::StateMachine> TakeState();

 private:
  DigestCheck() = default;

  interfaces::SnapshotMeta meta_;
  std::unique_ptr<interfaces::StateMachine> machine_;
  std::unique_ptr<interfaces::StateLoader> loader_;
};

}  // namespace synod::backup
