// A group that this broker coordinates now: the pure parts (Group, Offsets) with their clock, timers and writes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/group/group.h"
#include "broker/group/offsets.h"
#include "broker/group/requests.h"
#include "broker/group/state_parts.h"
#include "broker/group/stored_group.h"
#include "broker/group/write_queue.h"
#include "broker/model/error_code.h"
#include "broker/model/event_log.h"
#include "broker/model/options.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"

namespace synod::broker::group {

// What all groups of a broker share.
struct GroupWorld {
  const BrokerOptions* options;
  const cluster::ClusterImage* image;
  const Clock* clock;
  Executor* executor;
  Random* random;
  WriteQueue* queue;
  EventLog* events;
};

// Loop thread only. Replies of Join and Sync come in a turn of the loop of their own, others may come inside the call.
// Owned by shared_ptr: writes and timers outlive the slot.
class LiveGroup : public std::enable_shared_from_this<LiveGroup> {
 public:
  LiveGroup(const GroupWorld* world, std::string name, SlotClaim claim, StoredGroup stored);

  // Once, after it was made of what was stored: its members' time runs, and offsets of topics that went meanwhile go.
  void Begin();

  void Join(JoinRequest request, JoinReply reply);
  void Sync(SyncRequest request, SyncReply reply);
  ErrorCode Heartbeat(const MemberIdentity& member, int32_t generation);
  std::vector<ErrorCode> Leave(const std::vector<MemberIdentity>& members);

  // Answered when all of it is durable. Errors of a partition: as Group::MayCommit and WriteQueue,
  // kUnknownTopicOrPartition, kOffsetMetadataTooLarge. With an admission also kConcurrentTransactions: ask for a new
  // one.
  void CommitOffsets(Commit commit, CommitReply reply);
  // See GroupCoordinator. Errors: as WriteQueue.
  void EndTransaction(TransactionKey transaction, bool commit, absl::AnyInvocable<void(ErrorCode)> reply);
  // Errors of a partition: kGroupSubscribedToTopic, kUnknownTopicOrPartition, and as WriteQueue. kNonEmptyGroup at the
  // top: its members are no consumers, and what they use is not known.
  using RemovalReply = absl::AnyInvocable<void(ErrorCode, const std::vector<ErrorCode>&)>;
  void RemoveOffsets(std::vector<TopicPartition> partitions, RemovalReply reply);
  // The group and all it committed. kNonEmptyGroup, also with pending offsets; as WriteQueue.
  void Delete(absl::AnyInvocable<void(ErrorCode)> reply);

  // Removes offsets of topics that are gone, or live another life, by the image.
  void LookAtTopics();
  // Removes what nobody needed for offsets_retention, at last the group. Now and then.
  void Expire();

  // This broker is not in charge any more, or does not trust what it believes: who waits is told `error`.
  void End(ErrorCode error);

  enum class Standing : uint8_t {
    kGood,
    kDeleted,  // from the ensemble too: the name is free
    kDoubtful  // the ensemble holds something else than is believed here: read it again
  };
  Standing standing() const { return standing_; }
  // Whether there is anything to keep.
  bool exists() const {
    return !group_.IsFresh() || offsets_.size() > 0 || !offsets_.pending().empty() || open_writes_ > 0;
  }

  const std::string& name() const { return name_; }
  SlotClaim claim() const { return claim_; }
  const Group& group() const { return group_; }
  const Offsets& offsets() const { return offsets_; }

 private:
  struct OpenCommit;
  struct OpenRemoval;

  absl::Duration now() const { return world_->clock->Monotonic(); }
  // Counts the write as open until `done` ran, and keeps this alive.
  void Write(std::vector<cluster::Write> writes, WriteQueue::Done done, size_t removes = 0);
  // After whatever may have changed the state machine: stores it, and sets the timer.
  void Settle();
  void Save(Generation generation);
  void SetTimer();
  ErrorCode CheckOffset(const cluster::TopicInfo* info, const Commit::Partition& partition) const;
  // Writes the partitions of the commit that have no error, in as many steps as it takes.
  void WriteCommit(const std::shared_ptr<OpenCommit>& open);
  void StageOffset(const OpenCommit& open, const Commit::Topic& topic, Commit::Partition* partition,
                   std::vector<cluster::Write>* writes);
  void SettleCommit(OpenCommit* open, int32_t step, ErrorCode error);
  void Remove(OpenRemoval removal);
  ErrorCode Doubt();

  const GroupWorld* const world_;
  const std::string name_;
  const SlotClaim claim_;
  Group group_;
  Offsets offsets_;
  StateParts parts_;
  int64_t empty_since_ms_ = 0;
  Standing standing_ = Standing::kGood;
  int32_t open_writes_ = 0;
  absl::Duration timer_at_ = absl::InfiniteDuration();
};

}  // namespace synod::broker::group
