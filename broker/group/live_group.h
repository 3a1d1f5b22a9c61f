// A group that this broker coordinates now: its members, and its offsets with their writes. A share group has
// neither here, but a ShareGroup.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/group/budget.h"
#include "broker/group/membership.h"
#include "broker/group/offsets.h"
#include "broker/group/requests.h"
#include "broker/group/share/share_group.h"
#include "broker/group/stored_group.h"
#include "broker/group/world.h"

namespace synod::broker::group {

// Loop thread only. Replies may come inside the call. Owned by shared_ptr: writes outlive the slot.
class LiveGroup : public std::enable_shared_from_this<LiveGroup> {
 public:
  LiveGroup(const GroupWorld* world, std::string name, slots::SlotClaim claim, StoredGroup stored);

  // Once, after it was made of what was stored: its members' time runs, and offsets of topics that went meanwhile go.
  void Begin();

  Membership& members() { return members_; }
  // Before a request that would create the group: charges it to `principal`. Errors: as Budget::Admit, and never for a
  // group that exists.
  absl::Status Admit(const std::string& principal);
  // REQUIRES: it does not exist yet.
  void BecomeShareGroup() { StartShareGroup({{.creator = account_.user()}}); }

  // Answered when all of it is durable. Errors of a partition: as Group::MayCommit and WriteQueue,
  // kUnknownTopicOrPartition, kOffsetMetadataTooLarge, kPolicyViolation (Admit). With an admission also
  // kConcurrentTransactions: ask for a new one.
  void CommitOffsets(Commit commit, CommitReply reply);
  // See GroupCoordinator. Errors: as WriteQueue.
  void EndTransaction(TransactionKey transaction, bool commit, absl::AnyInvocable<void(ErrorCode)> reply);
  // Also removes the offsets that open transactions have sent. Errors of a partition: kGroupSubscribedToTopic,
  // kUnknownTopicOrPartition. Of the request: as WriteQueue, and kNonEmptyGroup if its members are not consumers.
  using RemovalReply = absl::AnyInvocable<void(ErrorCode, const std::vector<ErrorCode>&)>;
  void RemoveOffsets(std::vector<TopicPartition> partitions, RemovalReply reply);
  // The group and all it committed. kNonEmptyGroup, also with pending offsets; as WriteQueue.
  void Delete(absl::AnyInvocable<void(ErrorCode)> reply);

  void OnImage(const cluster::ImageDelta& delta);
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
  bool exists() const;

  const std::string& name() const { return name_; }
  slots::SlotClaim claim() const { return claim_; }
  // Exactly one of these three is not null.
  const Group* classic() const { return share_ ? nullptr : members_.classic(); }
  const ConsumerGroup* consumer() const { return members_.consumer(); }
  ShareGroup* share() const { return share_.get(); }
  std::string_view type_name() const { return share_ ? "share" : classic() != nullptr ? "classic" : "consumer"; }
  std::string_view state_name() const;
  std::string_view protocol_type() const;
  size_t member_count() const {
    if (share_) return share_->members().size();
    return classic() != nullptr ? classic()->members().size() : consumer()->roster().size();
  }
  int32_t epoch() const {
    if (share_) return share_->epoch();
    return classic() != nullptr ? classic()->generation() : consumer()->epoch();
  }
  // As tools for classic groups expect it. REQUIRES: it is no share group.
  Generation ClassicView() const;
  const Offsets& offsets() const { return offsets_; }
  // An estimate of the ensemble's memory for it. Visits every member and offset.
  uint64_t StoredBytes() const;

  void CheckInvariants() const;

 private:
  struct OpenCommit;
  struct OpenRemoval;
  struct StagedRemoval;

  // Counts the write as open until `done` ran, and keeps this alive.
  void Write(std::vector<cluster::Write> writes, slots::WriteQueue::Done done, size_t removes = 0);
  // Removes offsets of topics that are gone, or live another life, by the image.
  void LookAtTopics();
  void StartShareGroup(StoredShareGroup stored);
  void SaveCreator();
  void Notify(const Change& change) const;
  ErrorCode CheckOffset(const cluster::TopicInfo* info, const Commit::Partition& partition) const;
  // Writes the partitions of the commit that have no error, in as many steps as it takes.
  void WriteCommit(const std::shared_ptr<OpenCommit>& open);
  void StageOffset(const OpenCommit& open, const Commit::Topic& topic, Commit::Partition* partition,
                   std::vector<cluster::Write>* writes);
  void SettleCommit(OpenCommit* open, int32_t step, ErrorCode error);
  void Remove(OpenRemoval removal);
  void SettleRemoval(OpenRemoval* open, const std::vector<StagedRemoval>& step, ErrorCode error);
  ErrorCode Doubt(const char* cause);

  const GroupWorld* const world_;
  const std::string name_;
  const slots::SlotClaim claim_;
  Membership members_;
  Offsets offsets_;
  std::unique_ptr<ShareGroup> share_;
  Budget::Account account_;
  bool creator_unsaved_ = false;
  Standing standing_ = Standing::kGood;
  int32_t open_writes_ = 0;
};

}  // namespace synod::broker::group
