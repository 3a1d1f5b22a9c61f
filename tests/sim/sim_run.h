// One simulated life of an ensemble: clients work while faults strike; then the faults stop, and everything must come
// right again. The options and results are also those of brokers/broker_run.h.
//
// A run checks:
// - After every event: Raft's safety properties (consensus::Invariants).
// - After every command (event_truth.h): all servers have the same state and events, every ephemeral znode has its
//   session, and the command had the current owner generation and the next sequence number (S2, S4, S5).
// - At every reply (sim_client.h): its position in the log is consistent with all earlier replies.
// - At every notification: it is the next event after the cursor, and precedes any reply that shows it (W2, W3).
//   Clients have a recursive watch, and six readers move Watch streams between servers (sim_follower.h).
// - At every start (sim_server.h): truncated entries stay gone, and the voting position (D5) and the event window (W3)
//   are intact. A crash alone never looks like corruption. A server survives a full disk while its reserve lasts.
// - Every 200 events: queues are within their bounds, and no client believes in its session for longer than the leader
//   does (S6, S7).
// - Within 20 simulated seconds after the faults end (longer if the roster changes): every client completes a write and
//   a linearizable read, every server of the roster is ready, and Raft's configuration equals the roster.
//   In a quarter of the seeds a minority never returns; the same is then required of the rest, if quorum_model.h says
//   so.
// - Finally (sim_judge.h): the digests agree, queues are empty, the history is linearizable, sequential creates add up,
//   and nothing expired early. Under ASan, all memory is freed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace synod::sim {

// The process of a server ends at a sync of its disk, counted from the beginning of the run.
struct CrashPoint {
  size_t server = 0;
  uint64_t sync = 0;
  bool sync_fails = false;  // and ends it, rather than being its last moment
};

struct RunOptions {
  uint64_t seed = 1;
  int machines = 0;                         // servers, 3 or 5; or brokers, 3 to 5; 0: drawn
  bool verbose = false;                     // tells what happens, with times
  std::vector<int> faults;                  // only these strike (fault_plan.h); empty: all
  absl::Duration busy = absl::Seconds(12);  // how long clients work and faults strike
  std::optional<CrashPoint> crash_point;
  std::function<void(int)> on_fault;  // one strikes
};
inline const std::vector<int> kNoFaults = {-1};

// What a run met, by name; summed over seeds it shows that the faults strike where it hurts.
using RunCounts = std::map<std::string, uint64_t>;
// "crashes 12, pauses 3"
std::string ToString(const RunCounts& counts);

struct RunResult {
  std::string failure;  // empty: everything held
  RunCounts counts;
  uint64_t events = 0;
  uint64_t trace = 0;
  std::vector<int> faults;      // those that struck
  std::vector<uint64_t> syncs;  // of each server, if it kept its disk
};

// Deterministic: the same options give the same result and trace. Every fourth seed ends with RunOldCopy.
RunResult RunEnsemble(const RunOptions& options);

// For a seed that has a second run, after the first has passed.
void AddRun(const RunResult& further, RunResult* result);

}  // namespace synod::sim
