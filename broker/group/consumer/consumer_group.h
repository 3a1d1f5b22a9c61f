// A consumer group (KIP-848): its epoch, the target assignment, and the steps by which each member reaches its target.
// heartbeat.h and classic_members.h apply the requests of the two protocols to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "broker/cluster/cluster_image.h"
#include "broker/cluster/group_settings.h"
#include "broker/group/consumer/regexes.h"
#include "broker/group/consumer/roster.h"
#include "broker/group/consumer/targets.h"
#include "broker/group/consumer/work_slices.h"
#include "broker/group/requests.h"
#include "broker/model/event_log.h"
#include "broker/model/options.h"

namespace synod::broker::group {

inline constexpr size_t kMaxMemberBytes = 480 << 10;

// Pure. After each request its owner stores epoch() and then TakeUnsaved(), in order, before it replies (G2).
class ConsumerGroup {
 public:
  // The pointers outlive it. New members take their numbers from `next_number`.
  ConsumerGroup(const BrokerOptions* options, const cluster::ClusterImage* image, WorkSlices* slices,
                RegexCache* regexes, std::string name, const ConsumerState& state, uint64_t* next_number);
  // Adds a member that was stored or converted, with full timeouts. False: it conflicts with another, or is ahead of
  // the group.
  bool Restore(uint64_t number, MemberRecord record, absl::Duration now);

  // ---- steps of a request ----
  // No member may have the profile's ids. Null: the group is full.
  ConsumerMember* Admit(MemberProfile profile);
  void Update(ConsumerMember* member, MemberProfile profile);
  // Moves the member towards its target: it revokes in its old epoch, then advances and takes what is free.
  // `shown_epoch` is 0 in a join, and `owned` null if the request does not say.
  void Reconcile(ConsumerMember* member, int32_t shown_epoch, const Partitions* owned, absl::Duration now);
  // The last step: renews its session and stores its changes. False: it exceeded kMaxMemberBytes, and is removed.
  bool Finish(ConsumerMember* member, absl::Duration now);
  void Remove(ConsumerMember* member, const char* cause);

  // ---- offsets ----
  // The commit's topics have their ids. kNone, kUnknownMemberId, kStaleMemberEpoch, kUnsupportedVersion, and for a
  // classic member kIllegalGeneration and kFencedInstanceId.
  ErrorCode MayCommit(const Commit& commit);
  ErrorCode MayFetch(std::string_view member_id, int32_t epoch);

  void OnImage(const cluster::ImageDelta& delta);
  // Shortens the member's present session timeout. An unknown id is ignored.
  void ExpireBy(std::string_view member_id, absl::Duration deadline);
  // Removes members that missed a deadline, and computes a target that is due.
  void Tick(absl::Duration now);
  absl::Duration next_tick() const;
  // Begins or continues a target that is due, as far as the current slice allows.
  void AssignIfDue(absl::Duration now);
  // A target is partly computed: the owner calls AssignIfDue in a later slice. Members keep the last one meanwhile.
  bool assigning() const { return computation_ != nullptr; }

  struct Unsaved {
    uint64_t number = 0;
    std::optional<std::string> record;  // nullopt: the member was removed
  };
  std::vector<Unsaved> TakeUnsaved() { return std::exchange(unsaved_, {}); }
  std::vector<LogEvent> TakeEvents() { return std::exchange(events_, {}); }

  int32_t epoch() const { return epoch_; }
  int32_t target_epoch() const { return target_epoch_; }
  uint64_t set() const { return set_; }
  bool HasReachedTarget(const ConsumerMember& member) const;
  bool stable() const;
  // Includes the topics that a regex has not been matched against yet.
  std::set<std::string> SubscribedTopics() const;
  // Empty, Assigning, Reconciling or Stable.
  std::string_view state_name() const;
  Roster& roster() { return roster_; }
  const Roster& roster() const { return roster_; }
  const BrokerOptions& options() const { return *options_; }
  const cluster::ClusterImage& image() const { return *image_; }
  cluster::GroupSettings settings() const { return cluster::SettingsOfGroup(*options_, *image_, name_); }

  // Between requests, when its owner has taken what is unsaved.
  void CheckInvariants() const;

 private:
  void RaiseEpoch();
  // `current`: the target is that of the present members and subscriptions.
  void PublishTarget(bool changed, bool current);
  void SetDeadlines(ConsumerMember* member, absl::Duration now);

  const BrokerOptions* const options_;
  const cluster::ClusterImage* const image_;
  WorkSlices* const slices_;
  const std::string name_;
  const uint64_t set_;
  uint64_t* const next_number_;
  int32_t epoch_;
  int32_t target_epoch_;
  Roster roster_;
  RegexMatches matches_;
  std::unique_ptr<TargetComputation> computation_;
  int32_t computation_epoch_ = 0;  // the group's, when that began
  bool target_outdated_ = false;   // since the last computation began
  bool rights_changed_ = false;    // a target may have topics that its member may not describe
  absl::Duration next_assignment_ = -absl::InfiniteDuration();  // at the earliest
  absl::Duration first_deadline_ = absl::InfiniteDuration();    // no member has an earlier one
  std::vector<Unsaved> unsaved_;
  std::vector<LogEvent> events_;
};

}  // namespace synod::broker::group
