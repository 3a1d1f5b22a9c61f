// What a transaction's coordinator and its participants ask of each other, and how these steps travel between brokers.
// Every step may be lost, delayed or repeated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/deadlines.h"
#include "broker/model/error_code.h"
#include "broker/model/options.h"
#include "broker/protocol/messages.h"
#include "broker/protocol/peer_client.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::transaction {

// A step concerns the group `group_id` if it has one, and otherwise a partition.
using Step = protocol::TransactionStepsRequest::Steps;
enum StepKind : int8_t {
  // To the coordinator:
  kVerifyStep = 0,     // admits a participant that the producer has added
  kAddStep = 1,        // adds and admits it
  kInquireStep = 2,    // kTransactionalIdNotFound: no unfinished transaction of this producer id has the participant
  kTerminateStep = 3,  // the same, but aborts the transaction if there is one
  // To a participant:
  kCommitStep = 4,
  kAbortStep = 5
};

struct StepResult {
  ErrorCode error = ErrorCode::kNone;
  int32_t number = 0;  // of the transaction that has admitted the participant
  int32_t znode_version = 0;
  int64_t history = 0;  // after a restore, a znode that is created again repeats its versions
};
using StepReply = absl::AnyInvocable<void(const StepResult&)>;

inline constexpr size_t kTransactionalIdBytesMax = 1024;
// How long a client's request waits for a coordinator or for the previous transaction before it gets a retriable error.
inline constexpr absl::Duration kHoldMax = absl::Seconds(5);

// Whether the step may succeed if it is sent again, perhaps to another broker.
bool IsTransient(ErrorCode error);
// Before the next attempt, after `failures` in a row.
absl::Duration Backoff(int failures);

// Loop thread only. Steps of one kind that go to one broker in one turn of the loop form one request. It
// is answered within 100 ms, so that a slow step does not hold up the others; that step is then sent again as `slow`.
class StepChannel {
 public:
  // The pointers must outlive the object.
  struct Parts {
    const BrokerOptions* options;
    const cluster::ClusterImage* image;
    protocol::PeerClient* peers;
    Deadlines* deadlines;
    const Clock* clock;
    Executor* loop;
    std::function<void(const Step&, StepReply)> execute;  // a step that has reached this broker
  };
  explicit StepChannel(Parts parts) : parts_(std::move(parts)) {}

  // One attempt. `reply` never runs inside the call. kNetworkException, kRequestTimedOut: the outcome is unknown.
  void Send(BrokerId broker, Step step, StepReply reply);
  // To the coordinator of the step's producer, again after transient errors until the monotonic time `until`.
  void AskCoordinator(const Step& step, absl::Duration until, StepReply reply, int failures = 0);
  // Executes another broker's request.
  void Serve(const protocol::TransactionStepsRequest& request,
             absl::AnyInvocable<void(const protocol::TransactionStepsResponse&)> respond);

 private:
  // Each has its own connections: an admission that waits for a marker must not block that marker.
  struct LaneKey {
    BrokerId broker;
    int8_t kind = 0;
    bool slow = false;
    auto operator<=>(const LaneKey&) const = default;
  };
  struct Lane {
    std::deque<std::pair<Step, StepReply>> waiting;
    size_t in_flight = 0;
  };

  void Enqueue(LaneKey key, Step step, StepReply reply);
  void Flush(LaneKey key);

  const Parts parts_;
  std::map<LaneKey, Lane> lanes_;
  TaskScope scope_;
};

}  // namespace synod::broker::transaction
