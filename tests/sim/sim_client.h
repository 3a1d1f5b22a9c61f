// A client of a simulated ensemble: what it asks for, and how it judges what it is told. What it did becomes the
// history that the linearizability checker judges. How it reaches the servers is for those derived from it: a
// BareClient does everything by itself, a LibraryClient leaves it to our own library.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/server/service/request.h"
#include "tests/sim/event_truth.h"
#include "tests/sim/keeper_workload.h"
#include "tests/sim/sim_run.h"
#include "tests/sim/world.h"
#include "tests/support/linearizability.h"

namespace synod::sim {

enum class ClientKind : uint8_t { kBare, kBareZookeeper, kLibrary };

struct ClientOptions {
  ClientKind kind = ClientKind::kBare;
  int keys = 4;
  int outstanding = 3;
  absl::Duration think = absl::Milliseconds(5);
  absl::Duration timeout = absl::Seconds(4);
  absl::Duration grace = absl::ZeroDuration();
  // How long it waits for an answer; only the library can let go of one.
  absl::Duration patience = absl::InfiniteDuration();
  // No write of its own holds its reads back, so that it goes on reading from a leader that nobody follows any more.
  bool reads_only = false;
  bool large_multis = false;   // now and then one that needs state-machine version 2
  bool external_acls = false;  // many creates that need version 4
  bool clickhouse = false;     // a kBareZookeeper that also uses Keeper's extensions
  size_t value_bytes = 0;      // at most, beyond the few that make a value unique
  // How much of the session's timeout it can count on: the servers' clocks may run fast.
  uint32_t timeout_per_mille = 1000;
};

class SimClient {
 public:
  SimClient(World* world, EventTruth* truth, int id, const ClientOptions& options);
  virtual ~SimClient() = default;
  virtual void Start() { Think(); }
  // What is under way is brought to its end. Then come one more write and one more linearizable read, so that who
  // waits for nothing is not taken for served.
  void Finish() { finishing_ = true; }
  bool Finished() const { return UnderWay() == 0 && write_served_ && read_served_; }
  // For so long nothing is sent or heard.
  virtual void GoAway(absl::Duration time) = 0;
  // Its connection is reset; the server learns of it too.
  virtual void Reset() = 0;
  // The server it is connected to crashed (its kernel resets the connection).
  virtual void Broken(const std::weak_ptr<void>& server) = 0;

  // The sign of life by which it holds its session (S7).
  struct SignOfLife {
    SessionId session;
    absl::Duration age;  // in true time
  };
  // nullopt: it holds none, or not by its timeout alone.
  virtual std::optional<SignOfLife> ReliesOn() const { return std::nullopt; }

  absl::Duration timeout() const { return options_.timeout; }
  testing::RegisterHistory TakeHistory() { return std::move(history_); }
  // Sequential znodes this client was told it created, and how many it does not know about.
  const std::set<std::string>& created() const { return created_; }
  int created_unknown() const { return created_unknown_; }
  // TTL znodes it asked for: when, and how long they live.
  struct Ttl {
    absl::Duration asked;
    absl::Duration ttl;
  };
  const std::map<std::string, Ttl>& ttl_nodes() const { return ttl_nodes_; }
  const RunCounts& counts() const { return counts_; }
  const std::optional<std::string>& violation() const { return violation_; }

 protected:
  struct Op {
    service::Request request;  // its number is for who sends it
    bool write = false;
    bool sequential = false;
    bool discovery = false;                      // of Keeper's feature flags
    bool keeper = false;                         // of the KeeperWorkload
    bool last = false;                           // asked for after Finish
    bool again = false;                          // asked for on a second connection
    int values = 0;                              // that its client had written by then
    Zxid told;                                   // what anybody had been told of when it was asked for
    std::optional<testing::RegisterOp> history;  // linearizable ones
    std::string watch_key;                       // a read that sets a watch
  };

  // ---- the way to the servers ----
  virtual bool MayAsk() const = 0;
  // Requests that may still take effect, or whose answers are to come.
  virtual size_t UnderWay() const = 0;
  // Answered by Settle or Lose, or never if nothing of it was or will be done.
  virtual void Send(Op op) = 0;

  // ---- for it ----
  void Issue(Op op);
  // The persistent recursive watch on the root, whose events come to OnEvent.
  static Op WatchOp();
  void Settle(Op op, const service::Reply& reply);
  // No answer will come, and it may have been done.
  void Lose(const Op& op);
  // What was lost of what was asked for before `id` is done by now, or never will be.
  void EndOfLost(uint64_t id = UINT64_MAX);
  // An event of the persistent watch.
  void OnEvent(const service::Notification& notification);
  // A one-shot watch that a read had set. No harm if there was none.
  void OnWatchFired(const std::string& path) { watched_.erase(path); }
  // Its watches are gone.
  void ForgetWatches();
  void Violated(const std::string& what);

  World* const world_;
  EventTruth* const truth_;
  const int id_;
  const ClientOptions options_;
  Random random_;                        // of its own, so that a fault that is left out changes it no more than it must
  Zxid last_zxid_;                       // that the session was told of
  std::map<std::string, Zxid> watched_;  // one-shot watches by path: mzxid when set
  // Up to where all events of the persistent watch came; unset: it is not known to be set.
  std::optional<Cursor> cursor_;
  RunCounts counts_;
  KeeperWorkload keeper_{id_};

 private:
  void Think();
  Op MakeOp();
  Op MakeLastOp();
  void MakeCreate(uint64_t dice, const std::string& value, Op* op);
  void ToldUpTo(Zxid zxid);
  void CheckRead(const Op& op, const service::Reply& reply);
  void CheckOrder(const Op& op, const service::Reply& reply);
  void Note(const Op& op, const service::Reply* reply);

  uint64_t next_id_ = 1;
  bool finishing_ = false;
  bool write_served_ = false, read_served_ = false;
  std::map<std::string, int32_t> known_versions_;
  std::map<std::string, Ttl> ttl_nodes_;
  int values_ = 0;
  testing::RegisterHistory history_;
  struct Lost {
    uint64_t id;
    size_t place;  // in history_
  };
  std::vector<Lost> lost_;  // may still take effect
  std::set<std::string> created_;
  int created_unknown_ = 0;
  std::optional<std::string> violation_;
};

}  // namespace synod::sim
