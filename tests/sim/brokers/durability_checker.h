// B29: a log that is opened again has all that it counted as synced, and nothing that it had truncated. The cluster's
// other checks notice such a fault only if no other replica makes up for it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "broker/replication/replicas.h"

namespace synod::sim {

// Of one broker, through all its processes.
class DurabilityChecker {
 public:
  // Call after every task. `faulty`: a disk may have failed in the middle of a truncation. Returns what is wrong.
  std::string Check(broker::replication::Replicas* replicas, bool faulty);
  void OnRestart() { ++checks_; }
  // Stored bytes were changed or removed from outside.
  void OnTampered();
  // The highest end offset that the replica has ever had, whatever was truncated or lost since.
  int64_t HighestEnd(const broker::TopicId& topic, int32_t index) const;

 private:
  struct Seen {
    int64_t synced = 0;
    int64_t end = 0;
    uint64_t rewrites = 0;
    uint64_t check = 0;  // the last one at which it was open
    bool certain = false;
    int64_t highest_end = 0;
  };
  std::map<std::pair<broker::TopicId, int32_t>, Seen> seen_;
  uint64_t checks_ = 0;
};

}  // namespace synod::sim
