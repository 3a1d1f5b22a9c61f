#include "broker/replication/peer_watch.h"

#include <algorithm>

#include "coordinator/base/log.h"

namespace synod::broker::replication {

void PeerWatch::Start() {
  parts_.loop->PostAfter(kTick, scope_.Bind([this] {
    Tick();
    Start();
  }));
}

void PeerWatch::OnRegistered() {
  if (std::ranges::any_of(peers_, [](const auto& entry) { return entry.second.unreachable; })) parts_.on_change();
  for (auto& [id, peer] : peers_) peer = {.czxid = peer.czxid, .fetched_at = now_};
}

PeerWatch::Peer* PeerWatch::Find(BrokerId id) {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : &found->second;
}

void PeerWatch::Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
                      absl::AnyInvocable<void(Answer)> done) {
  if (Peer* const peer = Find(leader); peer != nullptr && !peer->asked_at.has_value()) peer->asked_at = now_;
  parts_.peers->Fetch(leader, request, timeout,
                      scope_.Bind([this, leader, done = std::move(done)](Answer answer) mutable {
                        if (Peer* const peer = Find(leader); peer != nullptr && answer.ok()) peer->asked_at.reset();
                        done(std::move(answer));
                      }));
}

void PeerWatch::AddUnreachableTo(cluster::DiskReport* report) const {
  for (const auto& [id, peer] : peers_) {
    if (!peer.unreachable) continue;
    report->unreachable.push_back(id);
    report->unreachable_czxid = std::max(report->unreachable_czxid, peer.czxid);
  }
}

void PeerWatch::OnFetchFrom(BrokerId follower) {
  if (Peer* const peer = Find(follower)) peer->fetched_at = now_;
}

// A follower that has everything waits at this broker for an answer, and that is no silence.
absl::Duration PeerWatch::FetchSilence(BrokerId follower) const {
  const auto found = peers_.find(follower);
  if (found == peers_.end()) return absl::ZeroDuration();
  return std::max(now_ - found->second.fetched_at - parts_.options->replica_fetch_wait_max, absl::ZeroDuration());
}

void PeerWatch::FollowImage() {
  std::erase_if(peers_, [this](const auto& entry) {
    const cluster::BrokerInfo* const broker = parts_.image->broker(entry.first);
    const bool gone = broker == nullptr || broker->registration.czxid != entry.second.czxid;
    if (gone && entry.second.unreachable) parts_.on_change();
    return gone;
  });
  for (const auto& [id, broker] : parts_.image->brokers()) {
    if (id != parts_.options->id) peers_.try_emplace(id, Peer{.czxid = broker.registration.czxid, .fetched_at = now_});
  }
}

void PeerWatch::Tick() {
  now_ += kTick;
  FollowImage();
  std::optional<absl::Duration> first_silence;
  bool any_unreachable = false;
  for (auto& [id, peer] : peers_) {
    if (peer.asked_at.has_value() && now_ - *peer.asked_at > parts_.options->peer_timeout / 3) {
      peer.suspected_at = now_;
      first_silence = std::min(first_silence.value_or(now_), *peer.asked_at);
    }
    Judge(id, &peer);
    any_unreachable |= peer.unreachable;
  }
  const bool probed = std::exchange(probes_, first_silence.has_value() || any_unreachable);
  if (!probes_) return;
  // The first probes count from the leader's silence. If all links are down, one report then names all brokers, and
  // none of them seems able to lead for a moment.
  for (auto& [id, peer] : peers_) Probe(id, &peer, probed ? now_ : first_silence.value_or(now_));
}

void PeerWatch::Probe(BrokerId id, Peer* peer, absl::Duration asked_at) {
  if (std::exchange(peer->probing, true)) return;
  if (!peer->asked_at.has_value()) peer->asked_at = asked_at;
  Call(id, protocol::ApiVersionsRequest(), /*version=*/0, parts_.options->peer_timeout / 2,
       scope_.Bind([this, id](const absl::StatusOr<const protocol::ApiVersionsResponse*>& answer) {
         Peer* const asked = Find(id);
         if (asked == nullptr) return;
         asked->probing = false;
         if (answer.ok()) asked->asked_at.reset();
       }));
}

void PeerWatch::Judge(BrokerId id, Peer* peer) {
  const absl::Duration timeout = parts_.options->peer_timeout;
  const bool unreachable = peer->unreachable ? now_ - peer->suspected_at < timeout
                                             : peer->asked_at.has_value() && now_ - *peer->asked_at > timeout;
  if (std::exchange(peer->unreachable, unreachable) == unreachable) return;
  if (unreachable) {
    SLOG_WARN("broker {} is registered, but has not answered for {} ms; check the network to its inter-broker listener",
              id.value(), absl::ToInt64Milliseconds(timeout));
  } else {
    SLOG_INFO("broker {} is reachable again", id.value());
  }
  parts_.on_change();
}

}  // namespace synod::broker::replication
