// The snapshot from which a bootstrapped, restored or recovered ensemble starts (M7, K3). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::service {

// Passes records to the sink in key order, each time it is called.
using RecordSource = std::function<absl::Status(interfaces::RecordSink*)>;

struct FoundingState {
  interfaces::SnapshotMeta meta;
  std::map<std::string, std::string> records;
  // Optional: more records, which would be slow to keep in a map. `records` can replace them, but not delete them.
  RecordSource bulk = nullptr;
};

// Passes all records of `state` to `sink`, in key order.
absl::Status DeliverFoundingState(const FoundingState& state, interfaces::RecordSink* sink);

struct FoundingPlan {
  std::string membership;  // the roster
  size_t voters_needed = 1;
  absl::Duration fence_wait;
  int64_t wall_ms = 0;
};

// Installs `state` in `machine`. DataLoss: the records do not match their meta.
absl::Status LoadFoundingState(const FoundingState& state, statemachine::StateMachine* machine);
// Writes into `state` what has changed in `machine` since it was loaded from there.
void UpdateFoundingState(statemachine::StateMachine* machine, FoundingState* state);

// Applies one more entry to `state`, or to a fresh state if it has no records. The entry sets the roster and closes the
// FoundingGate. The configuration of the result is empty. DataLoss: the records do not match their meta.
absl::StatusOr<FoundingState> MakeFoundingState(FoundingState state, const FoundingPlan& plan);

}  // namespace synod::service
