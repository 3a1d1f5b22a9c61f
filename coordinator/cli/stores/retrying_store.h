// Repeats a store's requests while they fail with Unavailable.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/cli/stores/object_store.h"

namespace synod::stores {

inline constexpr int kStoreAttemptsMin = 4;

// Thread-safe. The clock outlives the store.
struct RetryTiming {
  const Clock* clock = nullptr;
  std::function<void(absl::Duration)> sleep;
  uint64_t seed = 0;  // of the jitter
};

// It backs off exponentially, and gives up after `settings.retry_for` and kStoreAttemptsMin attempts. A listing
// continues after the last name that it has visited, so `store` must list in order.
std::unique_ptr<ObjectStore> WithRetries(std::unique_ptr<ObjectStore> store, const StoreSettings& settings,
                                         RetryTiming timing);

}  // namespace synod::stores
