// Sends a query to all servers and collects their answers (docs/internals/formats/inspection.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/ids.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/server/inspect/answers.h"
#include "synod/v1/inspection.pb.h"

namespace synod::inspect {

// Loop only. Equal queries share one round of messages, so the cost for the peers does not grow with the number of
// callers.
class PeerQueries {
 public:
  static constexpr absl::Duration kDeadline = absl::Milliseconds(700);

  struct Dependencies {
    Executor* loop = nullptr;
    const Clock* clock = nullptr;
    uint32_t self = 0;
    std::function<std::vector<uint32_t>()> servers;                // may include `self`
    std::function<absl::Status(ServerId, std::string_view)> send;  // as service::Inspection::Send
    std::function<v1::PeerAnswer(const v1::PeerQuery&)> answer;    // of this server
    std::function<void(uint32_t server, v1::PeerQuery*)> adapt;    // changes the query for one peer
  };
  // ResourceExhausted: too many calls wait. Unavailable: stopped.
  using Callback = absl::AnyInvocable<void(absl::StatusOr<const Answers*>)>;

  explicit PeerQueries(Dependencies deps);

  // `done` is called once, maybe inside this call. The answers are valid until it returns.
  void Ask(const v1::PeerQuery& query, Callback done);
  // Any bytes are accepted.
  void OnMessage(ServerId from, std::string_view bytes);
  void Stop();

 private:
  struct Round {
    std::string key;
    v1::PeerQuery query;
    std::set<uint32_t> awaited;
    Answers answers;
    std::vector<Callback> callers;
  };
  struct Cached {
    absl::Duration until;
    std::shared_ptr<const Answers> answers;
  };

  void SendQuery(uint64_t id, uint32_t server, Round* round);
  void FinishAfter(uint64_t id, absl::Duration delay, bool may_extend);
  void Finish(uint64_t id);

  const Dependencies deps_;
  uint64_t next_id_;
  std::map<uint64_t, Round> rounds_;
  std::map<std::string, Cached> cache_;              // only of queries without arguments, so it stays small
  std::map<uint32_t, absl::Duration> silent_until_;  // peers that missed a deadline and have sent nothing since
  bool stopped_ = false;
  TaskScope scope_;
};

}  // namespace synod::inspect
