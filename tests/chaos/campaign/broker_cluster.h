// Three brokers on the ensemble of a campaign, and the faults that hit them.
//
// Kinds whose names do not say what they do:
// - broker-cut-off: a broker cannot reach the ensemble.
// - broker-part: followers cannot fetch from one broker, or from any.
// - broker-cut-links: nothing passes between a broker and one other, or both, until the brokers have worked around it.
// - broker-wipe-disk, broker-fill-disk, broker-flip-bits: on one broker per run, while the others have all its records.
// - broker-old-disk: the same broker returns with a copy of its disk that is up to two seconds old.
// - broker-move, broker-reassign: replicas move between two directories, or are removed and added again. Half of the
//   time a broker is killed meanwhile.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/base/random.h"
#include "coordinator/client/blocking.h"
#include "tests/chaos/campaign/faults.h"
#include "tests/chaos/campaign/network.h"
#include "tests/chaos/campaign/small_disk.h"
#include "tests/chaos/campaign/tool_run.h"
#include "tests/support/real_cluster.h"
#include "tests/support/server_process.h"

namespace synod::testing {

// One thread, that of `cluster`, which outlives this, as `network` does.
class BrokerCluster {
 public:
  // Writes their configuration below `directory` and starts them; they may not serve yet. They meet the ensemble and
  // each other by `network`. `kinds`: the faults that come, of Kinds.
  BrokerCluster(const RealCluster& cluster, Network* network, std::string directory,
                const std::vector<std::string>& kinds, uint64_t disk_bytes, uint64_t seed);

  // host:port,host:port of all, for Kafka's clients.
  std::string bootstrap() const;
  std::vector<pid_t> pids() const;
  // Until all have started for the first time.
  absl::Status WaitServing() const;

  // nullopt: none of the kinds can come now.
  std::optional<Fault> Strike();
  // Everybody serves again; the ensemble does, and the network is whole. Internal: somebody had ended by itself.
  absl::Status Mend();
  // Stops and starts a broker, which gives its partitions new leaders and epochs.
  absl::Status RestartOne();
  // DeadlineExceeded: a replica of some partition is not in sync.
  absl::Status WaitInSync(absl::Duration timeout);
  // The data stay when this goes.
  absl::Status Keep();

  // Kinds that can come and never did.
  std::vector<std::string> Missing() const { return deck_.Missing(); }
  static std::vector<std::string> Kinds();

 private:
  struct Kind;
  static const std::vector<Kind>& All();
  void Start(const RealCluster& cluster, size_t broker);
  // Its connections to each other broker get a way of their own, and its syncs can be delayed.
  std::vector<std::string> Variables(size_t broker);
  std::string home_of(size_t broker) const;
  std::string data_of(size_t broker) const;
  std::string second_disk() const { return directory_ + "/second-disk"; }
  // Empty: every partition has all of its replicas in sync, in truth and not only in some broker's eyes.
  std::string Lagging();
  void End(size_t broker, int signal);

  // ---- kinds; each says what it did to the broker drawn for it ----
  std::string KillOne(size_t broker);
  std::string KillAll(size_t broker);
  std::string Pause(size_t broker);
  std::string Restart(size_t broker);
  std::string CutOff(size_t broker);
  std::string Part(size_t broker);
  std::string CutLinks(size_t broker);
  std::string SlowDisk(size_t broker);
  std::string Wipe(size_t broker);
  std::string FlipBits(size_t broker);
  std::string FillDisk(size_t broker);
  std::string RestoreOldDisk(size_t broker);
  std::string MoveBetweenDisks(size_t broker);
  std::string Reassign(size_t broker);

  // Starts a `synod` command, and perhaps kills the broker meanwhile. Mend runs `last` until it succeeds.
  std::string Operate(size_t broker, std::vector<std::string> first, std::vector<std::string> last);

  const RealCluster& cluster_;
  Network* const network_;
  const std::string directory_;
  const std::vector<int> servers_;
  Random random_;
  const size_t bad_;  // the one broker whose disk fails in a run
  const size_t with_two_disks_;
  const bool sets_lag_time_;         // if not, silent followers leave the ISR by B49
  std::unique_ptr<SmallDisk> disk_;  // its data lies on it; null: on an ordinary one, which is never full
  FaultDeck deck_;
  std::unique_ptr<client::BlockingClient> truth_;
  std::vector<std::unique_ptr<ServerProcess>> brokers_;
  std::vector<int> ports_;
  std::vector<int> told_ports_;  // at which the brokers look for each other
  std::set<size_t> ended_;       // by us
  std::optional<ToolRun> command_;
  std::vector<std::string> last_command_;
  size_t moves_ = 0;
  absl::Status trouble_;
};

}  // namespace synod::testing
