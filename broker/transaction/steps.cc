#include "broker/transaction/steps.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "broker/slots/owned_slots.h"
#include "broker/slots/slot_lookup.h"
#include "broker/transaction/record.h"
#include "coordinator/base/log.h"

namespace synod::broker::transaction {
namespace {

constexpr size_t kRequestsPerLane = 4;
constexpr size_t kStepsPerRequest = 500;
constexpr absl::Duration kStepWaitMax = absl::Milliseconds(100);
constexpr absl::Duration kSlowStepWaitMax = absl::Seconds(2);
constexpr absl::Duration kStepsTimeout = absl::Seconds(3);

}  // namespace

bool IsTransient(ErrorCode error) {
  return error == ErrorCode::kNetworkException || error == ErrorCode::kRequestTimedOut ||
         error == ErrorCode::kNotCoordinator || error == ErrorCode::kCoordinatorNotAvailable ||
         error == ErrorCode::kCoordinatorLoadInProgress || error == ErrorCode::kConcurrentTransactions;
}

absl::Duration Backoff(int failures) { return absl::Milliseconds(4 << std::min(failures, 6)); }

void StepChannel::Send(BrokerId broker, Step step, StepReply reply) {
  if (broker == parts_.options->id || broker == kNoBroker) {
    return parts_.loop->Post(scope_.Bind([this, broker, step = std::move(step), reply = std::move(reply)]() mutable {
      if (broker == kNoBroker) return reply({ErrorCode::kNetworkException});
      // The participant may answer in the middle of its own work.
      parts_.execute(step, scope_.Bind([this, reply = std::move(reply)](const StepResult& result) mutable {
        parts_.loop->Post(scope_.Bind([reply = std::move(reply), result]() mutable { reply(result); }));
      }));
    }));
  }
  const LaneKey key{broker, step.kind};
  Enqueue(key, std::move(step), std::move(reply));
}

void StepChannel::Enqueue(LaneKey key, Step step, StepReply reply) {
  Lane& lane = lanes_[key];
  lane.waiting.emplace_back(std::move(step), std::move(reply));
  if (lane.waiting.size() == 1) parts_.loop->Post(scope_.Bind([this, key] { Flush(key); }));
}

void StepChannel::Flush(LaneKey key) {
  Lane& lane = lanes_[key];
  while (!lane.waiting.empty() && lane.in_flight < kRequestsPerLane) {
    protocol::TransactionStepsRequest request{key.slow};
    std::vector<StepReply> replies;
    for (; !lane.waiting.empty() && replies.size() < kStepsPerRequest; lane.waiting.pop_front()) {
      request.steps.push_back(std::move(lane.waiting.front().first));
      replies.push_back(std::move(lane.waiting.front().second));
    }
    ++lane.in_flight;
    auto done = [this, key, steps = request.steps, replies = std::move(replies)](const auto& response) mutable {
      --lanes_[key].in_flight;
      Flush(key);
      if (response.ok() && (*response)->error_code == Code(ErrorCode::kClusterAuthorizationFailed)) {
        SLOG_WARN_LIMITED(
            "broker {} denied a request about transactions: grant ClusterAction to this broker's principal",
            key.broker.value());
      }
      const bool answered = response.ok() && (*response)->results.size() == replies.size();
      for (size_t i = 0; i < replies.size(); ++i) {
        if (!answered) {
          replies[i]({ErrorCode::kNetworkException});
          continue;
        }
        const auto& result = (*response)->results[i];
        if (result.error_code == Code(ErrorCode::kRequestTimedOut) && !key.slow) {
          Enqueue({key.broker, key.kind, true}, std::move(steps[i]), std::move(replies[i]));
        } else {
          replies[i]({static_cast<ErrorCode>(result.error_code), result.number, result.znode_version, result.history});
        }
      }
    };
    parts_.peers->Call(key.broker, request, 0, kStepsTimeout, scope_.Bind(std::move(done)));
  }
}

void StepChannel::AskCoordinator(const Step& step, absl::Duration until, StepReply reply, int failures) {
  // A request that is too large would also fail for the other steps in it.
  if (step.transactional_id.size() > kTransactionalIdBytesMax) return reply({ErrorCode::kInvalidRequest});
  if (step.group_id && step.group_id->size() > slots::kMaxGroupBytes) return reply({ErrorCode::kInvalidGroupId});
  const bool by_name = step.kind == kVerifyStep || step.kind == kAddStep;
  const cluster::BrokerInfo* const owner =
      slots::OwnerOf(*parts_.image, by_name ? slots::SlotOf(step.transactional_id) : SlotOfProducer(step.producer_id));
  Send(owner == nullptr ? kNoBroker : owner->id, step,
       [this, step, until, failures, reply = std::move(reply)](const StepResult& result) mutable {
         if (!IsTransient(result.error) || parts_.clock->Monotonic() >= until) return reply(result);
         parts_.loop->PostAfter(Backoff(failures),
                                scope_.Bind([this, step, until, failures, reply = std::move(reply)]() mutable {
                                  AskCoordinator(step, until, std::move(reply), failures + 1);
                                }));
       });
}

void StepChannel::Serve(const protocol::TransactionStepsRequest& request,
                        absl::AnyInvocable<void(const protocol::TransactionStepsResponse&)> respond) {
  struct Open {
    absl::AnyInvocable<void(const protocol::TransactionStepsResponse&)> respond;
    protocol::TransactionStepsResponse response;
    size_t steps = 0;
    Deadlines::Id deadline;

    void Respond() {
      if (respond != nullptr) std::exchange(respond, nullptr)(response);
    }
  };
  if (request.steps.empty() || request.steps.size() > kStepsPerRequest)
    return respond({Code(ErrorCode::kInvalidRequest)});
  auto open = std::make_shared<Open>();
  open->respond = std::move(respond);
  open->steps = request.steps.size();
  open->response.results.assign(open->steps, {Code(ErrorCode::kRequestTimedOut)});
  open->deadline = parts_.deadlines->After(request.slow ? kSlowStepWaitMax : kStepWaitMax, [open] { open->Respond(); });
  for (size_t i = 0; i < request.steps.size(); ++i) {
    parts_.execute(request.steps[i], scope_.Bind([this, open, i](const StepResult& result) {
      open->response.results[i] = {Code(result.error), result.number, result.znode_version, result.history};
      if (--open->steps > 0) return;
      parts_.deadlines->Cancel(open->deadline);
      open->Respond();
    }));
  }
}

}  // namespace synod::broker::transaction
