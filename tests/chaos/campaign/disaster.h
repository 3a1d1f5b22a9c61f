// The closing phases of a campaign, in which the ensemble loses its majority and is founded anew. They end all sessions
// and may lose acknowledged writes, so they run after the workloads were judged, with a writer and a judge of their
// own.
//
// All servers are killed under a writer of sequential znodes. --recover then runs on the server with the most advanced
// log, or --restore with a backup that was taken under load, and a bare majority joins with empty disks. The checks:
// - Every acknowledged write is present, except, after a restore, those acknowledged after the backup began.
// - Sequence numbers, zxids and session ids are above all earlier ones, including the lost ones (JudgeEras), and old
//   ephemeral znodes are gone.
// - The other servers, which return with their old data, never become ready, stay superseded after a restart in
//   isolation, and join after --rejoin.
// - With brokers, the campaign checks that no acknowledged record is lost, although leaders changed after the backup.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/random.h"
#include "tests/chaos/campaign/judges.h"
#include "tests/chaos/campaign/network.h"
#include "tests/support/real_cluster.h"

namespace synod::testing {

inline constexpr char kForcedRecovery[] = "forced-recovery";
inline constexpr char kRestoreBackup[] = "restore-backup";

// Each phase begins and ends with all servers ready. One thread, that of the cluster.
class Disaster {
 public:
  // Both must outlive this.
  Disaster(RealCluster* cluster, Network* network, uint64_t seed)
      : cluster_(cluster), network_(network), random_(seed) {}
  ~Disaster() { StopWriter(); }

  // Kills all servers while their logs differ, and recovers from the most advanced one. Nothing may be lost.
  absl::Status Recover();
  // Takes a backup under load, runs `after_backup`, kills all servers and restores. Only later writes may be lost.
  absl::Status Restore(const std::function<absl::Status()>& after_backup);

 private:
  void StartWriter();
  void StopWriter();
  void Write();
  // Waits for more acknowledged writes, in several sessions; returns how many there are in all.
  absl::StatusOr<size_t> AwaitWrites();
  absl::StatusOr<int> MostAdvanced();
  // Founds the new ensemble on `host`, lets a majority join it, and then brings back the others with their old data.
  absl::Status Refound(int host, std::vector<std::string> mode);
  absl::Status ReturnOldMember(int id);
  absl::Status JudgeWrites();

  RealCluster* const cluster_;
  Network* const network_;
  Random random_;
  int era_ = 0;  // changes only while the writer is stopped
  std::atomic<bool> stopping_ = false;
  std::thread writer_;
  std::mutex mutex_;
  std::vector<EraWrite> writes_;  // guarded by mutex_ while the writer runs
};

}  // namespace synod::testing
