#include "tests/sim/brokers/wire.h"

#include <algorithm>

namespace synod::sim {
namespace {

constexpr absl::Duration kRetransmit = absl::Milliseconds(5);

}  // namespace

// ---- Wire ----

Wire::Wire(BrokerNetwork* network, End caller, NodeNumber broker) : network_(network) {
  ends_[0] = std::move(caller);
  ends_[1].node = broker;
}

void Wire::Send(int end, std::string bytes) {
  if (ends_[end].loop == nullptr) return;
  ways_[end].push_back({std::move(bytes)});
  Pump(end);
}

void Wire::Close(int end) {
  if (ends_[end].loop == nullptr) return;
  Drop(end);
  ways_[end].push_back({"", true});
  Pump(end);
}

void Wire::Pump(int from) {
  if (std::exchange(pumping_[from], true)) return;
  const absl::Duration delay = network_->Blocked(ends_[0].node, ends_[1].node) ? kRetransmit : network_->Delay();
  network_->world_->At(delay, [self = shared_from_this(), from] {
    self->pumping_[from] = false;
    if (!self->network_->Blocked(self->ends_[0].node, self->ends_[1].node)) {
      std::deque<Message> messages = std::exchange(self->ways_[from], {});
      for (Message& message : messages) self->Deliver(1 - from, std::move(message));
    }
    if (!self->ways_[from].empty()) self->Pump(from);
  });
}

void Wire::Deliver(int to, Message message) {
  if (to == 1 && ends_[1].loop == nullptr) {
    const auto listener = network_->listeners_.find(ends_[1].node);
    const bool is_new = !std::exchange(accepted_, true);
    if (is_new && listener != network_->listeners_.end()) listener->second(shared_from_this());
    if (ends_[1].loop == nullptr) {
      // Refused; or unknown to a machine that was off meanwhile. One that still is says nothing.
      if (!is_new && listener == network_->listeners_.end()) return;
      ways_[1].push_back({"", true});
      return Pump(1);
    }
  }
  End& end = ends_[to];
  if (end.loop == nullptr) return;
  // A process that is paused finds it when it goes on.
  end.loop->Post([self = shared_from_this(), to, message = std::move(message)] {
    End& heard = self->ends_[to];
    if (heard.loop == nullptr) return;
    if (!message.last) {
      const auto on_bytes = heard.on_bytes;
      return on_bytes(message.bytes);
    }
    const auto on_closed = heard.on_closed;
    self->Drop(to);
    if (on_closed) on_closed();
  });
}

// ---- BrokerNetwork ----

absl::Duration BrokerNetwork::Delay() {
  return absl::Microseconds(random_.Between(20, static_cast<uint64_t>(absl::ToInt64Microseconds(delay_max))));
}

std::shared_ptr<Wire> BrokerNetwork::Connect(Wire::End caller, NodeNumber broker) {
  auto wire = std::make_shared<Wire>(this, std::move(caller), broker);
  std::erase_if(wires_, [](const auto& weak) { return weak.expired(); });
  wires_.push_back(wire);
  return wire;
}

std::vector<std::shared_ptr<Wire>> BrokerNetwork::WiresOf(NodeNumber node) {
  std::vector<std::shared_ptr<Wire>> wires;
  for (const auto& weak : wires_) {
    const auto wire = weak.lock();
    if (wire != nullptr && (wire->ends_[0].node == node || wire->ends_[1].node == node)) wires.push_back(wire);
  }
  return wires;
}

void BrokerNetwork::End(NodeNumber node, bool silently) {
  listeners_.erase(node);
  for (const auto& wire : WiresOf(node)) {
    for (const int end : {0, 1}) {  // a broker may have called itself
      if (wire->ends_[end].node == node) silently ? wire->Drop(end) : wire->Close(end);
    }
    wire->accepted_ = true;
  }
}

void BrokerNetwork::Reset(NodeNumber node) {
  ++resets_;
  for (const auto& wire : WiresOf(node)) {
    for (int to : {0, 1}) {
      wire->ways_[1 - to].clear();
      wire->Deliver(to, {"", true});
    }
  }
}

}  // namespace synod::sim
