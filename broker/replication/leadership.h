// What the leader of a partition knows of its replicas, and what follows from it: the high watermark and who is in sync
// (B3, B6).
//
// Pure: no log, no clock, no ensemble. Offsets are ends: "has 7" means that everything below 7 is on the disk. One
// object lives as long as one leader epoch, because what a follower said in another epoch proves nothing in this one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/model/agreed_start.h"
#include "broker/model/ids.h"
#include "broker/replication/assignment.h"
#include "broker/replication/follower_progress.h"
#include "broker/replication/start_proposal.h"

namespace synod::broker::replication {

class Leadership {
 public:
  struct Beginning {
    cluster::PartitionState state;  // names `self` as leader, with its present registration
    int64_t epoch_start = 0;        // end of the log when the epoch began
    int64_t synced_offset = 0;
    int64_t high_watermark = 0;  // as this replica knew it before
    absl::Duration now;
    absl::Duration lag_time_max;
    LeaderEpoch last_epoch = kNoEpoch;  // of the record before epoch_start
    int64_t log_start = 0;
    // No record from here on was acknowledged by any leader; -1: not known.
    int64_t unacknowledged_from = -1;
    // A follower that has not fetched for this long leaves the in-sync set (B49).
    absl::Duration silence_max = absl::InfiniteDuration();
  };
  Leadership(BrokerId self, Beginning beginning, Assignment assignment);

  // ---- what happens ----
  // The log grew from `end_before`; followers that had all of it were caught up until now.
  void OnAppended(int64_t end_before, absl::Duration now);
  void OnSynced(int64_t synced_offset);
  // A producer takes the records below `end` for written, whether or not they are replicated.
  void OnAcknowledgedAlone(int64_t end) { acknowledged_end_ = std::max(acknowledged_end_, end); }
  // The records below `end` have the epochs of a link's source.
  void OnCopied(int64_t end) { copied_end_ = end; }
  // The log of a linked partition is empty, and starts at this higher offset.
  void OnSkippedTo(int64_t offset, absl::Duration now);
  // `follower`, in the life that `czxid` names, asked for records from `offset` on; its log agrees with ours up to
  // there. Ignored from an earlier life than one that has fetched.
  void OnFetched(BrokerId follower, int64_t czxid, int64_t offset, int64_t log_start_offset, int64_t leader_end,
                 absl::Duration now);
  // After OnFetched: that incarnation of the follower accepts consumers.
  void OnServesConsumers(BrokerId follower, int64_t czxid);
  void SetAssignment(Assignment assignment);
  // The image shows another state of the same epoch. Older ones than what is known are ignored.
  void OnState(const cluster::PartitionState& state);
  // This replica's log is damaged, or is no more. With damage it resigns as soon as another can lead.
  // `last_from` is where its last damage begins; 0 if that is not known, or its end is in doubt.
  // `corrupt`: it is not only a read error, which may pass.
  void OnDamage(bool damaged, int64_t last_from = 0, bool corrupt = false) {
    damaged_ = damaged;
    corrupt_ = corrupt;
    last_damage_from_ = last_from;
  }
  // An append was refused because the disk is full. The leader resigns if the others can go on without it (B12).
  void OnDiskFull(absl::Duration now);
  // The agreed start is to rise this far. Unless it is `urgent`, it only goes along with the next change.
  void WantStart(const AgreedStart& start, bool urgent) { start_.Raise(start, urgent, state_.start); }
  const AgreedStart& wanted_start() const { return start_.wanted(); }
  // Notes for how long the followers have not fetched. Returns whether that may change the in-sync set.
  bool OnSilences(absl::FunctionRef<absl::Duration(BrokerId)> silence_of, absl::Duration now);
  // Time passes: who was about to join and is silent holds nobody up any longer.
  void OnTime(absl::Duration now);

  // ---- what follows ----
  // Everything below is on the disk of every member of the maximal in-sync set: the present one and the one that is
  // being written. Never goes back. Stands still while fewer than min.insync.replicas are in sync, while the state
  // names eligible replicas (B31), and while it is `unused`: the first record brings a change of that.
  int64_t high_watermark() const { return high_watermark_; }
  // As high_watermark, but moves on with any number in sync: what is below it and above the high watermark has too few
  // copies.
  int64_t replicated_offset() const;
  bool under_min_insync() const { return static_cast<int32_t>(state_.isr.size()) < assignment_.min_insync_replicas; }
  bool under_replicated() const { return state_.isr.size() < assignment_.replicas.size(); }
  bool linked() const { return assignment_.linked; }
  // Another replica could take over if this one is damaged.
  bool CanResign() const { return state_.leader != self_ || Resignation().has_value(); }
  // Another member of the ISR may still have its log, although it may be down now.
  bool MayGetHeir() const;
  // Another replica is about to lead, so no record may be acknowledged before it is replicated (B41).
  bool hands_over() const { return state_.successor != kNoBroker; }
  int64_t unacknowledged_from() const { return std::max(high_watermark_, acknowledged_end_); }
  const cluster::PartitionState& state() const { return state_; }
  // In the present in-sync set, or in the one that is being written.
  bool InMaximalSet(BrokerId id) const;
  // Whether a consumer at `offset` may be sent to this follower: it accepts consumers, is in sync and has that offset.
  bool CanServe(BrokerId id, int64_t offset) const;
  int64_t epoch_start() const { return epoch_start_; }
  // The smallest log start of all replicas that are registered or in sync, `own_start` among them; -1 while one of them
  // has not said.
  int64_t low_watermark(int64_t own_start) const;
  // Every replica that is registered or in sync has fetched from this leader.
  bool AllHaveFetched() const { return low_watermark(0) >= 0; }
  // The lowest offset that a follower has yet to fetch; 0 while one has not said. Replicas that are not registered
  // count only `with_offline`.
  int64_t SlowestFollower(bool with_offline) const;

  // ---- changes of the in-sync set ----
  // Whether BeginChange would give something that should not wait.
  bool WantsChange(int64_t leader_end, absl::Duration now) const {
    const std::optional<cluster::PartitionState> wanted = Wanted(leader_end, now);
    return wanted.has_value() && (start_.urgent() || !state_.start.has_value() || !OnlyMovesStart(*wanted));
  }
  // Whether it has a new agreed start to write, urgent or not.
  bool WantsToMoveStart(absl::Duration now) const { return NextStart(now) != state_.start; }
  // Whether a follower's fetch can lead to a change although no records are lost.
  bool AwaitsFetches() const {
    return under_replicated() || hands_over() || (assignment_.agrees_start && !state_.start.has_value());
  }
  // Whether that would leave nobody but this replica in sync.
  bool WantsToStandAlone(int64_t leader_end, absl::Duration now) const {
    const std::optional<cluster::PartitionState> wanted = Wanted(leader_end, now);
    return wanted.has_value() && wanted->leader == self_ && wanted->isr.size() == 1 && !OnlyMovesStart(*wanted);
  }
  // The state to write in place of state(), expecting state().version; nullopt: nothing is to change, or a change is on
  // its way. From now on members of both sets count, until the outcome is told or a later state is seen.
  std::optional<cluster::PartitionState> BeginChange(int64_t leader_end, absl::Duration now);
  // Of the change that was begun when the state had `expected_version`: it is written, and the state has `version` now;
  // or it was never done. Ignored if the image has told more since. A conflict and an unknown outcome are not told:
  // members of both sets count until the image moves on.
  void OnChangeDone(int32_t expected_version, int32_t version);
  void OnChangeNotDone(int32_t expected_version);
  // For the log: why the last change that was begun removes a member.
  struct Removal {
    const char* reason = "was removed";  // completes "replica N ..."
    std::string detail;                  // empty, or begins with a separator
  };
  Removal RemovalOf(BrokerId id) const;

  // For a log that ends at `leader_end`.
  void CheckInvariants(int64_t leader_end) const;

 private:
  using Follower = FollowerProgress;
  void SetState(cluster::PartitionState state);
  std::optional<cluster::PartitionState> Wanted(int64_t leader_end, absl::Duration now) const;
  bool SuccessorIsReady() const;
  bool OnlyMovesStart(cluster::PartitionState wanted) const;
  std::optional<AgreedStart> NextStart(absl::Duration now) const;
  // -1 unless the replica has said it since it registered.
  int64_t StartOf(BrokerId id) const;
  // Without this replica, and without a leader: the controller chooses among the others.
  std::optional<cluster::PartitionState> Resignation() const;
  // Makes members of the eligible replicas that have fetched up to `committed`. False: there is none.
  bool AddEligibleHeirs(int64_t committed, cluster::PartitionState* state) const;
  // Adds what a resignation must store if it leaves one member.
  void NoteSingleHeir(int64_t committed, cluster::PartitionState* state) const;
  // Enough other members are there to take writes, and they have the whole log.
  bool OthersCanGoOn(int64_t leader_end) const;
  // A replica, registered as the state says, and not about to leave; in the last two this replica may be as bad.
  bool IsThere(BrokerId id) const;
  bool IsAlone() const;
  // A member that is registered with the disk it had.
  bool MayHaveItAll(BrokerId id) const;
  // What the member with this registration is known to have: only what it said in a life that is registered now.
  int64_t CountedOffset(BrokerId id, const Registration& registration) const;
  bool RegisteredNow(BrokerId id, int64_t czxid) const;
  bool IsReplica(BrokerId id) const;
  // Its disk is slow, and this replica's is not.
  bool IsSlower(BrokerId id) const { return Contains(assignment_.slow, id) && !Contains(assignment_.slow, self_); }
  // Removes slow replicas from `wanted`, as long as min.insync.replicas stay.
  void DropSlow(int64_t leader_end, absl::Duration now, cluster::PartitionState* wanted) const;
  // Removes silent members from `wanted`, if two replicas and min.insync.replicas stay that still fetch.
  void DropSilent(cluster::PartitionState* wanted) const;
  bool LacksPosition() const;
  // Sets `alone_at` and `eligible` of `wanted`. False: not yet, because records that an earlier leader committed may
  // not be synced.
  bool NoteSoleMember(cluster::PartitionState* wanted) const;
  // `earlier` is the epoch of the records that precede this leadership.
  cluster::LogPosition PositionAt(int64_t offset, LeaderEpoch earlier) const;
  bool MayJoin(BrokerId id, const Follower& follower, int64_t leader_end) const;
  bool FellBehind(BrokerId id, int64_t leader_end, absl::Duration now) const;
  Removal ExplainRemoval(BrokerId id, int64_t leader_end, absl::Duration now) const;
  void Advance();

  const BrokerId self_;
  cluster::PartitionState state_;
  std::optional<cluster::PartitionState> changing_;  // written over state_; the outcome is not known
  Assignment assignment_;
  const int64_t epoch_start_;
  const LeaderEpoch epoch_before_;  // of the record before epoch_start_
  const absl::Duration lag_time_max_;
  const absl::Duration silence_max_;
  const absl::Duration began_at_;
  StartProposal start_;
  bool damaged_ = false;
  bool corrupt_ = false;
  int64_t last_damage_from_ = 0;
  bool disk_full_ = false;  // since the last append
  int64_t copied_end_ = 0;
  int64_t acknowledged_end_;
  int64_t synced_offset_;
  int64_t high_watermark_;
  absl::Duration now_;
  std::map<BrokerId, Follower> followers_;
  std::map<BrokerId, Removal> removals_;
};

}  // namespace synod::broker::replication
