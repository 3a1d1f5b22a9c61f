// Three consensus cores with their disks, a network of six one-way links that deliver at once, and the repair of
// damaged records. Small and quick: the tests of this folder run hundreds of thousands of them.
#pragma once

#include <array>
#include <memory>

#include "coordinator/raft/consensus/invariants.h"
#include "coordinator/raft/node/repairer.h"
#include "tests/unit/coordinator/raft/consensus/test_server.h"

namespace synod::exhaustive {

inline constexpr size_t kServers = 3;

class SmallEnsemble {
 public:
  // Elections take a third of the usual number of ticks. Nobody runs yet. Every other seed repairs nothing before the
  // first leader is there, if there can be one. Two in five send each entry in a message of its own.
  explicit SmallEnsemble(uint64_t seed);

  consensus::TestServer& At(size_t server) { return *servers_[server]; }
  void SetLink(size_t from, size_t to, bool up) { up_[from][to] = up; }
  // The power of one server fails; what was not synced is lost. The others see its connections close.
  void Kill(size_t server);

  // Everybody's clock moves on, one server after the other, and all that follows from it happens.
  void Tick();
  // The leader of the highest term, if anybody leads.
  consensus::TestServer* Leader();

  static consensus::CoreConfig Config(size_t server);
  const consensus::Invariants& invariants() const { return invariants_; }
  uint64_t elections() const { return elections_; }

 private:
  void Settle();
  void SendSnapshot(consensus::TestServer& leader, ServerId peer);
  // Whether a record came back, or a snapshot in its place.
  bool Repair(size_t server);

  consensus::Invariants invariants_;
  std::array<std::unique_ptr<consensus::TestServer>, kServers> servers_;
  std::array<node::Repairer, kServers> repairers_;
  std::array<std::array<bool, kServers>, kServers> up_;
  const uint64_t repair_after_;
  uint64_t ticks_ = 0;
  uint64_t elections_ = 0;
};

}  // namespace synod::exhaustive
