// Keeps a newly founded ensemble from serving until a majority of its roster votes (M7) and, after a restore, until the
// sessions of the previous ensemble have timed out (K6). Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace synod::service {

// The gate is a replicated setting that is part of the founding snapshot, and it is closed until a leader clears the
// setting. Each server measures the wait on its own clock from when it first sees the majority, so a restart or a new
// leader can only make the wait longer.
class FoundingGate {
 public:
  static constexpr std::string_view kSetting = "founding_gate";
  // The value of the setting; empty if there is nothing to wait for.
  static std::string Encode(size_t voters_needed, absl::Duration fence_wait);

  // `setting` is the applied value, and `voters` the number of voters in the configuration.
  void Update(std::string_view setting, size_t voters, absl::Duration now);
  // For the leader: the command that opens the gate, if it is time to propose it or to propose it again.
  std::optional<std::string> TakeCommand(absl::Duration now);

  bool closed() const { return closed_; }
  // Of the fence wait: all of it while voters are missing, and zero if the gate is open.
  absl::Duration Remaining(absl::Duration now) const;
  // Why no client is served; empty if the gate is open.
  std::string Reason(absl::Duration now) const;

 private:
  bool closed_ = false;
  size_t voters_ = 0;
  size_t voters_needed_ = 0;
  absl::Duration fence_wait_;
  std::optional<absl::Duration> majority_since_;
  absl::Duration next_proposal_ = -absl::InfiniteDuration();
  absl::Duration next_log_line_ = -absl::InfiniteDuration();
};

}  // namespace synod::service
