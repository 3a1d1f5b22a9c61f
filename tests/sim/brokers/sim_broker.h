// One simulated broker: a machine with disks that outlive it, and the parts of a real broker put together anew at
// each start.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/cluster_image.h"
#include "broker/coordination/cluster_clock.h"
#include "broker/coordination/registrar.h"
#include "broker/model/options.h"
#include "broker/node/node.h"
#include "broker/replication/quarantine/rollback_guard.h"
#include "tests/sim/brokers/calls.h"
#include "tests/sim/brokers/durability_checker.h"
#include "tests/sim/brokers/ensemble.h"
#include "tests/sim/brokers/outdated_disks.h"
#include "tests/sim/brokers/record_truth.h"
#include "tests/sim/brokers/rejoin_checker.h"
#include "tests/sim/brokers/served.h"
#include "tests/sim/brokers/sim_volume.h"
#include "tests/sim/brokers/truncation_checker.h"
#include "tests/sim/brokers/wire.h"
#include "tests/sim/world.h"
#include "tests/support/sim_file.h"

namespace synod::sim {

class SimBroker {
 public:
  struct Counts {
    uint64_t diverged = 0;      // followers told to cut what the leader does not have
    uint64_t below_purged = 0;  // answers that told a follower of tombstones removed ahead of it
    uint64_t shrinks = 0;       // of in-sync sets
    uint64_t expands = 0;
    uint64_t slow = 0;  // directories reported so
    uint64_t offline = 0;
    uint64_t reopened = 0;  // without a restart
    uint64_t moved = 0;     // replicas, between directories
    uint64_t moves_crashed = 0;
    uint64_t rolled_back = 0;  // directories
    uint64_t crashes = 0;      // ends without a complete graceful stop
    uint64_t late = 0;         // messages to other brokers that were repeated, or whose answer was delayed
  };
  // `common`: the options of all brokers but for id and directory. All must outlive it.
  SimBroker(World* world, BrokerNetwork* network, EnsembleBelow* below, int id, broker::BrokerOptions common);
  ~SimBroker();

  // Null, or called at each start.
  std::function<std::unique_ptr<broker::protocol::SourceNetwork>(Executor* loop)> connect_to_sources;

  // From its next start on, it holds this feature back no longer.
  void UpgradeWithNextStart(std::string_view feature) { upgrade_ = feature; }
  // Does nothing while the machine is switched off.
  void Start();
  void SetPowered(bool on) { powered_ = on; }
  bool powered() const { return powered_; }
  // Power off, or only the process: what was not synced is kept, lost or torn as `kind` says.
  void Crash(CrashKind kind);
  // The process has ended: at a sync (SimDisk::StopAfterSyncs), or on a disk error that it cannot survive. Crash is to
  // follow.
  bool vanished() const;
  // Controlled shutdown: hands over what it leads, closes its logs, stops. Crash is to follow when left().
  void Leave();
  bool left() const { return left_; }
  // All disks are replaced by empty ones. REQUIRES crashed.
  void Wipe();
  // Somebody removes the directory of one replica. REQUIRES crashed. False: there is none.
  bool LoseDirectory(const broker::TopicPartition& partition, const broker::cluster::PartitionState& state);
  // Rot in one batch of the partition that its checkpoint knows. REQUIRES crashed. False: there is none.
  bool Damage(const broker::TopicPartition& partition);
  // Somebody removes the oldest segment files of the partition, as to free a disk. REQUIRES crashed. False: it has
  // none.
  bool LoseFirstSegments(const broker::TopicPartition& partition);
  // The batches below `end` whose base offset is `remainder` modulo `modulus`.
  struct Share {
    int64_t remainder = 0, modulus = 1, end = 0;
  };
  // Flips any bit of some of them. With the remainder 0 it may also remove or cut a segment. REQUIRES crashed. Returns
  // the number of faults.
  int DamageShare(const broker::TopicPartition& partition, const Share& share);
  // Flips a bit in the records of the batch with this base offset. REQUIRES crashed.
  void DamageBatch(const broker::TopicPartition& partition, int64_t offset);
  // Flips a bit of the base offset, length or leader epoch of a batch, which no checksum covers. REQUIRES crashed.
  // `checkpointed`: only in a batch that the checkpoint knows. False: there is none.
  bool FlipHeaderBit(const broker::TopicPartition& partition, bool checkpointed);
  // Connections take all but `left` descriptors, until the next call or the end of the process.
  void LimitDescriptors(uint64_t left);
  void SetPaused(bool paused);
  // The machine's wall clock is this far ahead from now on, also after a restart.
  void SetClockError(absl::Duration error);
  // As in its configuration file. REQUIRES crashed.
  void SetTopicDefault(const std::string& name, const std::string& value) {
    options_.topic_defaults.emplace_back(name, value);
  }

  // ---- log directories ----
  const std::vector<std::unique_ptr<SimVolume>>& volumes() const { return volumes_; }
  // This process may close logs at any moment, so HeldEnd must follow every sync.
  void ExpectClosedLogs();
  void Heal(SimVolume& volume);
  // One of several directories is replaced by an empty one; the storage id stays. REQUIRES crashed.
  void Replace(SimVolume& volume);
  // The same by an earlier image of it (outdated_disks.cc).
  void RollBack(SimVolume& volume, const VolumeImage& image);
  // False: refused, or the replica is there already.
  bool Move(const broker::TopicPartition& partition, const SimVolume& target);
  // No directory is offline or has a fault.
  bool DirectoriesWork() const;
  // Empty: nothing is reported slow or offline, no move is left, and each replica is in exactly one directory.
  std::string UnsettledDirectory() const;

  bool up() const { return process_ != nullptr; }
  bool paused() const { return pace_.paused; }
  bool WasPausedSince(absl::Duration time) const { return pace_.paused || paused_until_ >= time; }
  bool leaving() const { return leaving_; }
  int id() const { return id_; }
  const std::string& log_dir_id() const { return log_dir_id_; }
  // Registered and served by this process.
  std::optional<broker::Registration> registration() const;
  EnsembleSession* session() { return process_ == nullptr ? nullptr : process_->session.get(); }
  broker::node::Node* node() { return process_ == nullptr ? nullptr : process_->node.get(); }
  // REQUIRES up.
  const broker::cluster::ClusterImage& image() const { return process_->image; }

  // Null unless it runs and has the replica open.
  const broker::replication::Partition* Find(const broker::TopicPartition& partition) const;
  // Behind the last record on the disk of this broker, up or down; -1: it has no such replica. What rots below that is
  // mended when it is read, if the others have it.
  int64_t HeldEnd(const broker::TopicId& topic, int32_t partition) const;
  // HeldEnd goes on telling what the replicas hold now, once they are closed.
  void RememberHeld();
  // All records up to `end` as this replica has them; nullopt: it cannot read them all, and knows so from now on.
  std::optional<std::string> Bytes(const broker::TopicPartition& partition, int64_t end) const;
  const Counts& counts() const { return counts_; }
  const TruncationChecker& truncations() const { return truncations_; }
  const DurabilityChecker& durability() const { return durability_; }
  // The transactions that its sweep has aborted, in all its incarnations.
  uint64_t SweptTransactions() const;
  // A byte of one of its disks has changed, or something was removed from one.
  bool tampered() const { return tampered_; }
  // A fatal stop or an offline directory that no injected fault explains.
  const std::optional<std::string>& fatal() const { return fatal_; }

 private:
  class Fetches;
  using Replica = std::pair<broker::TopicId, int32_t>;
  // Torn down in the reverse order.
  struct Process {
    std::unique_ptr<SimExecutor> loop;
    std::unique_ptr<SimExecutor> disk_reads;
    std::vector<std::unique_ptr<SimExecutor>> validation;
    std::unique_ptr<SimClock> clock;
    std::unique_ptr<broker::coordination::ClusterClock> cluster_clock;
    std::unique_ptr<EnsembleSession> session;
    broker::cluster::ClusterImage image;
    std::unique_ptr<broker::replication::RollbackGuard> guard;
    std::unique_ptr<Fetches> fetches;
    std::unique_ptr<broker::protocol::SourceNetwork> sources;
    std::unique_ptr<broker::node::Node> node;
    std::unique_ptr<broker::coordination::Registrar> registrar;
    std::map<uint64_t, std::unique_ptr<Served>> served;
    uint64_t accepted = 0;
    bool session_lost = false;
    bool closes_logs = false;
    broker::cluster::DiskReport report;
  };

  void Build();
  void OnImage(const broker::cluster::ImageDelta& delta);
  void Register();
  void ReadClocks(broker::coordination::ClusterClock::Done done);
  broker::cluster::ExpiryReport ExpiryReport() const;
  broker::cluster::ExpiryHistory ExpiryHistory() const;
  void Close();
  void OnSession(SessionChange change);
  void SessionHolds();
  void Accept(const std::shared_ptr<Wire>& wire);
  void Fail(const absl::Status& why);
  void OnDiskReport(const broker::cluster::DiskReport& report);
  bool MayFail() const;
  SimVolume* VolumeOf(const broker::TopicPartition& partition) const;
  void RememberQuarantined();
  int64_t HeldBy(const broker::replication::Partition& partition) const;

  World* const world_;
  BrokerNetwork* const network_;
  EnsembleBelow* const below_;
  const int id_;
  broker::BrokerOptions options_;
  Random random_;
  std::vector<std::unique_ptr<SimVolume>> volumes_;
  std::string log_dir_id_;
  std::string upgrade_;
  int disks_ = 0;
  int64_t clock_error_ms_ = 0;
  Pace pace_;
  absl::Duration paused_until_ = -absl::InfiniteDuration();
  bool powered_ = true;
  bool leaving_ = false;
  bool left_ = false;
  bool vanished_ = false;
  bool tampered_ = false;
  std::map<Replica, int64_t> held_;                        // when it was up last
  std::map<Replica, std::string> homes_;                   // their directories then
  std::map<broker::TopicPartition, std::string> targets_;  // of moves
  std::unique_ptr<Process> process_;
  SimExecutor stray_loop_{world_};
  Calls stray_calls_{network_, -id_, &stray_loop_};  // repeated requests, which no fault of this broker stops
  uint64_t swept_ = 0;                               // by earlier incarnations
  Counts counts_;
  TruncationChecker truncations_;
  DurabilityChecker durability_;
  RejoinChecker rejoins_{broker::BrokerId(id_)};
  std::optional<std::string> fatal_;
};

}  // namespace synod::sim
