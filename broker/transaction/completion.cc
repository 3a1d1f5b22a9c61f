#include "broker/transaction/completion.h"

#include <string>
#include <utility>

#include "broker/slots/slot_lookup.h"
#include "coordinator/base/log.h"

namespace synod::broker::transaction {

Completion::Completion(const cluster::ClusterImage* image, StepChannel* channel, Executor* loop, const Record& record,
                       Task done)
    : image_(image), channel_(channel), loop_(loop), done_(std::move(done)) {
  Step step;
  step.kind = record.state == State::kPrepareCommit ? kCommitStep : kAbortStep;
  step.producer_id = record.marker().id;
  step.producer_epoch = record.marker().epoch;
  step.number = record.number;
  step.restored = record.history != image->history().id;
  for (const auto& [topic, indexes] : record.participants.partitions) {
    step.topic_id = topic;
    for (const int32_t index : indexes) {
      step.partition = index;
      ++open_;
      Send(step, 0);
    }
  }
  for (const std::string& group : record.participants.groups) {
    step.group_id = group;
    ++open_;
    Send(step, 0);
  }
  loop_->Post(scope_.Bind([this] { OnConfirmed(); }));
}

void Completion::Send(Step step, int failures) {
  BrokerId broker = kNoBroker;
  std::string topic;
  if (step.group_id) {
    if (const cluster::BrokerInfo* const owner = slots::CoordinatorOf(*image_, *step.group_id)) broker = owner->id;
  } else {
    const cluster::PartitionInfo* const partition =
        image_->topic(step.topic_id, &topic) == nullptr ? nullptr : image_->partition({topic, step.partition});
    // The image is at least as new as the one in which the partition was added, so its topic was deleted.
    if (partition == nullptr && !image_->cluster_id_lost()) {
      if (!image_->deleted(step.topic_id)) {
        SLOG_WARN_LIMITED(
            "producer {}: topic id {} is missing from the ensemble; if it returns, the records of this transaction in "
            "it are aborted",
            step.producer_id, step.topic_id.ToString());
      }
      return OnConfirmed();
    }
    if (partition != nullptr && partition->state) {
      broker = partition->state->leader;
      step.leader_epoch = partition->state->leader_epoch.value();
    }
  }
  constexpr int kFailuresPerWarning = 40;  // at least ten seconds
  if (failures > 0 && failures % kFailuresPerWarning == 0) {
    SLOG_WARN_LIMITED("producer {}: its transaction is decided, but waits for {}; check {} and `synod health`",
                      step.producer_id,
                      step.group_id ? "group " + *step.group_id : TopicPartition({topic, step.partition}).ToString(),
                      broker == kNoBroker ? "why no broker serves it" : "broker " + std::to_string(broker.value()));
  }
  channel_->Send(broker, step, scope_.Bind([this, step, failures](const StepResult& result) {
    if (result.error == ErrorCode::kNone) return OnConfirmed();
    loop_->PostAfter(Backoff(failures), scope_.Bind([this, step, failures] { Send(step, failures + 1); }));
  }));
}

void Completion::OnConfirmed() {
  if (--open_ == 0) std::exchange(done_, nullptr)();
}

}  // namespace synod::broker::transaction
