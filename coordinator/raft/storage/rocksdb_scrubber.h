// Reads the files of a running server's snapshot again from time to time. The tree is in memory, so nothing else would
// notice their corruption before the next start, when the other servers may have some too.
#pragma once

#include <atomic>
#include <chrono>
#include <string>
#include <vector>

namespace synod::storage {

class Database;

// One thread, except for found_damage.
class SnapshotScrubber {
 public:
  using Clock = std::chrono::steady_clock;

  // A start has just loaded the snapshot, so the first pass is an interval away.
  explicit SnapshotScrubber(std::chrono::milliseconds interval)
      : interval_(interval), next_step_(Clock::now() + interval) {}

  Clock::time_point next_step() const { return next_step_; }
  // Verifies one file, so that a snapshot write waits for no more. `database` may be null.
  void Step(const Database* database);
  // In the last pass, or so far in this one.
  bool found_damage() const { return found_damage_; }

 private:
  const std::chrono::milliseconds interval_;
  Clock::time_point next_step_;
  std::vector<std::string> unverified_;
  bool pass_found_damage_ = false;
  std::atomic<bool> found_damage_ = false;
};

}  // namespace synod::storage
