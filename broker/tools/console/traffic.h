// How fast logs grow, from their end offsets and sizes.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "broker/tools/console/cluster.h"

namespace synod::console::topics {

struct TrafficSample {
  int64_t time_ms = 0;
  double records = 0, bytes = 0;  // per second; transaction markers count as records
};

// Thread-safe.
class Traffic {
 public:
  explicit Traffic(Cluster* cluster) : cluster_(*cluster) {}

  // Of a topic, or of all if the name is empty. Also makes Sample follow it.
  std::vector<TrafficSample> View(const std::string& topic);
  // One thread calls it every 2 s.
  void Sample();

 private:
  struct Reading {
    Time time, next;
    Offsets ends, sizes;
  };
  struct Series {
    Time viewed;
    std::vector<TrafficSample> samples;
  };

  Reading Read(const Metadata& metadata, const std::string& topic);

  Cluster& cluster_;
  std::map<std::string, Reading> readings_;  // Sample's own
  std::mutex mutex_;
  std::map<std::string, Series> series_;
};

}  // namespace synod::console::topics
