// Notes which leaders have just stopped answering this broker's fetches. That is the first sign of a crash, some time
// before the broker's registration ends. It is only a hint for the Metadata handler (B17): no role depends on it.
#pragma once

#include <functional>
#include <set>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/model/ids.h"
#include "broker/protocol/peer_client.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Passes all requests on to another source. Loop thread only.
class LostLeaders : public protocol::PeerClient {
 public:
  // A broker that is unreachable for longer is listed again only after it has answered.
  static constexpr absl::Duration kListedFor = absl::Seconds(1);

  // `source` and `loop` must outlive it. `on_removed` is called when brokers() has become smaller.
  LostLeaders(protocol::PeerClient* source, Executor* loop, std::function<void()> on_removed)
      : source_(source), loop_(loop), on_removed_(std::move(on_removed)) {}

  const std::set<BrokerId>& brokers() const { return listed_; }

  void Fetch(BrokerId leader, const protocol::FetchRequest& request, absl::Duration timeout,
             absl::AnyInvocable<void(Answer)> done) override;
  void Exchange(BrokerId broker, Encode encode, absl::Duration timeout,
                absl::AnyInvocable<void(const Frame&)> done) override {
    source_->Exchange(broker, encode, timeout, std::move(done));
  }

 private:
  void Unlist(BrokerId leader);

  protocol::PeerClient* const source_;
  Executor* const loop_;
  const std::function<void()> on_removed_;
  std::set<BrokerId> failing_;  // the last fetch failed
  std::set<BrokerId> listed_;   // a subset of them
  TaskScope scope_;
};

}  // namespace synod::broker::replication
