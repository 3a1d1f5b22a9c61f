// One partition with three replicas and min.insync.replicas=2, for a search of all its states. The leader is the
// product's Leadership, and the controller its NextState and CompareLogs. Only logs, registrations and the ensemble are
// modelled.
//
// A leader learns of changes late, and its write can arrive after its crash. Followers learn of them at once.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/controller/comparison_rule.h"
#include "broker/replication/leadership.h"

namespace synod::broker::search {

// What one broker finds when it starts again. An old disk has any prefix of the log.
enum class DiskFault : uint8_t { kNone, kReplaced, kOld, kOldAndUnrecognized };

struct Bounds {
  int records = 1;
  int crashes = 1;                     // each of any set of brokers
  DiskFault fault = DiskFault::kNone;  // it strikes once
  controller::Absence absence = controller::Absence::kWaitIsOver;
  bool deletes = false;  // the leader may raise the start offset
};

class SmallPartition {
 public:
  using Visit = std::function<void(const char* step, int broker, SmallPartition next)>;

  explicit SmallPartition(const Bounds& bounds);

  void ForEachSuccessor(const Visit& visit) const;
  // Equal for states that have the same future.
  std::string Key() const;
  // Empty: every leader so far had all committed records, and the agreed start has never fallen.
  const std::string& violation() const { return violation_; }
  // All brokers run and have reported, but nobody can be elected.
  bool IsStuck() const;
  bool compared_logs() const { return compared_logs_; }

 private:
  static constexpr int kBrokers = 3;
  using Log = std::vector<LeaderEpoch>;  // an epoch and an offset identify a record

  struct Broker {
    Log log;
    int64_t high_watermark = 0;
    bool runs = true;
    bool registered = true;  // a registration outlives its process for a while
    int life = 1;
    int disk = 0;
    bool outdated = false;
    bool reported = false;
    std::optional<replication::Leadership> leadership;
    // What the leadership was told, because its members are private.
    std::string told_of_brokers;
    std::array<std::string, kBrokers> told_of_followers;
    std::array<bool, kBrokers> removed = {};  // from the ISR, since its last fetch
    bool changing = false;
  };
  struct Change {
    int broker = 0;
    int life = 0;
    cluster::PartitionState state;
  };

  Registration RegistrationOf(int b) const;
  controller::Brokers Registered() const;
  replication::Assignment Assignment() const;
  cluster::ReplicaReport ReportOf(int b) const;
  std::optional<cluster::PartitionState> Decision(bool* compared) const;
  bool Leads(int b) const { return brokers_[b].leadership.has_value(); }
  bool IsInSync(int b) const;
  std::string RegisteredLives() const;

  // Each returns whether the step is possible.
  bool Look(int b);
  bool Append(int b);
  bool Delete(int b);
  bool Fetch(int b);
  bool BeginChange(int b);
  bool LandChange();
  bool Control();
  bool Crash(int set);  // of brokers, as bits
  bool Expire(int b);
  bool Start(int b, DiskFault fault, size_t length);

  void Write(cluster::PartitionState state);
  // Lets time pass, takes in what the leader has committed, and has the running brokers report.
  void Settle();

  Bounds left_;
  cluster::PartitionInfo partition_;
  std::array<Broker, kBrokers> brokers_;
  std::optional<Change> change_;  // on its way to the ensemble
  Log committed_;
  absl::Duration now_;
  bool compared_logs_ = false;
  std::string violation_;
};

}  // namespace synod::broker::search
