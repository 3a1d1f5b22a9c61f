// Who breaks things: draws faults from a seed, does them to an ensemble of real processes, and mends them.
//
// Kinds whose names do not say what they do:
// - jump-clock: a wall clock is off by up to 29 hours.
// - wipe-disk, fill-disk, flip-bits: on one coordinator per run. After up to four flipped bits it must repair the file,
//   rejoin, or name the file and refuse to start; it is then wiped.
// - add-server, remove-server, remove-leader, demote: `synod ensemble` changes the membership, often interrupted by a
//   kill, pause or partition (operator_actions.h).
// - backup: `synod backup` runs during another fault. It must leave a file that verifies, or none.
// - renew-certificates: `synod certs --renew` replaces all certificates, and every coordinator must reload its own.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "coordinator/base/random.h"
#include "tests/chaos/campaign/faults.h"
#include "tests/chaos/campaign/file_damage.h"
#include "tests/chaos/campaign/network.h"
#include "tests/chaos/campaign/operator_actions.h"
#include "tests/chaos/campaign/small_disk.h"
#include "tests/support/real_cluster.h"

namespace synod::testing {

// Whom a fault hits is drawn, or depends on who leads. One thread, that of the cluster.
class Nemesis {
 public:
  // The one server whose disk fails in a run: what a majority has lost nobody can give back.
  struct BadDisk {
    int server = 1;
    SmallDisk* disk = nullptr;  // its data lies on it; null: on an ordinary one, which is never full
  };
  // `cluster` runs, with wall clocks of its own and a spare server; all of its servers are ready, and its peers meet by
  // `network`. All outlive this. `kinds`: those that come, of Kinds.
  Nemesis(RealCluster* cluster, Network* network, BadDisk bad_disk, const std::vector<std::string>& kinds,
          uint64_t seed);

  // Another fault, on top of those not mended yet; nullopt: none of the kinds can come.
  std::optional<Fault> Strike();
  // A fault of the network or a pause, that may join another one; during an operator's command also a kill.
  std::optional<Fault> StrikeLightly();
  // Whether a membership change or a backup was started since the last Mend.
  bool operating() const { return operator_.changing() || operator_.backing_up(); }
  // Mends everything and waits until all serve. An error is one of the product: a server that does not come back, or
  // that ended by itself.
  absl::Status Mend();

  // Kinds that can come and never did.
  std::vector<std::string> Missing() const { return deck_.Missing(); }
  // What became of damaged files, line by line.
  const std::string& notes() const { return notes_; }

  // All kinds that mean something to so many servers.
  static std::vector<std::string> Kinds(int servers, bool secure);

 private:
  struct Kind;
  static const std::vector<Kind>& All();
  std::optional<Fault> Draw(bool light);
  // Anyone who does not run and was not ended by us.
  std::string Crashed();
  // The server with the damaged file was started: it is ready, or it refused, and its operator did what is to be done.
  absl::Status AwaitDamaged();

  int Leader();
  int AnyServer();
  std::vector<int> Minority();
  // Blocks both ways between every pair of which one is in `group` and the other is not.
  void Part(const std::vector<int>& group);
  void Separate(int a, int b);
  void Kill(const std::vector<int>& ids);

  // ---- kinds; each says whom it hit ----
  std::string KillMinority();
  std::string KillLeader();
  std::string KillAll();
  std::string PauseLeader();
  std::string PauseMinority();
  std::string CutOffOne();
  std::string Split();
  std::string OneWay();
  std::string Bridge();
  std::string Ring();
  std::string Slow();
  std::string SlowDisk();
  std::string RollingRestart();
  std::string Wipe();
  std::string FlipBits();
  std::string FillDisk();
  std::string JumpClock();
  std::string AddServer();
  std::string RemoveServer();
  std::string RemoveLeader();
  std::string Demote();
  std::string Backup();
  std::string Renew();

  RealCluster* const cluster_;
  Network* const network_;
  Random random_;
  const BadDisk bad_disk_;
  FaultDeck deck_;
  OperatorActions operator_;
  std::set<int> ended_;  // by us
  DamagedFile damaged_;  // of the server with the bad disk, until that is ready again
  std::string notes_;
  absl::Status trouble_;
};

}  // namespace synod::testing
