// Keeps the retries of a connection to a peer that is down out of the log.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

namespace synod::net {

// Admits each reason once per outage. It remembers several, because a peer can fail in alternating ways.
class FailureFilter {
 public:
  static constexpr size_t kMaxReasons = 8;

  // Whether `reason` is news since the last Reset.
  bool Admit(const std::string& reason) {
    if (std::find(reasons_.begin(), reasons_.end(), reason) != reasons_.end()) return false;
    if (reasons_.size() == kMaxReasons) reasons_.erase(reasons_.begin());
    reasons_.push_back(reason);
    return true;
  }

  // The peer is reachable again.
  void Reset() { reasons_.clear(); }

 private:
  std::vector<std::string> reasons_;  // oldest first
};

}  // namespace synod::net
