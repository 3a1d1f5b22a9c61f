// When the observer may connect again (Z5).
#pragma once

#include <algorithm>

#include "absl/time/time.h"

namespace synod::zkobserver {

// Times are monotonic. Any attachment can cost the leader a walk over its whole tree, so the pause after a snapshot
// grows with each one, and is never shorter than the snapshot took.
class Backoff {
 public:
  // A snapshot was received, whole or in part.
  void OnSnapshot(absl::Duration start, absl::Duration end) {
    if (start - last_snapshot_ > absl::Minutes(10)) snapshot_pause_ = absl::Seconds(1);
    not_before_ = end + std::max(snapshot_pause_, end - start);
    snapshot_pause_ = std::min(snapshot_pause_ * 4, absl::Minutes(5));
    last_snapshot_ = end;
  }
  // A connection that was attached for `length` has ended.
  void OnDetached(absl::Duration length) {
    if (length > absl::Seconds(5)) pause_ = kFirstPause;
  }
  // The pause before the next round over the servers.
  absl::Duration NextPause(absl::Duration now) {
    const absl::Duration pause = std::max(pause_, not_before_ - now);
    pause_ = std::min(pause_ * 2, absl::Seconds(2));
    return pause;
  }

 private:
  static constexpr absl::Duration kFirstPause = absl::Milliseconds(50);
  absl::Duration pause_ = kFirstPause;
  absl::Duration snapshot_pause_ = absl::Seconds(1);
  absl::Duration last_snapshot_;
  absl::Duration not_before_;
};

}  // namespace synod::zkobserver
