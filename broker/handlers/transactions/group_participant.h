// What a group coordinator does for transactions: it takes offsets only after the transaction's coordinator has
// admitted the group (T3), and drops those that this coordinator does not know.
#pragma once

#include <cstdint>
#include <string>

#include "broker/group/group_coordinator.h"
#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/transaction/steps.h"

namespace synod::broker::handlers {

// Loop thread only.
class GroupParticipant {
 public:
  GroupParticipant(const DataParts& parts, group::GroupCoordinator* groups, transaction::StepChannel* channel)
      : parts_(parts), groups_(groups), channel_(channel) {}

  void CommitOffsets(const RequestInfo& info, const protocol::TxnOffsetCommitRequest& request,
                     Respond<protocol::TxnOffsetCommitResponse> respond);
  // A commit or abort step.
  void End(const transaction::Step& step, transaction::StepReply reply);
  // Asks about the pending offsets of all coordinated groups.
  void Sweep();
  uint64_t orphaned() const { return orphaned_; }

 private:
  struct OpenCommit;

  void Stage(const std::shared_ptr<OpenCommit>& open);
  void DropOrphan(const std::string& group, group::TransactionKey key);

  const DataParts parts_;
  group::GroupCoordinator* const groups_;
  transaction::StepChannel* const channel_;
  uint64_t orphaned_ = 0;
  TaskScope scope_;
};

}  // namespace synod::broker::handlers
