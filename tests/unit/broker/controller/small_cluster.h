// Brokers without data on an ensemble in memory: each registers, follows the image and has a Controller; leaders take
// followers into the in-sync set as replication would.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/controller/controller.h"
#include "broker/model/options.h"
#include "tests/support/memory_ensemble.h"
#include "tests/support/test_executor.h"

namespace synod::broker::controller {

class SmallCluster {
 public:
  explicit SmallCluster(uint64_t seed = 1, sim::EnsembleOptions options = {});
  ~SmallCluster();

  struct Broker {
    BrokerOptions options;
    std::string log_dir_id;
    cluster::ClusterImage image;
    std::unique_ptr<sim::MemoryEnsemble::Client> client;
    std::unique_ptr<Controller> controller;
    bool session_good = true;
    bool leaving = false;
  };

  // ---- brokers ----
  void Start(int id, const std::string& log_dir_id = "");  // empty: the directory it had, or its first
  void Start(std::initializer_list<int> ids) {
    for (const int id : ids) Start(id);
  }
  void Kill(int id);
  bool Running(int id) const { return brokers_.count(id) != 0; }
  Broker& broker(int id) { return *brokers_.at(id); }
  // Controlled shutdown begins.
  void Leave(int id);
  // 0: nobody acts.
  int ActingController() const;
  // Options of brokers started later.
  BrokerOptions options;
  // Followers that are registered are in sync after this time; zero: never.
  absl::Duration catch_up = absl::Milliseconds(50);

  // ---- topics ----
  void CreateTopic(const std::string& name, const std::vector<std::vector<int>>& replicas);
  void DeleteTopic(const std::string& name);
  // Rewrites the assignment.
  void ChangeTopic(const std::string& name, const std::function<void(cluster::TopicInfo*)>& change);
  // Rewrites a state as its leader would, at once.
  void ChangeIsr(const TopicPartition& partition, const std::vector<int>& isr);
  // As the ensemble has it.
  std::optional<cluster::PartitionState> State(const TopicPartition& partition) const;
  // "1/5[1,2]": leader, epoch, in-sync set; "none".
  std::string StateText(const TopicPartition& partition) const;
  std::vector<cluster::GroupSlot> Slots() const;

  // ---- time ----
  void RunFor(absl::Duration time);
  // False: not within a minute of the cluster's time.
  bool RunUntil(const std::function<bool()>& done);

  sim::TestExecutor loop;
  sim::ExecutorClock clock{&loop};
  sim::MemoryEnsemble ensemble;

 private:
  // Checks the invariants of all controllers after each step.
  void StepUntil(const std::function<bool()>& done);
  void Register(int id);
  void Lead(int id);
  void TakeInLater(int id, const TopicPartition& name);
  void TakeIn(int id, const TopicPartition& name);
  // The state with all followers in it that could be; nullopt: none is missing, or the broker does not lead.
  std::optional<cluster::PartitionState> WithFollowers(int id, const TopicPartition& name);

  Random random_;
  std::map<int, std::unique_ptr<Broker>> brokers_;
  std::map<int, std::string> log_dirs_;
  uint8_t topics_made_ = 0;
};

}  // namespace synod::broker::controller
