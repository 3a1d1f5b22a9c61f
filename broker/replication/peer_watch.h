// Finds the brokers that this one cannot reach (B48), and measures for how long each has not fetched from it (B49).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/ids.h"
#include "broker/model/options.h"
#include "broker/protocol/peer_client.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// The fetches of all followers pass through it. While they are answered, it sends nothing. Once a leader is silent, it
// probes every broker, so that its report also says which of them could lead instead.
//
// Time is counted in ticks, so a process that was paused blames nobody. Loop thread only.
class PeerWatch final : public protocol::PeerClient {
 public:
  static constexpr absl::Duration kTick = absl::Milliseconds(500);
  // None is null; all outlive the object.
  struct Parts {
    const BrokerOptions* options = nullptr;
    Executor* loop = nullptr;
    const cluster::ClusterImage* image = nullptr;
    protocol::PeerClient* peers = nullptr;
    std::function<void()> on_change;  // of the unreachable brokers
  };
  explicit PeerWatch(Parts parts) : parts_(std::move(parts)) {}

  void Start();
  void Stop() { scope_.Cancel(); }
  // Forgets who was unreachable: a broker that had lost its session was probably cut off itself.
  void OnRegistered();

  void Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
             absl::AnyInvocable<void(Answer)> done) override;
  void Exchange(BrokerId broker, Encode encode, absl::Duration timeout,
                absl::AnyInvocable<void(const Frame&)> done) override {
    parts_.peers->Exchange(broker, encode, timeout, std::move(done));
  }
  // From when a broker has been silent for BrokerOptions::peer_timeout, until it has answered for as long.
  void AddUnreachableTo(cluster::DiskReport* report) const;

  void OnFetchFrom(BrokerId follower);
  // At least for this long, the broker has sent no fetch.
  absl::Duration FetchSilence(BrokerId follower) const;

 private:
  struct Peer {
    int64_t czxid = 0;
    absl::Duration fetched_at;
    std::optional<absl::Duration> asked_at = {};  // of the first request since its last answer
    absl::Duration suspected_at = {};             // the last time
    bool probing = false;
    bool unreachable = false;
  };

  void Tick();
  void FollowImage();
  Peer* Find(BrokerId id);
  void Probe(BrokerId id, Peer* peer, absl::Duration asked_at);
  void Judge(BrokerId id, Peer* peer);

  const Parts parts_;
  absl::Duration now_;  // the sum of the ticks
  bool probes_ = false;
  std::map<BrokerId, Peer> peers_;  // the other registered brokers
  TaskScope scope_;
};

}  // namespace synod::broker::replication
