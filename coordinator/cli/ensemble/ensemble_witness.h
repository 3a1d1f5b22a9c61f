// What the coordinators say of themselves, for a backup: which ensemble they are (P7), and what time it is (P8).
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/cli/stores/agreed_time.h"
#include "coordinator/cli/stores/history.h"
#include "coordinator/cli/stores/object_store.h"
#include "coordinator/client/ensemble_client.h"

namespace synod::cli {

struct Testimony {
  // Its recorded_ms is 0, and so is its seen_ms: set that to the agreed time. An error: no coordinator is ready.
  absl::StatusOr<stores::History> history;
  std::vector<stores::ClockReading> clocks;  // of this host, the coordinators that have answered, and the store
};

// Blocks for the client's timeout at most. `ensemble` is null if there are no coordinators to ask.
Testimony AskWitnesses(client::EnsembleClient* ensemble, const stores::ObjectStore& store);

}  // namespace synod::cli
