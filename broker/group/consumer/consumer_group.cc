#include "broker/group/consumer/consumer_group.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"

namespace synod::broker::group {
namespace {

absl::Duration FirstDeadline(const ConsumerMember& member) {
  return std::min({member.expires, member.revoke_by, member.rejoin_by});
}

bool ShareATopic(const std::set<std::string>& a, const std::set<std::string>& b) {
  if (a.size() > b.size()) return ShareATopic(b, a);
  return std::ranges::any_of(a, [&b](const std::string& topic) { return b.contains(topic); });
}

ErrorCode StaleEpochError(const ConsumerMember& member) {
  return member.classic() ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

}  // namespace

ConsumerGroup::ConsumerGroup(const BrokerOptions* options, const cluster::ClusterImage* image, WorkSlices* slices,
                             RegexCache* regexes, std::string name, const ConsumerState& state, uint64_t* next_number)
    : options_(options),
      image_(image),
      slices_(slices),
      name_(std::move(name)),
      set_(state.set),
      next_number_(next_number),
      epoch_(state.epoch),
      target_epoch_(state.epoch),
      matches_(image, regexes) {}

bool ConsumerGroup::Restore(uint64_t number, MemberRecord record, absl::Duration now) {
  if (record.epoch > epoch_) return false;  // the group's epoch is stored before any member gets it
  ConsumerMember* const member = roster_.Add(number, std::move(record));
  if (member == nullptr) return false;
  member->unstored_epoch = epoch_;
  SetDeadlines(member, now);
  target_outdated_ = rights_changed_ = true;
  return true;
}

ConsumerMember* ConsumerGroup::Admit(MemberProfile profile) {
  if (roster_.size() >= static_cast<size_t>(options_->consumer_groups.max_size)) return nullptr;
  ConsumerMember* const member = roster_.Add((*next_number_)++, {std::move(profile), set_});
  member->changed = true;
  events_.push_back(
      {.kind = "member joined", .detail = absl::StrCat("member ", member->id(), " at ", member->facts.client_host)});
  RaiseEpoch();
  return member;
}

void ConsumerGroup::Update(ConsumerMember* member, MemberProfile profile) {
  if (profile.subscription != member->subscription) RaiseEpoch();
  if (options_->authorizer &&
      (profile.principal != member->principal || profile.facts.client_host != member->facts.client_host)) {
    target_outdated_ = rights_changed_ = true;
    next_assignment_ = -absl::InfiniteDuration();  // G8: its target was computed for other rights
  }
  member->changed |= std::exchange(member->away, false);
  member->rejoin_by = absl::InfiniteDuration();
  roster_.SetProfile(member, std::move(profile));
}

void ConsumerGroup::Reconcile(ConsumerMember* member, int32_t shown_epoch, const Partitions* owned,
                              absl::Duration now) {
  AssignIfDue(now);
  // G8 cannot wait for the next target.
  if (rights_changed_ && DropForbiddenTopics(*options_, *image_, member))
    PublishTarget(/*changed=*/true, /*current=*/false);
  if (owned != nullptr) roster_.Release(member, *owned);
  if (member->epoch != target_epoch_) Roster::Revoke(member);
  if (owned != nullptr) roster_.Release(member, *owned);  // it may never have taken them
  if (!member->revoking.empty()) return;
  if (member->epoch != target_epoch_) {
    member->previous_epoch = member->epoch == 0 ? target_epoch_ : std::max(member->previous_epoch, shown_epoch);
    member->epoch = target_epoch_;
  }
  roster_.Grant(member);
}

bool ConsumerGroup::Finish(ConsumerMember* member, absl::Duration now) {
  SetDeadlines(member, now);
  if (!std::exchange(member->changed, false)) return true;
  std::string record = EncodeMember(*member);
  if (record.size() > kMaxMemberBytes) {
    Remove(member, "its subscription and assignment are too large to store");
    return false;
  }
  unsaved_.push_back({member->number, std::move(record)});
  return true;
}

void ConsumerGroup::SetDeadlines(ConsumerMember* member, absl::Duration now) {
  member->expires = now + (member->classic() ? member->facts.session_timeout : settings().session_timeout);
  if (!member->revoking.empty()) {
    // A classic member needs a SyncGroup and a JoinGroup for it.
    const absl::Duration timeout = member->facts.rebalance_timeout * (member->classic() ? 2 : 1);
    member->revoke_by = std::min(member->revoke_by, now + timeout);
  }
  first_deadline_ = std::min(first_deadline_, FirstDeadline(*member));
}

void ConsumerGroup::Remove(ConsumerMember* member, const char* cause) {
  events_.push_back({.kind = absl::StrCat("member removed (", cause, ")"),
                     .detail = absl::StrCat("member ", member->id(), " at ", member->facts.client_host)});
  unsaved_.push_back({member->number, std::nullopt});
  roster_.Remove(member);
  RaiseEpoch();
}

void ConsumerGroup::RaiseEpoch() {
  ++epoch_;
  target_outdated_ = roster_.size() > 0;
  if (target_outdated_) return;
  target_epoch_ = epoch_;
  computation_ = nullptr;
  matches_.Prune(roster_);
}

void ConsumerGroup::AssignIfDue(absl::Duration now) {
  if (!assigning()) {
    if (!target_outdated_ || now < next_assignment_) return;
    target_outdated_ = false;
    next_assignment_ = now + settings().assignment_interval;
    computation_ = std::make_unique<TargetComputation>(options_, image_, &matches_, &roster_);
    computation_epoch_ = epoch_;
  }
  // A change does not restart the computation, or a busy group would never get a target.
  if (!slices_->Run([this](size_t* work) { return computation_->Step(work); })) return;
  const bool changed = std::exchange(computation_, nullptr)->Apply();
  if (!target_outdated_) rights_changed_ = false;
  PublishTarget(changed, /*current=*/!target_outdated_ || epoch_ == computation_epoch_);
  if (!changed) return;
  events_.push_back({.kind = "target assignment changed",
                     .detail = absl::StrCat("epoch ", target_epoch_, ", ", roster_.size(), " members, assignor ",
                                            ChooseAssignor(*options_, roster_))});
}

void ConsumerGroup::PublishTarget(bool changed, bool current) {
  if (changed && epoch_ == target_epoch_) ++epoch_;
  target_epoch_ = epoch_;
  if (!current) ++epoch_;
}

ErrorCode ConsumerGroup::MayCommit(const Commit& commit) {
  const bool anonymous = commit.admission && commit.member.member_id.empty() && !commit.member.instance_id;
  if (commit.generation < 0 && (anonymous || roster_.size() == 0)) return ErrorCode::kNone;
  ConsumerMember* const member = roster_.Find(commit.member.member_id);
  if (member == nullptr) {
    // A replaced classic member would answer UNKNOWN_MEMBER_ID by replacing its successor.
    const bool replaced = roster_.FindStatic(commit.member.instance_id) != nullptr;
    return replaced ? ErrorCode::kFencedInstanceId : ErrorCode::kUnknownMemberId;
  }
  if (!member->classic() && !commit.knows_member_epochs) return ErrorCode::kUnsupportedVersion;
  member->Recall(commit.generation);
  if (member->away || commit.generation > member->epoch) return StaleEpochError(*member);
  if (commit.generation == member->epoch) return ErrorCode::kNone;
  for (const Commit::Topic& topic : commit.topics) {
    for (const Commit::Partition& partition : topic.partitions) {  // G4
      if (partition.error != ErrorCode::kNone) continue;
      if (!member->HasHeldSince({topic.id, partition.partition}, commit.generation)) return StaleEpochError(*member);
    }
  }
  return ErrorCode::kNone;
}

ErrorCode ConsumerGroup::MayFetch(std::string_view member_id, int32_t epoch) {
  ConsumerMember* const member = roster_.Find(member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  member->Recall(epoch);
  return epoch == member->epoch ? ErrorCode::kNone : StaleEpochError(*member);
}

void ConsumerGroup::OnImage(const cluster::ImageDelta& delta) {
  matches_.OnTopics(delta.topics);
  if (delta.acls) {  // G8
    next_assignment_ = -absl::InfiniteDuration();
    rights_changed_ = true;
  }
  if (target_outdated_) return;
  target_outdated_ = std::ranges::any_of(roster_.all(), [&delta](const auto& entry) {
    const Subscription& subscription = entry.second.subscription;
    return delta.acls || (!delta.topics.empty() && !subscription.regex.empty()) ||
           ShareATopic(delta.topics, subscription.topics);
  });
}

void ConsumerGroup::ExpireBy(std::string_view member_id, absl::Duration deadline) {
  ConsumerMember* const member = roster_.Find(member_id);
  if (member == nullptr) return;
  member->expires = std::min(member->expires, deadline);
  first_deadline_ = std::min(first_deadline_, deadline);
}

void ConsumerGroup::Tick(absl::Duration now) {
  first_deadline_ = absl::InfiniteDuration();
  for (auto it = roster_.all().begin(); it != roster_.all().end();) {
    ConsumerMember& member = (it++)->second;
    if (member.expires <= now) {
      Remove(&member, "session timed out");
    } else if (member.revoke_by <= now) {
      Remove(&member, "partitions not revoked within the rebalance timeout");
    } else if (member.rejoin_by <= now) {
      Remove(&member, "no JoinGroup or SyncGroup within the rebalance timeout");
    } else {
      first_deadline_ = std::min(first_deadline_, FirstDeadline(member));
    }
  }
  AssignIfDue(now);
}

absl::Duration ConsumerGroup::next_tick() const {
  return target_outdated_ && !assigning() ? std::min(first_deadline_, next_assignment_) : first_deadline_;
}

bool ConsumerGroup::HasReachedTarget(const ConsumerMember& member) const {
  return std::max(member.epoch, member.unstored_epoch) == target_epoch_ && member.revoking.empty() &&
         member.assigned.size() == member.target.size();
}

std::set<std::string> ConsumerGroup::SubscribedTopics() const {
  std::set<std::string> topics;
  std::set<std::string_view> regexes;
  const Subscription* last = nullptr;
  for (const auto& [number, member] : roster_.all()) {
    if (last != nullptr && *last == member.subscription) continue;
    last = &member.subscription;
    topics.insert(last->topics.begin(), last->topics.end());
    if (regexes.insert(last->regex).second) matches_.AddPossibleMatches(last->regex, &topics);
  }
  return topics;
}

bool ConsumerGroup::stable() const {
  return epoch_ == target_epoch_ &&
         std::ranges::all_of(roster_.all(), [this](const auto& entry) { return HasReachedTarget(entry.second); });
}

std::string_view ConsumerGroup::state_name() const {
  if (roster_.size() == 0) return "Empty";
  if (epoch_ > target_epoch_) return "Assigning";
  return stable() ? "Stable" : "Reconciling";
}

void ConsumerGroup::CheckInvariants() const {
  roster_.CheckInvariants();
  SYNOD_CHECK(target_epoch_ == epoch_ || target_outdated_ || assigning())
      << name_ << ": no target is due for epoch " << epoch_;
  SYNOD_CHECK(unsaved_.empty()) << name_;
  for (const auto& [number, member] : roster_.all()) {
    SYNOD_CHECK_EQ(member.set, set_) << member.id();
    SYNOD_CHECK_LE(member.epoch, target_epoch_) << member.id();
    SYNOD_CHECK(!member.changed) << member.id() << " has a change that will not be stored (G2)";
    SYNOD_CHECK(member.expires != absl::InfiniteDuration()) << member.id();
    SYNOD_CHECK_EQ(member.revoking.empty(), member.revoke_by == absl::InfiniteDuration()) << member.id();
    SYNOD_CHECK_LE(first_deadline_, FirstDeadline(member)) << member.id();
  }
}

}  // namespace synod::broker::group
