// The network between simulated servers. Consensus, snapshot, repair and digest messages may be lost, delayed,
// duplicated and reordered at will; forwards and service messages keep TCP's promise: in order, and lost only with
// their connection.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/raft/interfaces/transport.h"
#include "tests/sim/world.h"

namespace synod::sim {

struct NetworkFaults {
  uint32_t loss_per_mille = 0;
  uint32_t duplicate_per_mille = 0;
  uint32_t reorder_per_mille = 0;  // gets up to `reorder_max` more delay
  absl::Duration delay_min = absl::Microseconds(50);
  absl::Duration delay_max = absl::Microseconds(500);
  absl::Duration reorder_max = absl::Milliseconds(50);
  // So many messages take much longer, a few of them very much (Pareto's distribution, up to `late_max`): those that
  // keep their order too, and what stands behind them.
  uint32_t late_per_mille = 0;
  absl::Duration late_max = absl::Seconds(2);
};

class SimTransport;

// One per world.
class SimNetwork {
 public:
  explicit SimNetwork(World* world) : world_(world), seed_(world->random().Next()) {}
  NetworkFaults faults;
  // The longest way between two servers; each pair has its own. Set before the first message.
  absl::Duration distance_max;

  // Messages from a to b vanish; the connection is noticed as down by each end at some later time. Both directions are
  // blocked by two calls.
  void Block(ServerId from, ServerId to);
  void Heal(ServerId from, ServerId to);
  void HealAll();
  // As Block, but only Mend ends it.
  void Sever(ServerId from, ServerId to) {
    severed_.insert({from, to});
    Block(from, to);
  }
  void Mend() {
    severed_.clear();
    HealAll();
  }
  bool Blocked(ServerId from, ServerId to) const {
    return blocked_.contains({from, to}) || severed_.contains({from, to});
  }
  // The connection between the two is reset now, at both ends.
  void Reset(ServerId a, ServerId b);
  uint64_t messages_dropped() const { return dropped_; }

 private:
  friend class SimTransport;
  struct Link {
    Random random{0};         // of its own, so that what one pair does is not changed by the others
    absl::Duration distance;  // one way
    uint64_t epoch = 0;       // of the connection; messages of an older one are lost
    bool up = false;
    bool refused = false;            // neither end reached the other at the last attempt
    bool lost_ordered = false;       // TCP would not go on after that: the connection breaks when the block is lifted
    absl::Duration last_ordered[2];  // arrival of the last message that keeps order, per direction
    absl::Duration last_chunk[2];    // of a snapshot, likewise
    bool reported[2] = {};           // the first history report has arrived, likewise
  };
  using Pair = std::pair<ServerId, ServerId>;
  static Pair Key(ServerId a, ServerId b) { return a < b ? Pair(a, b) : Pair(b, a); }

  void Attach(SimTransport* transport);
  void Detach(SimTransport* transport);
  void HelloChanged(SimTransport* transport);
  void RepeatHello(SimTransport* transport);
  void RetryRefused(SimTransport* transport);
  void TryConnect(ServerId a, ServerId b);
  void Connect(ServerId a, ServerId b);
  void Drop(ServerId a, ServerId b);
  void Send(SimTransport* from, ServerId to, interfaces::PeerMessage message);
  void Deliver(absl::Duration delay, uint64_t epoch, consensus::Identity from, ServerId to,
               interfaces::PeerMessage message);
  Link& LinkOf(ServerId a, ServerId b);
  absl::Duration Delay(Link& link) const;

  World* const world_;
  const uint64_t seed_;
  std::map<ServerId, SimTransport*> servers_;
  std::map<Pair, Link> links_;
  std::set<Pair> blocked_;
  std::set<Pair> severed_;
  uint64_t dropped_ = 0;
};

// One incarnation's. Detaching (the destructor) is the crash.
class SimTransport final : public interfaces::Transport {
 public:
  SimTransport(SimNetwork* network, Executor* loop) : network_(network), loop_(loop) {}
  ~SimTransport() override { network_->Detach(this); }
  void Start(interfaces::TransportListener* listener) {
    listener_ = listener;
    network_->Attach(this);
  }
  void Send(ServerId to, interfaces::PeerMessage message) override { network_->Send(this, to, std::move(message)); }
  void SetHello(const interfaces::PeerHello& hello) override;
  void SetPeers(const std::vector<std::pair<ServerId, std::string>>& addresses) override;
  size_t QueuedBytes(ServerId) const override { return 0; }

 private:
  friend class SimNetwork;
  // Whether this one dials `other` and is let in, by the rules of PeerTransport.
  bool Reaches(const SimTransport& other) const;

  SimNetwork* const network_;
  Executor* const loop_;
  interfaces::TransportListener* listener_ = nullptr;
  interfaces::PeerHello hello_;
  std::set<ServerId> listed_;
};

}  // namespace synod::sim
