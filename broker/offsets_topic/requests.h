// Fetch and ListOffsets for the read-only topic __consumer_offsets.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/offsets_topic/slot_logs.h"
#include "broker/protocol/messages.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::offsets_topic {

// Loop thread only. It stands between authorization and the handlers of stored topics.
class Requests {
 public:
  // No fetch waits longer, so that it learns of a new owner in time.
  static constexpr int32_t kMaxWaitMs = 500;
  static constexpr absl::Duration kOwnerCheckTimeout = absl::Seconds(1);

  explicit Requests(const Parts& parts);

  // These take the topic out of `request`. True: the caller handles the rest with `respond`, which adds the topic's
  // part to the response. False: `respond` was taken too.
  bool Intercept(const handlers::RequestInfo& info, protocol::FetchRequest* request,
                 handlers::Respond<protocol::FetchResponse>* respond);
  bool Intercept(const handlers::RequestInfo& info, protocol::ListOffsetsRequest* request,
                 handlers::Respond<protocol::ListOffsetsResponse>* respond);

 private:
  struct Fetch;
  struct Opened {
    ErrorCode error = ErrorCode::kNone;
    const CompactedLog* log = nullptr;  // null with an error
  };

  Opened Open(int32_t partition);
  // Tells which of `slots` the ensemble still assigns to this broker, whose image may be stale. `done` is called once.
  void CheckOwner(const std::set<int32_t>& slots, absl::AnyInvocable<void(const std::set<int32_t>&)> done);
  std::set<int32_t> BeyondEnd(const Fetch& fetch);
  bool IsReady(const Fetch& fetch);
  void Wait(const std::shared_ptr<Fetch>& fetch, absl::Duration time);
  void EndWait(uint64_t id);
  void WakeSoon();
  void Answer(Fetch* fetch, protocol::FetchResponse response);
  void List(const std::vector<protocol::ListOffsetsRequest::Topics::Partitions>& partitions,
            protocol::ListOffsetsResponse rest, handlers::Respond<protocol::ListOffsetsResponse> respond);

  const Parts parts_;
  SlotLogs logs_;
  std::map<uint64_t, std::shared_ptr<Fetch>> waiting_;
  uint64_t waits_ = 0;
  bool waking_ = false;
  TaskScope scope_;
};

}  // namespace synod::broker::offsets_topic
