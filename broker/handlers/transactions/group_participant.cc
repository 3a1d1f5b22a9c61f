#include "broker/handlers/transactions/group_participant.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/handlers/groups/commit_messages.h"
#include "broker/transaction/record.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

bool HasCommitError(const group::Commit& commit, ErrorCode error) {
  return std::ranges::any_of(commit.topics, [error](const group::Commit::Topic& topic) {
    return std::ranges::count(topic.partitions, error, &group::Commit::Partition::error) > 0;
  });
}

}  // namespace

struct GroupParticipant::OpenCommit {
  transaction::Step step;
  group::Commit commit;
  absl::Duration until;
  Respond<protocol::TxnOffsetCommitResponse> respond;
  int conflicts = 0;

  // With an error of the transaction's coordinator. CONCURRENT_TRANSACTIONS would be fatal to sarama.
  void Refuse(ErrorCode error) {
    if (transaction::IsTransient(error)) error = ErrorCode::kCoordinatorLoadInProgress;
    if (error == ErrorCode::kProducerFenced) error = ErrorCode::kInvalidProducerEpoch;
    commit.Fail(error);
    respond(CommitResponse<protocol::TxnOffsetCommitResponse>(commit));
  }
};

void GroupParticipant::CommitOffsets(const RequestInfo& info, const protocol::TxnOffsetCommitRequest& request,
                                     Respond<protocol::TxnOffsetCommitResponse> respond) {
  constexpr int16_t kAddsGroup = 5;
  constexpr int16_t kHasTopicIds = 6;
  group::Commit commit = ToCommit(request, request.generation_id, info.version >= kHasTopicIds);
  commit.principal = info.principal;
  Stage(std::make_shared<OpenCommit>(
      OpenCommit{{.kind = info.version >= kAddsGroup ? transaction::kAddStep : transaction::kVerifyStep,
                  .transactional_id = request.transactional_id,
                  .producer_id = request.producer_id,
                  .producer_epoch = request.producer_epoch,
                  .group_id = request.group_id},
                 std::move(commit),
                 parts_.clock->Monotonic() + transaction::kHoldMax,
                 std::move(respond)}));
}

void GroupParticipant::Stage(const std::shared_ptr<OpenCommit>& open) {
  channel_->AskCoordinator(open->step, open->until, scope_.Bind([this, open](const transaction::StepResult& result) {
    if (result.error != ErrorCode::kNone) return open->Refuse(result.error);
    // A request that has waited must not join the producer's next transaction.
    if (open->commit.admission && open->commit.admission->transaction.number != result.number)
      return open->Refuse(ErrorCode::kConcurrentTransactions);
    open->commit.admission = {{open->step.producer_id, result.number},
                              transaction::TransactionPath(open->step.transactional_id),
                              result.znode_version,
                              result.history};
    groups_->CommitOffsets(open->commit, scope_.Bind([this, open](const group::Commit& commit) {
      // Versions without topic ids do not know this error either.
      if (!commit.by_id && HasCommitError(commit, ErrorCode::kStaleMemberEpoch))
        return open->Refuse(ErrorCode::kIllegalGeneration);
      if (!HasCommitError(commit, ErrorCode::kConcurrentTransactions))
        return open->respond(CommitResponse<protocol::TxnOffsetCommitResponse>(commit));
      if (parts_.clock->Monotonic() >= open->until) return open->Refuse(ErrorCode::kConcurrentTransactions);
      // Usually a partition was added meanwhile.
      if (open->conflicts++ == 0) return Stage(open);
      parts_.loop->PostAfter(transaction::Backoff(open->conflicts - 2), scope_.Bind([this, open] { Stage(open); }));
    }));
  }));
}

void GroupParticipant::End(const transaction::Step& step, transaction::StepReply reply) {
  groups_->EndTransaction(*step.group_id, {step.producer_id, step.number}, step.kind == transaction::kCommitStep,
                          [reply = std::move(reply)](ErrorCode error) mutable { reply({error}); });
}

void GroupParticipant::Sweep() {
  std::vector<group::LiveGroup*> groups;
  groups_->List(&groups);
  for (const group::LiveGroup* group : groups) {
    for (const group::TransactionKey& key : group->offsets().pending().Transactions()) {
      channel_->AskCoordinator({.kind = transaction::kInquireStep,
                                .producer_id = key.producer_id,
                                .number = key.number,
                                .group_id = group->name()},
                               parts_.clock->Monotonic() + transaction::kHoldMax,
                               scope_.Bind([this, key, name = group->name()](const transaction::StepResult& result) {
                                 if (result.error == ErrorCode::kTransactionalIdNotFound) DropOrphan(name, key);
                               }));
    }
  }
}

void GroupParticipant::DropOrphan(const std::string& group, group::TransactionKey key) {
  groups_->Describe(group, scope_.Bind([this, group, key](ErrorCode, const group::LiveGroup* live) {
    if (live == nullptr || !live->offsets().pending().Transactions().contains(key)) return;
    groups_->EndTransaction(group, key, /*commit=*/false, scope_.Bind([this, group, key](ErrorCode error) {
      if (error != ErrorCode::kNone) return;
      ++orphaned_;
      SLOG_WARN("group {}: dropped the pending offsets of producer {}, because its coordinator does not know them",
                group, key.producer_id);
    }));
  }));
}

}  // namespace synod::broker::handlers
