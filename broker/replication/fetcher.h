// Follows one leader: fetch, append, sync all that came together, and fetch again from the synced ends, which tells the
// leader what this replica has (B6). All partitions that the broker leads go in one request.
//
// Fetch sessions (KIP-227): a request lists only partitions of which something changed, so that idle ones cost nothing.
// A request waits at the leader until there is data. If something is to be told meanwhile (a new partition, a synced
// end), a second request says it and ends the first.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/time/time.h"
#include "broker/model/deadlines.h"
#include "broker/protocol/peer_client.h"
#include "broker/replication/fetch_failures.h"
#include "broker/replication/partition.h"
#include "broker/replication/throttle.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::replication {

// Loop thread only.
class Fetcher {
 public:
  struct Parts {
    const BrokerOptions* options = nullptr;
    const Clock* clock = nullptr;
    Executor* loop = nullptr;
    Deadlines* deadlines = nullptr;
    Throttle* throttle = nullptr;  // shared by all fetchers of the broker
    protocol::PeerClient* source = nullptr;
    EventLog* events = nullptr;
  };
  // `czxid` names the present life of this broker to the leader.
  Fetcher(const Parts& parts, BrokerId leader, int64_t czxid);
  Fetcher(const Fetcher&) = delete;

  // The partition follows this leader from now on; or has done so, and the leader epoch changed. It outlives its place
  // here.
  void Add(Partition* partition);
  void Remove(Partition* partition);
  bool empty() const { return followed_.empty(); }
  const std::string& request_error() const { return failures_.request_error(); }
  int64_t czxid() const { return czxid_; }

 private:
  using Key = FetchFailures::Key;
  enum class Phase : uint8_t {
    kToTell,   // the next request says where it is
    kTold,     // the leader knows, and will send what comes
    kSyncing,  // has records that are on their way to the disk
    kPaused    // was refused, is throttled or syncs slowly; is told again in a while
  };
  struct Followed {
    Partition* partition = nullptr;
    Phase phase = Phase::kPaused;
    uint64_t told_in = 0;  // number of the request that said where it is: answers to earlier ones are of another time
    uint64_t turn = 0;     // of the phase: a sync or pause that ends in another one means nothing
    bool in_session = false;  // the leader knows it
    int32_t reserved = 0;     // bytes charged to the throttle in advance: all that it asks for. 0: it is not throttled
  };
  static Key KeyOf(const Partition& partition) { return {partition.topic_id(), partition.name().partition}; }

  void SendSoon();
  void MaybeSend();
  void LimitSyncWait();
  void Send();
  protocol::FetchRequest BuildRequest();
  void OnAnswer(uint64_t number, uint64_t session, const protocol::PeerClient::Answer& answer);
  void TakeAll(uint64_t number, const protocol::Fetched& answer);
  void OnRequestFailed(const std::string& error);
  void Enter(const Key& key, Followed* followed, Phase phase);
  // Synced, it is told; else when it is.
  void TellWhenSynced(const Key& key, Followed* followed);
  // Tells a throttled partition if the throttle has bytes left for it.
  bool TellWithinAllowance(const Key& key, Followed* followed);
  void ReleaseThrottledLater();
  void ReleaseThrottled();
  void BeginSession();
  void BackOff();

  const Parts parts_;
  const BrokerId leader_;
  const int64_t czxid_;
  FetchFailures failures_;
  absl::btree_map<Key, Followed> followed_;
  absl::btree_set<Key> to_tell_;    // those in kToTell
  absl::btree_set<Key> to_forget_;  // the leader's session has them still
  int syncing_ = 0;                 // those in kSyncing
  absl::Duration syncing_since_;
  bool limiting_sync_wait_ = false;  // a timer is set
  // Those that wait for the throttle, oldest first, each with its turn. A timer is set while there are any.
  std::vector<std::pair<Key, uint64_t>> throttled_;

  int32_t session_id_ = 0;     // as the leader named it; 0: none yet
  int32_t session_epoch_ = 0;  // of the next request; 0 begins a session
  uint64_t session_ = 1;       // ours: answers to requests of an earlier one are dropped
  uint64_t requests_ = 0;      // sent so far
  int in_flight_ = 0;          // of this session
  absl::Duration sent_at_;
  absl::Duration back_off_;                                // the next one, if another error follows
  absl::Duration not_before_ = -absl::InfiniteDuration();  // after an error
  bool sending_soon_ = false;
  Deadlines::Id wake_;  // when sending is possible again
  uint64_t turns_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker::replication
