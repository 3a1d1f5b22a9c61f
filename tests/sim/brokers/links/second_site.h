// A second cluster that copies the simulated one through a link, under faults of its own, and its operator.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/brokers/administrator.h"
#include "tests/sim/brokers/faults.h"
#include "tests/sim/brokers/links/checker.h"
#include "tests/sim/brokers/links/site_network.h"
#include "tests/sim/brokers/memory_below.h"
#include "tests/sim/brokers/producer.h"

namespace synod::sim {

// The line between the sites is long and sometimes slow, the link is paused, and a group of the source is set back.
// Some seeds fail over in the middle of the faults, write, and then rewind and follow again. All promote at the end.
class SecondSite {
 public:
  // The path of the source's group whose offsets also move backwards.
  static constexpr char kResetGroupPath[] = "/consumers/reset/";
  struct Parts {
    uint64_t seed = 0;
    World* world = nullptr;
    BrokerNetwork* source_network = nullptr;
    SiteView source;
    bool source_is_restored = false;
    broker::BrokerOptions options;
    RunCounts* counts = nullptr;
    BrokerFaults::Say say;
    // Runs the world until the function returns an empty text. False: the run has failed.
    std::function<bool(const std::function<std::string()>&)> await;
    // Not empty: only these topics are copied, and the source may lose their committed records (loss_run.h).
    std::set<std::string> losing_topics = {};
  };
  explicit SecondSite(Parts parts);

  // Once the source has its topics: links them, and begins the faults.
  void Start();
  // After every event. Returns a violation, or an empty text.
  std::string LookAfter();
  void Calm();
  // Once the source is quiet.
  void Finish();

 private:
  bool source_loses() const { return !parts_.losing_topics.empty(); }
  using Edit = std::function<void(broker::cluster::LinkedTopic*)>;
  void StartProducer();
  void CutSites();
  void SlowDownLine();
  void SetPaused(bool paused);
  void ResetGroup();
  void KeepTombstones();
  void LetOneBrokerMissTheRewind();
  void PurgeUnidentified(const std::string& topic);
  // In one transaction with the link's znode, as `synod link` does.
  void ChangeTopics(const Edit& edit);
  void Promote();
  bool AwaitOwnWrites();
  void Attach();
  void Rewind(const std::vector<broker::TopicPartition>& names);
  bool CopyRecreatedTopic();
  std::vector<broker::TopicPartition> SteadyPartitions() const;
  std::string WhyNotSettled();
  std::string WhyNotCaughtUp();
  bool Reports(const std::string& reason, const std::string& topic) const;

  const Parts parts_;
  Random random_;
  BrokerNetwork network_;
  MemoryBelow below_;
  SiteNetwork::Faults wire_faults_;
  RecordTruth truth_, side_truth_;      // the second is for the expiring topic
  std::deque<RecordTruth> own_truths_;  // one for each of producers_
  RunCounts fault_counts_;
  ClusterJudge::Brokers brokers_;
  ClusterJudge judge_;
  const SiteView site_{&below_, &judge_, &brokers_};
  LinkChecker checker_;
  FaultPlan plan_;
  BrokerFaults faults_;
  std::unique_ptr<Restores> restores_;
  std::set<std::string> topics_;                     // but for the passing one
  std::set<broker::TopicPartition> asked_for_ends_;  // by the last promotion
  Administrator source_admin_;
  KafkaClient source_tool_;
  std::unique_ptr<SimProducer> expiring_producer_;
  std::vector<std::unique_ptr<SimProducer>> producers_;  // the last is waiting or writing
  absl::Duration quiet_at_, slow_until_;
  bool calm_ = false, promoted_ = false, attached_ = false;
};

}  // namespace synod::sim
