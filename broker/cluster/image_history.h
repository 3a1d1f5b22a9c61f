// The part of the cluster image that tells whether the ensemble has lost history, and what brokers report then (K11).
//
// A history is named by the mzxid of /cluster/id. It changes when a restore or recovery counts as a write to every
// znode (K7), when an import creates the znode again, and when a broker finds that the ensemble was rolled back (K15).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "broker/cluster/recovery_records.h"

namespace synod::broker::cluster {

// Loop thread only. ClusterImage fills it.
struct ImageHistory {
  static constexpr int64_t kZxidsPerSecond = 4'096'000;  // of the clock floor (K5)

  int64_t id = 0;                                  // 0: /cluster/id was never seen
  int64_t floor = 0;                               // stands in for the zxid jump that a rollback lacks; 0: none
  std::map<std::string, RecoveryReports> reports;  // by topic
  std::map<std::string, RecoveryStatus> statuses;  // by topic

  // Where 32-bit epochs and generations resume (K13). It is the time of the last zxid jump (K5) or rollback, in seconds
  // since 2025; without either it is about 0.
  int32_t CounterFloor() const {
    constexpr int64_t kHighest = int64_t{1} << 30;
    return static_cast<int32_t>(std::min(std::max(id, floor) / kZxidsPerSecond, kHighest));
  }

  // Null: there is none.
  const RecoveryReport* ReportOf(const std::string& topic, BrokerId broker) const {
    const auto of_topic = reports.find(topic);
    if (of_topic == reports.end()) return nullptr;
    const auto report = of_topic->second.find(broker);
    return report == of_topic->second.end() ? nullptr : &report->second;
  }
};

}  // namespace synod::broker::cluster
