// Replaces untrusted partition states by the rule of recovery_rule.h, and publishes what it waits for (K12), and what
// comparisons of logs wait for (B26). It keeps no state of its own, so a new controller continues from the image.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/cluster/store.h"
#include "broker/cluster/topic_config.h"
#include "broker/controller/comparison_rule.h"
#include "broker/controller/mandate.h"
#include "broker/controller/recovery_rule.h"
#include "broker/model/event_log.h"
#include "broker/model/options.h"
#include "coordinator/base/clock.h"

namespace synod::broker::controller {

// Loop thread only.
class Recoveries {
 public:
  // All must outlive it. Begins with every topic of the image.
  Recoveries(Mandate* mandate, const cluster::ClusterImage* image, const BrokerOptions* options, const Clock* clock,
             EventLog* events);

  void OnImage(const cluster::ImageDelta& delta);

 private:
  // One transaction for one topic.
  struct Step {
    std::vector<cluster::Write> writes;
    std::vector<LogEvent> events;
  };

  void Examine(const std::string& topic);
  void ExamineDue();
  // Registers the partitions that were added in the lost history. False: none is reported.
  bool AddLostPartitions(const std::string& name, const cluster::TopicInfo& topic, Step* step) const;
  // Returns whether a partition is still untrusted afterwards.
  bool Recover(const std::string& name, const cluster::TopicInfo& topic, cluster::RecoveryStatus* status,
               Step* step) const;
  // Returns whether a comparison waits, or needs `status->without`. `left_out`: the brokers that it needs there.
  bool AddComparisons(const std::string& name, const cluster::TopicInfo& topic, cluster::RecoveryStatus* status,
                      std::vector<BrokerId>* left_out) const;
  void KeepRecords(const std::string& name, const cluster::Cleanup& safer, Step* step) const;
  Step Plan(const std::string& name) const;
  void Commit(const std::string& name, Step step);

  Mandate* const mandate_;
  const cluster::ClusterImage* const image_;
  const cluster::TopicConfig config_;
  const Absence absence_;
  const Clock* const clock_;
  EventLog* const events_;
  std::set<std::string> due_;
  std::map<std::string, int64_t> written_;  // by topic: nothing is decided until the image has this zxid
  bool scheduled_ = false;
};

}  // namespace synod::broker::controller
