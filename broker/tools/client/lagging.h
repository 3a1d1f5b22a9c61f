// Whether the running followers outside the ISR advance, and why not. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/model/ids.h"
#include "broker/tools/client/log_dirs.h"

namespace synod::kafka {

struct LaggingFollowers {
  struct Follower {
    broker::TopicPartition name;
    int32_t id = 0, leader = 0;
  };
  // A broker's answer to DescribeLogDirs.
  struct Report {
    ReplicaSizes sizes;
    FollowerStalls stalls;
  };
  struct Explanation {
    std::string stuck;  // a sentence that begins with a space, or empty
    std::string advice;
  };

  // It advises waiting only if all followers say that they advance.
  Explanation Explain() const;

  std::vector<Follower> followers;
  std::map<int32_t, Report> reports;  // of the followers and their leaders, as far as they have answered
};

}  // namespace synod::kafka
