// Over how long a client's rate is averaged.
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace synod::broker::users {

struct QuotaWindow {
  int32_t samples = 11;                               // quota.window.num
  absl::Duration sample = absl::Seconds(1);           // quota.window.size.seconds
  int32_t mutation_samples = 11;                      // controller.quota.window.num
  absl::Duration mutation_sample = absl::Seconds(1);  // controller.quota.window.size.seconds
};

}  // namespace synod::broker::users
