// The network between brokers and their clients. Connections keep TCP's promise: bytes in order, and lost only with
// their connection. What is cut off is held back, as by retransmission, until the cut ends or somebody gives up.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/world.h"

namespace synod::sim {

// Brokers by their id, clients by numbers of their own.
using NodeNumber = int;

class BrokerNetwork;

// One connection. Each end is heard on the loop of its process. End 0 began it, end 1 is the broker.
class Wire : public std::enable_shared_from_this<Wire> {
 public:
  struct End {
    NodeNumber node = 0;
    Executor* loop = nullptr;  // null: nobody is there yet, or any more
    std::function<void(const std::string&)> on_bytes;
    std::function<void()> on_closed;  // by the other end; the last call
  };
  Wire(BrokerNetwork* network, End caller, NodeNumber broker);

  void Send(int end, std::string bytes);
  // Nothing is heard here any more; the other end is told behind all that was sent.
  void Close(int end);
  void Attach(End broker) { ends_[1] = std::move(broker); }
  NodeNumber caller() const { return ends_[0].node; }

 private:
  friend class BrokerNetwork;
  struct Message {
    std::string bytes;
    bool last = false;  // the other end closed
  };
  void Pump(int from);
  void Deliver(int to, Message message);
  // The process of this end is gone without a word.
  void Drop(int end) { ends_[end] = {ends_[end].node, nullptr, nullptr, nullptr}; }

  BrokerNetwork* const network_;
  End ends_[2];
  std::deque<Message> ways_[2];  // from end 0, from end 1
  bool pumping_[2] = {false, false};
  bool accepted_ = false;  // or refused
};

// One per world.
class BrokerNetwork {
 public:
  explicit BrokerNetwork(World* world) : world_(world), random_(world->random().Fork()) {}
  absl::Duration delay_max = absl::Microseconds(500);
  // Of the messages between brokers other than fetches, one in so many is delayed or repeated; 0: none.
  uint64_t late_one_in = 0;

  // Takes the broker's end of a new connection, by Wire::Attach.
  using Accept = std::function<void(const std::shared_ptr<Wire>&)>;
  void Listen(NodeNumber broker, Accept accept) { listeners_[broker] = std::move(accept); }
  std::shared_ptr<Wire> Connect(Wire::End caller, NodeNumber broker);

  // The process is gone. Its kernel resets its connections; without one (power is off) others hear nothing until they
  // ask again.
  void End(NodeNumber node, bool silently);
  // Connections of this node break, at both ends.
  void Reset(NodeNumber node);

  // Nothing gets through between the two.
  void Block(NodeNumber a, NodeNumber b) {
    BlockCalls(a, b);
    BlockCalls(b, a);
  }
  // The same only for the connections that `caller` begins, as by a firewall.
  void BlockCalls(NodeNumber caller, NodeNumber callee) {
    blocked_.insert({caller, callee});
    blocked_until_[callee] = absl::InfiniteDuration();
  }
  void HealAll() {
    for (const auto& [caller, callee] : std::exchange(blocked_, {})) blocked_until_[callee] = world_->now();
  }
  bool Blocked(NodeNumber caller, NodeNumber callee) const { return blocked_.contains({caller, callee}); }
  bool WasBlockedSince(NodeNumber callee, absl::Duration time) const {
    return blocked_until_.contains(callee) && blocked_until_.at(callee) >= time;
  }
  uint64_t resets() const { return resets_; }

 private:
  friend class Wire;
  absl::Duration Delay();
  // Every connection of the node that somebody holds.
  std::vector<std::shared_ptr<Wire>> WiresOf(NodeNumber node);

  World* const world_;
  Random random_;
  std::map<NodeNumber, Accept> listeners_;
  std::vector<std::weak_ptr<Wire>> wires_;
  std::set<std::pair<NodeNumber, NodeNumber>> blocked_;
  std::map<NodeNumber, absl::Duration> blocked_until_;
  uint64_t resets_ = 0;
};

}  // namespace synod::sim
