#include "tests/sim/sim_network.h"

#include <algorithm>

namespace synod::sim {
namespace {

constexpr absl::Duration kReconnect = absl::Milliseconds(10);

bool KeepsOrder(const interfaces::PeerMessage& message) {
  return std::holds_alternative<interfaces::Forward>(message) ||
         std::holds_alternative<interfaces::ForwardCredit>(message) ||
         std::holds_alternative<interfaces::ServiceMessage>(message) ||
         std::holds_alternative<interfaces::RosterNotice>(message) ||
         std::holds_alternative<interfaces::Fitness>(message) ||
         std::holds_alternative<interfaces::HistoryReport>(message);
}

// On a real connection nothing overtakes the first history report (D15). These messages would do harm if they did.
bool FollowsReport(const interfaces::PeerMessage& message) {
  return std::holds_alternative<consensus::Message>(message) ||
         std::holds_alternative<interfaces::SnapshotOffer>(message) ||
         std::holds_alternative<interfaces::Acknowledged>(message);
}

bool MayMeet(const interfaces::PeerHello& a, const interfaces::PeerHello& b) {
  if (a.lineage.superseded() || b.lineage.superseded()) return false;
  return a.ensemble == b.ensemble || a.ensemble.value() == 0 || b.ensemble.value() == 0;
}

}  // namespace

void SimTransport::SetHello(const interfaces::PeerHello& hello) {
  bool anew = hello.identity != hello_.identity || hello.ensemble != hello_.ensemble || hello.lineage != hello_.lineage;
  hello_ = hello;
  if (anew && listener_ != nullptr) network_->HelloChanged(this);
  if (!anew && listener_ != nullptr && hello.ensemble == EnsembleId(0)) network_->RepeatHello(this);
  if (listener_ != nullptr) network_->RetryRefused(this);
}

void SimTransport::SetPeers(const std::vector<std::pair<ServerId, std::string>>& addresses) {
  listed_.clear();
  for (const auto& [server, address] : addresses) listed_.insert(server);
  if (listener_ != nullptr) network_->RetryRefused(this);
}

bool SimTransport::Reaches(const SimTransport& other) const {
  if (!listed_.contains(other.hello_.identity.server)) return false;
  if (other.listed_.contains(hello_.identity.server)) return true;
  return hello_.ensemble != EnsembleId(0) &&
         (other.hello_.ensemble != EnsembleId(0) || hello_.configuration.Find(other.hello_.identity.server) != nullptr);
}

void SimNetwork::RetryRefused(SimTransport* transport) {
  const ServerId self = transport->hello_.identity.server;
  for (const auto& [server, other] : servers_) {
    if (server != self && std::exchange(LinkOf(self, server).refused, false)) TryConnect(self, server);
  }
}

void SimNetwork::Attach(SimTransport* transport) {
  servers_[transport->hello_.identity.server] = transport;
  for (const auto& [server, other] : servers_) TryConnect(transport->hello_.identity.server, server);
}

void SimNetwork::Detach(SimTransport* transport) {
  ServerId self = transport->hello_.identity.server;
  auto it = servers_.find(self);
  if (it == servers_.end() || it->second != transport) return;
  servers_.erase(it);
  for (const auto& [server, other] : servers_) Drop(self, server);
}

void SimNetwork::HelloChanged(SimTransport* transport) {
  ServerId self = transport->hello_.identity.server;
  for (const auto& [server, other] : servers_) {
    if (server == self) continue;
    Drop(self, server);
    TryConnect(self, server);
  }
}

// Within the open connections, as PeerTransport does for a server without an ensemble.
void SimNetwork::RepeatHello(SimTransport* transport) {
  const ServerId from = transport->hello_.identity.server;
  for (const auto& [server, other] : servers_) {
    if (server == from || !LinkOf(from, server).up) continue;
    Link& link = LinkOf(from, server);
    world_->At(Delay(link), [this, from, to = server, epoch = link.epoch, hello = transport->hello_] {
      if (LinkOf(from, to).epoch != epoch || Blocked(from, to)) return;
      SimTransport* const receiver = servers_.at(to);
      receiver->loop_->Post([receiver, hello] { receiver->listener_->OnPeerUp(hello); });
    });
  }
}

void SimNetwork::TryConnect(ServerId a, ServerId b) {
  if (a == b) return;
  Link& link = LinkOf(a, b);
  world_->At(Delay(link) + absl::Microseconds(link.random.Below(10000)), [this, a, b] { Connect(a, b); });
}

void SimNetwork::Connect(ServerId a, ServerId b) {
  Link& link = LinkOf(a, b);
  auto left = servers_.find(a), right = servers_.find(b);
  if (link.up || left == servers_.end() || right == servers_.end()) return;
  link.refused = !left->second->Reaches(*right->second) && !right->second->Reaches(*left->second);
  if (link.refused) return;
  const bool blocked = Blocked(a, b) || Blocked(b, a);
  const auto tell_lineage = [](SimTransport* to, const interfaces::PeerHello& of) {
    if (of.lineage.is_default()) return;
    to->loop_->Post(
        [to, ensemble = of.ensemble, lineage = of.lineage] { to->listener_->OnLineage(ensemble, lineage); });
  };
  if (!blocked) {
    tell_lineage(left->second, right->second->hello_);
    tell_lineage(right->second, left->second->hello_);
  }
  if (blocked || !MayMeet(left->second->hello_, right->second->hello_)) {
    world_->At(kReconnect, [this, a, b] { Connect(a, b); });
    return;
  }
  link.up = true;
  link.lost_ordered = link.reported[0] = link.reported[1] = false;
  ++link.epoch;
  link.last_ordered[0] = link.last_ordered[1] = world_->now();
  auto tell = [this](SimTransport* to, SimTransport* of) {
    to->loop_->Post([to, hello = of->hello_] { to->listener_->OnPeerUp(hello); });
  };
  tell(left->second, right->second);
  tell(right->second, left->second);
}

void SimNetwork::Drop(ServerId a, ServerId b) {
  Link& link = LinkOf(a, b);
  if (!link.up) return;
  link.up = false;
  ++link.epoch;
  auto tell = [this](ServerId to, ServerId of) {
    auto it = servers_.find(to);
    if (it == servers_.end()) return;
    SimTransport* transport = it->second;
    transport->loop_->Post([transport, of] { transport->listener_->OnPeerDown(of); });
  };
  tell(a, b);
  tell(b, a);
}

void SimNetwork::Block(ServerId from, ServerId to) {
  blocked_.insert({from, to});
  // A silent link is noticed late or, if it heals first, not at all.
  Link& link = LinkOf(from, to);
  world_->At(absl::Milliseconds(link.random.Between(20, 3000)), [this, from, to, epoch = link.epoch] {
    if ((Blocked(from, to) || Blocked(to, from)) && LinkOf(from, to).epoch == epoch) {
      Drop(from, to);
      TryConnect(from, to);
    }
  });
}

void SimNetwork::Heal(ServerId from, ServerId to) {
  blocked_.erase({from, to});
  const Link& link = LinkOf(from, to);
  if (link.up && link.lost_ordered && !Blocked(to, from)) Reset(from, to);
}

void SimNetwork::HealAll() {
  blocked_.clear();
  for (auto& [pair, link] : links_) {
    if (link.up && link.lost_ordered) Reset(pair.first, pair.second);
  }
}

void SimNetwork::Reset(ServerId a, ServerId b) {
  Drop(a, b);
  TryConnect(a, b);
}

SimNetwork::Link& SimNetwork::LinkOf(ServerId a, ServerId b) {
  const Pair key = Key(a, b);
  const auto [it, made] = links_.try_emplace(key);
  if (made) {
    it->second.random = Random(seed_ + 1000 * key.first.value() + key.second.value()).Fork();
    it->second.distance = absl::Nanoseconds(it->second.random.Below(absl::ToInt64Nanoseconds(distance_max) + 1));
  }
  return it->second;
}

absl::Duration SimNetwork::Delay(Link& link) const {
  const int64_t low = absl::ToInt64Nanoseconds(faults.delay_min), high = absl::ToInt64Nanoseconds(faults.delay_max);
  const absl::Duration delay = link.distance + absl::Nanoseconds(link.random.Between(low, high));
  if (link.random.Below(1000) >= faults.late_per_mille) return delay;
  return std::min(delay * 1000 / static_cast<int64_t>(link.random.Between(1, 1000)), faults.late_max);
}

void SimNetwork::Send(SimTransport* from, ServerId to, interfaces::PeerMessage message) {
  ServerId self = from->hello_.identity.server;
  Link& link = LinkOf(self, to);
  if (!link.up || Blocked(self, to)) {
    ++dropped_;
    link.lost_ordered |= KeepsOrder(message);
    return;
  }
  Random& random = link.random;
  absl::Duration delay = Delay(link);
  if (KeepsOrder(message)) {
    absl::Duration& last = link.last_ordered[self < to ? 0 : 1];
    last = std::max(last, world_->now() + delay);
    Deliver(last - world_->now(), link.epoch, from->hello_.identity, to, std::move(message));
    return;
  }
  // In order too, as on one connection, unless the weather is bad: a receiver that misses a chunk waits for the next
  // offer.
  if (std::holds_alternative<interfaces::SnapshotData>(message)) {
    absl::Duration& last = link.last_chunk[self < to ? 0 : 1];
    last = std::max(last, world_->now() + delay);
    delay = last - world_->now();
  }
  if (random.Below(1000) < faults.loss_per_mille) {
    ++dropped_;
    return;
  }
  if (random.Below(1000) < faults.reorder_per_mille) {
    delay += absl::Nanoseconds(random.Below(absl::ToInt64Nanoseconds(faults.reorder_max)));
  }
  if (random.Below(1000) < faults.duplicate_per_mille) {
    Deliver(delay + absl::Nanoseconds(random.Below(absl::ToInt64Nanoseconds(faults.reorder_max))), link.epoch,
            from->hello_.identity, to, message);
  }
  Deliver(delay, link.epoch, from->hello_.identity, to, std::move(message));
}

void SimNetwork::Deliver(absl::Duration delay, uint64_t epoch, consensus::Identity from, ServerId to,
                         interfaces::PeerMessage message) {
  world_->At(delay, [this, epoch, from, to, message = std::move(message)]() mutable {
    auto it = servers_.find(to);
    Link& link = LinkOf(from.server, to);
    if (it == servers_.end() || link.epoch != epoch || Blocked(from.server, to)) {
      ++dropped_;
      if (link.epoch == epoch) link.lost_ordered |= KeepsOrder(message);
      return;
    }
    bool& reported = link.reported[from.server < to ? 0 : 1];
    reported = reported || std::holds_alternative<interfaces::HistoryReport>(message);
    if (!reported && FollowsReport(message)) {
      ++dropped_;
      return;
    }
    SimTransport* transport = it->second;
    transport->loop_->Post([transport, from, message = std::move(message)]() mutable {
      transport->listener_->OnPeerMessage(from, std::move(message));
    });
  });
}

}  // namespace synod::sim
