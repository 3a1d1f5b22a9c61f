// What a leader knows of one follower in one leader epoch. Pure. Offsets are ends, as in leadership.h.
#pragma once

#include <cstdint>
#include <string>

#include "absl/time/time.h"

namespace synod::broker::replication {

struct FollowerProgress {
  int64_t czxid = 0;           // of the life that fetched last; 0: none in this epoch
  int64_t synced_offset = -1;  // what it has; -1: it has not said
  int64_t log_start_offset = -1;
  absl::Duration caught_up_at = -absl::InfiniteDuration();
  absl::Duration fetched_at = -absl::InfiniteDuration();
  int64_t end_at_fetch = INT64_MAX;
  absl::Duration silence = {};  // for how long its broker has not fetched
  bool serves_consumers = false;
  bool removed = false;  // from the in-sync set, since its last fetch

  void OnFetched(int64_t offset, int64_t log_start, int64_t leader_end, absl::Duration now);
  // For the log. Both begin with a separator.
  std::string DescribePosition(int64_t leader_end) const;
  std::string DescribeLag(int64_t leader_end, absl::Duration now, absl::Duration lag_time_max) const;
};

}  // namespace synod::broker::replication
