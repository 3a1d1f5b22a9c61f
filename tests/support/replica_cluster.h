// Brokers that replicate to each other, each with a disk that loses what was not synced, over an ensemble in memory.
// One seed replays it all.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/features.h"
#include "broker/cluster/topic_config.h"
#include "broker/handlers/records/fetch.h"
#include "broker/handlers/records/log_offsets.h"
#include "broker/handlers/records/produce.h"
#include "broker/handlers/records/read_range.h"
#include "broker/replication/replicas.h"
#include "tests/support/memory_ensemble.h"
#include "tests/support/sim_file.h"
#include "tests/support/test_executor.h"

namespace synod::broker::replication {

// The loop of one process: nothing runs on it any more once the process is dead.
class ProcessLoop final : public Executor {
 public:
  explicit ProcessLoop(Executor* loop) : loop_(loop) {}
  void Post(Task task) override { loop_->Post(Guarded(std::move(task))); }
  void PostAfter(absl::Duration delay, Task task) override { loop_->PostAfter(delay, Guarded(std::move(task))); }
  std::weak_ptr<bool> life() const { return alive_; }

 private:
  Task Guarded(Task task) {
    return [alive = std::weak_ptr<bool>(alive_), task = std::move(task)]() mutable {
      if (!alive.expired()) task();
    };
  }
  Executor* const loop_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// Syncs take 2 ms, or wait while they are held.
class SlowSyncs final : public storage::SyncRunner {
 public:
  explicit SlowSyncs(Executor* loop) : loop_(loop) {}
  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override;
  void Hold() { held_ = true; }
  void Release();

 private:
  Executor* const loop_;
  bool held_ = false;
  std::vector<Task> waiting_;
};

// A second thread, played by the loop. Its tasks wait while it is held.
class HeldThread final : public Executor {
 public:
  explicit HeldThread(Executor* loop) : loop_(loop) {}
  void Post(Task task) override { held_ ? waiting_.push_back(std::move(task)) : loop_->Post(std::move(task)); }
  void PostAfter(absl::Duration delay, Task task) override { loop_->PostAfter(delay, std::move(task)); }
  void Hold() { held_ = true; }
  void Release() {
    held_ = false;
    for (Task& task : std::exchange(waiting_, {})) loop_->Post(std::move(task));
  }

 private:
  Executor* const loop_;
  bool held_ = false;
  std::vector<Task> waiting_;
};

class ReplicaCluster {
 public:
  // `options`: of all brokers, but for the id. At most two log directories; by default "/data".
  explicit ReplicaCluster(uint64_t seed = 1, int32_t brokers = 3, BrokerOptions options = {});
  ~ReplicaCluster();

  // One life of a broker.
  struct Process final : protocol::PeerClient {
    Process(ReplicaCluster* cluster, BrokerId id);
    void Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
               absl::AnyInvocable<void(Answer)> done) override;
    // Only ReadRange is answered.
    void Exchange(BrokerId broker, Encode encode, absl::Duration timeout,
                  absl::AnyInvocable<void(const Frame&)> done) override;

    void PublishDisks();

    ReplicaCluster* const cluster;
    std::unique_ptr<const BrokerOptions> options;
    Random random{7};
    ProcessLoop loop;
    SlowSyncs syncs;
    SlowSyncs second_syncs{&loop};  // of the second log directory
    HeldThread validation{&loop};
    cluster::ClusterImage image;
    std::unique_ptr<sim::MemoryEnsemble::Client> store;
    Registration registration;
    cluster::BrokerInfo info;
    std::unique_ptr<Replicas> replicas;
    std::unique_ptr<cluster::TopicConfig> config;
    std::unique_ptr<handlers::Produce> produce;
    std::unique_ptr<handlers::Fetch> fetch;
    std::unique_ptr<handlers::LogOffsets> offsets;
    std::unique_ptr<handlers::ReadRange> ranges;
  };

  // ---- what happens to brokers ----
  void Start(int32_t id);
  // The power is cut, or only the process dies (kKeepAll).
  void Crash(int32_t id, sim::CrashKind kind = sim::CrashKind::kLoseAll);
  bool up(int32_t id) const { return processes_.contains(BrokerId(id)); }
  Process& at(int32_t id) { return *processes_.at(BrokerId(id)); }
  sim::SimDisk& disk(int32_t id, size_t directory = 0) { return disks_[BrokerId(id)].at(directory); }

  // ---- topics ----
  void CreateTopic(const std::string& name, const std::vector<int32_t>& replicas, int32_t partitions = 1);
  void DeleteTopic(const std::string& name);
  std::optional<cluster::PartitionState> State(const std::string& topic = "t", int32_t partition = 0) const;
  // While the controller is away nobody is elected, and nobody is taken out.
  void SetControllerAway(bool away);
  // Makes `successor` the leader of t-0 in the ensemble, while the former leader's image stays as it is.
  void ReplaceLeaderUnseen(int32_t successor);
  // States after the first are those of controller/election.h.
  void UseRealElections(bool unclean = false);
  // Puts exactly these features in force.
  void SetFeatures(const cluster::Features& features);

  // ---- clients ----
  struct Sent {
    std::string value;
    bool answered = false;
    ErrorCode error = ErrorCode::kNone;
    int64_t offset = -1;
    bool acknowledged() const { return answered && error == ErrorCode::kNone; }
  };
  // To the broker that leads, or to `broker`.
  std::shared_ptr<Sent> Send(const std::string& value, int16_t acks = -1, int32_t broker = -1,
                             const std::string& topic = "t");
  // As Send; no `value` is a tombstone.
  std::shared_ptr<Sent> SendKeyed(const std::string& key, std::optional<std::string_view> value, int16_t acks = -1,
                                  int32_t broker = -1, const std::string& topic = "t");
  // What the broker's own log holds, by offset. A tombstone is "deleted KEY".
  std::map<int64_t, std::string> Log(int32_t id, const std::string& topic = "t", int32_t partition = 0);
  // What a consumer may see there.
  Partition* Replica(int32_t id, const std::string& topic = "t", int32_t partition = 0);

  void Run(absl::Duration time);
  template <typename Condition>
  [[nodiscard]] bool RunUntil(Condition condition, absl::Duration limit = absl::Seconds(60)) {
    const absl::Duration end = loop.now() + limit;
    while (!condition()) {
      if (loop.now() >= end || !loop.RunOne()) return false;
      CheckInvariants();
    }
    return true;
  }

  sim::TestExecutor loop;
  sim::ExecutorClock clock{&loop};
  sim::MemoryEnsemble ensemble;
  BrokerOptions options;
  std::function<void(const absl::Status&)> on_fatal = [](const absl::Status& status) { ADD_FAILURE() << status; };
  handlers::ProduceQueueLimits queue_limits;  // of the brokers that start from now on
  size_t validation_threads = 1;              // likewise
  bool keeps_disk_counters = false;           // likewise
  size_t repair_bytes = 0;                    // of the answers to ReadRange
  BrokerId cannot_fetch = kNoBroker;          // its fetches reach no leader
  bool checks_invariants = true;              // after each task

 private:
  struct Call;
  void CheckInvariants() const;
  void Control();
  void Elect(const TopicPartition& name, const cluster::PartitionInfo& info);

  Random random_;
  std::map<BrokerId, std::array<sim::SimDisk, 2>> disks_;
  std::map<BrokerId, std::unique_ptr<Process>> processes_;
  std::vector<std::weak_ptr<Call>> calls_;
  cluster::ClusterImage truth_;
  std::unique_ptr<sim::MemoryEnsemble::Client> controller_;
  std::set<TopicPartition> unassigned_;  // lost a replica, and get a new epoch
  bool controller_away_ = false;
  bool real_elections_ = false;
  bool unclean_ = false;
};

}  // namespace synod::broker::replication
