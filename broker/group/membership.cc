#include "broker/group/membership.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/group/budget.h"
#include "broker/group/consumer/classic_members.h"
#include "broker/group/consumer/conversion.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::group {

// What the consumer groups of one broker share. It lives as long as any of its groups.
struct SharedAssignment {
  explicit SharedAssignment(Executor* loop) : slices(loop) {}
  WorkSlices slices;
  RegexCache regexes;
};

namespace {

std::shared_ptr<SharedAssignment> SharedAssignmentOf(const GroupWorld* world) {
  if (std::shared_ptr<SharedAssignment> existing = world->assignment.lock()) return existing;
  auto created = std::make_shared<SharedAssignment>(world->executor);
  world->assignment = created;
  return created;
}

// Answers in a turn of the loop of its own: the connection may then begin the next request while the state is whole.
template <typename Answer>
absl::AnyInvocable<void(Answer)> Later(Executor* executor, absl::AnyInvocable<void(Answer)> reply) {
  return [executor, reply = std::move(reply)](Answer answer) mutable {
    executor->Post([reply = std::move(reply), answer = std::move(answer)]() mutable { reply(std::move(answer)); });
  };
}

uint64_t BytesOfFacts(const MemberFacts& facts) {
  uint64_t bytes = kZnodeBytes + facts.identity.member_id.size() + facts.identity.instance_id.value_or("").size() +
                   facts.client_id.size() + facts.assignment.size();
  for (const Protocol& protocol : facts.protocols) bytes += protocol.name.size() + protocol.metadata.size();
  return bytes;
}

uint64_t BytesOfRecord(const MemberRecord& member) {
  constexpr uint64_t kGrantBytes = 4;
  uint64_t bytes = BytesOfFacts(member.facts) + member.rack.size() + member.subscription.regex.size() +
                   kGrantBytes * (member.assigned.size() + member.revoking.size());
  for (const std::string& topic : member.subscription.topics) bytes += topic.size() + sizeof(TopicId);
  return bytes;
}

}  // namespace

Membership::Membership(const GroupWorld* world, std::string name, Owner owner, StoredGroup* stored)
    : world_(world),
      shared_(SharedAssignmentOf(world)),
      name_(std::move(name)),
      owner_(std::move(owner)),
      parts_(std::move(stored->parts)),
      journal_(owner_.write, [this](ErrorCode error, bool wrote) {
        if (ended()) return;
        if (error != ErrorCode::kNone) return owner_.on_write_failed();
        if (wrote) owner_.on_stored();
        Settle();
      }) {
  if (!stored->members.empty()) next_number_ = stored->members.rbegin()->first + 1;
  if (stored->consumer) {
    LoadConsumer(*stored->consumer, stored);
    return;
  }
  for (const auto& [number, record] : stored->members) SaveMember({number});  // left by a conversion
  Generation generation = stored->generation ? *std::move(stored->generation) : Generation();
  // A generation from before a restore: its members may have had later ones, so all of them rejoin (K13).
  if (const int32_t floor = world_->image->history().CounterFloor(); stored->generation && generation.number < floor) {
    generation = {
        .number = floor,
        .protocol_type = generation.protocol_type,
        .empty_since_ms = generation.members.empty() ? generation.empty_since_ms : world_->clock->WallMillis()};
  }
  empty_since_ms_ = generation.empty_since_ms;
  StartClassic(std::move(generation));
}

void Membership::LoadConsumer(ConsumerState state, StoredGroup* stored) {
  next_number_ = std::max(next_number_, state.set + 1);
  stored_epoch_ = state.epoch;
  empty_since_ms_ = state.empty_since_ms;
  // After a restore its members may hold other partitions than are stored, so all of them rejoin (K13).
  if (const cluster::ImageHistory& history = world_->image->history(); state.history != history.id)
    state = {std::max(state.epoch + 1, history.CounterFloor()), next_number_++};
  StartConsumer(state);
  for (auto& [number, record] : stored->members) {
    if (!record || record->set != state.set || !consumer_->Restore(number, *std::move(record), now()))
      SaveMember({number});
  }
}

RemainingTimeouts Membership::SilentMembers() const {
  RemainingTimeouts remaining;
  for (const auto& [id, expires] : silent_) remaining[id] = std::max(expires - now(), absl::ZeroDuration());
  return remaining;
}

void Membership::ResumeTimeouts(const RemainingTimeouts& remaining) {
  for (const auto& [id, left] : remaining)
    classic_ ? classic_->ExpireBy(id, now() + left) : consumer_->ExpireBy(id, now() + left);
  if (classic_) {
    for (const auto& [id, member] : classic_->members().by_id()) silent_[id] = member.expires;
  } else {
    for (const auto& [number, member] : consumer_->roster().all()) silent_[member.id()] = member.expires;
  }
}

void Membership::StartConsumer(const ConsumerState& state) {
  consumer_ = std::make_unique<ConsumerGroup>(world_->options, world_->image, &shared_->slices, &shared_->regexes,
                                              name_, state, &next_number_);
}

void Membership::StartClassic(Generation generation) {
  consumer_ = nullptr;
  classic_ = std::make_shared<Group>(world_->options, world_->random, std::move(generation), now());
  classic_->SetGenerationFloor(world_->image->history().CounterFloor());
}

// The members are written as a new set, which counts only once the state names it (G9).
absl::Status Membership::BecomeConsumer() {
  const ConsumerState state{std::max({classic_->generation(), world_->image->history().CounterFloor(), 1}),
                            next_number_++};
  SYNOD_ASSIGN_OR_RETURN(std::vector<MemberRecord> members,
                         ToConsumerMembers(*world_->options, *world_->image, *classic_, state));
  std::exchange(classic_, nullptr)->End(ErrorCode::kRebalanceInProgress);
  StartConsumer(state);
  for (MemberRecord& member : members) {
    SaveMember({next_number_, EncodeMember(member)});
    const bool added = consumer_->Restore(next_number_++, std::move(member), now());
    SYNOD_CHECK(added);
  }
  stored_epoch_ = 0;
  if (!members.empty())
    world_->events->Add({"group " + name_, "converted to a consumer group", absl::StrCat(members.size(), " members")});
  return absl::OkStatus();
}

// The journal is idle, so the classic group's writes overtake nothing.
void Membership::BecomeClassic() {
  for (const auto& [number, member] : consumer_->roster().all()) retired_.push_back(number);
  world_->events->Add(
      {"group " + name_, "converted to a classic group", absl::StrCat(consumer_->roster().size(), " members")});
  StartClassic(ToGeneration(*consumer_));
  classic_->MarkUnsaved();
  SaveClassic(*classic_->TakeUnsaved());
}

// ---- requests ----

template <typename Answer>
void Membership::ReplyWhenStored(Answer answer, bool confirm, absl::AnyInvocable<void(Answer)> reply) {
  if (consumer_) SaveConsumer();
  slots::WriteQueue::Done done = [answer = std::move(answer),
                                  reply = Later(world_->executor, std::move(reply))](ErrorCode error) mutable {
    reply(error == ErrorCode::kNone ? std::move(answer) : Answer{error});
  };
  confirm ? journal_.WhenConfirmed(std::move(done)) : journal_.WhenDurable(std::move(done));
  Settle();
}

void Membership::Join(JoinRequest request, JoinReply reply) {
  silent_.erase(request.member.member_id);
  if (consumer_ && !empty()) {
    return ReplyWhenStored(ApplyJoin(consumer_.get(), std::move(request), world_->random, now()), /*confirm=*/true,
                           std::move(reply));
  }
  if (consumer_ && !journal_.idle()) {
    return journal_.WhenDurable([this, request = std::move(request), reply = std::move(reply)](ErrorCode) mutable {
      Join(std::move(request), std::move(reply));
    });
  }
  if (consumer_) BecomeClassic();
  classic_->Join(std::move(request), now(), Later(world_->executor, std::move(reply)));
  Settle();
}

void Membership::Sync(SyncRequest request, SyncReply reply) {
  silent_.erase(request.member.member_id);
  if (consumer_) return ReplyWhenStored(ApplySync(consumer_.get(), request, now()), /*confirm=*/true, std::move(reply));
  classic_->Sync(std::move(request), now(), Later(world_->executor, std::move(reply)));
  Settle();
}

ErrorCode Membership::Heartbeat(const MemberIdentity& member, int32_t generation) {
  silent_.erase(member.member_id);
  if (classic_) return classic_->Heartbeat(member, generation, now());
  const ErrorCode error = ApplyHeartbeat(consumer_.get(), member, generation, now());
  SetTimer();
  return error;
}

std::vector<ErrorCode> Membership::Leave(const std::vector<MemberIdentity>& members) {
  std::vector<ErrorCode> errors;
  errors.reserve(members.size());
  for (const MemberIdentity& member : members) {
    errors.push_back(classic_ ? classic_->Leave(member, now()) : ApplyLeave(consumer_.get(), member));
    Settle();
  }
  return errors;
}

void Membership::Heartbeat(ConsumerHeartbeat request, HeartbeatReply reply) {
  silent_.erase(request.member.member_id);
  if (request.epoch == kJoinEpoch && request.member.member_id.empty())
    request.member.member_id = NewMemberId({.client_id = "member"}, world_->random);
  const Roster nobody;
  std::optional<HeartbeatAnswer> answer =
      ended() ? HeartbeatAnswer{ended_with_}
              : CheckHeartbeat(*world_->options, consumer_ ? consumer_->roster() : nobody, request);
  if (answer) return Later(world_->executor, std::move(reply))(*std::move(answer));
  if (classic_ && request.epoch != kJoinEpoch) {
    // Kafka's GROUP_ID_NOT_FOUND would be fatal to a member whose group was converted or lost while it was cut off.
    answer = {ErrorCode::kUnknownMemberId, "the member is not in the group; it must rejoin"};
  } else if (const absl::Status status = classic_ ? BecomeConsumer() : absl::OkStatus(); !status.ok()) {
    answer = {ErrorCode::kGroupIdNotFound, std::string(status.message())};
  } else {
    answer = ApplyHeartbeat(consumer_.get(), request, now());
  }
  // A former coordinator must neither fence a member nor hand out what its successor has revoked (G1, G6).
  const bool confirm = answer->error != ErrorCode::kNone || answer->assignment.has_value();
  ReplyWhenStored(*std::move(answer), confirm, std::move(reply));
}

ErrorCode Membership::MayCommit(const Commit& commit) {
  if (consumer_) return consumer_->MayCommit(commit);
  silent_.erase(commit.member.member_id);
  return commit.admission ? classic_->MayCommitInTransaction(commit.member, commit.generation, now())
                          : classic_->MayCommit(commit.member, commit.generation, now());
}

ErrorCode Membership::MayFetch(const std::string& member_id, int32_t epoch) {
  return consumer_ ? consumer_->MayFetch(member_id, epoch) : ErrorCode::kNone;
}

void Membership::OnImage(const cluster::ImageDelta& delta) {
  if (!consumer_) return;
  consumer_->OnImage(delta);
  SetTimer();
}

void Membership::End(ErrorCode error) {
  if (ended()) return;
  if (consumer_) StartClassic({});
  ended_with_ = error;
  silent_.clear();
  classic_->End(error);
  journal_.Fail(error);
}

std::optional<std::set<std::string>> Membership::SubscribedTopics() const {
  return classic_ ? classic_->SubscribedTopics() : consumer_->SubscribedTopics();
}

// ---- storing ----

void Membership::Settle() {
  for (LogEvent& event : classic_ ? classic_->TakeEvents() : consumer_->TakeEvents()) {
    event.subject = "group " + name_;
    world_->events->Add(event);
  }
  if (consumer_) {
    SaveConsumer();
    if (journal_.idle() && ShouldBecomeClassic(*consumer_)) BecomeClassic();
  } else if (std::optional<Generation> generation = classic_->TakeUnsaved()) {
    SaveClassic(*std::move(generation));
  }
  journal_.Flush();
  SetTimer();
  if (consumer_ && consumer_->assigning()) AwaitSlice();
}

void Membership::SaveClassic(Generation generation) {
  empty_since_ms_ = generation.empty_since_ms = generation.members.empty() ? world_->clock->WallMillis() : 0;
  const size_t members = generation.members.size();
  std::string state = EncodeForStorage(std::move(generation));
  auto first_error = std::make_shared<ErrorCode>(ErrorCode::kNone);
  StateParts::Plan plan;
  if (state.size() > kMaxStateBytes) {
    SLOG_WARN_LIMITED(
        "group {}: the subscriptions and assignments of its {} members take {} bytes, and the limit is {}: split the "
        "group, or subscribe to fewer topics",
        name_, members, state.size(), kMaxStateBytes);
    *first_error = ErrorCode::kGroupMaxSizeReached;
  } else {
    plan = parts_.Replace(name_, std::move(state));
  }
  // When the ensemble does not take a part, the queue also fails the writes behind it: the old state stays whole.
  for (cluster::Write& part : plan.parts) {
    owner_.write(
        {std::move(part)},
        [first_error](ErrorCode error) {
          if (*first_error == ErrorCode::kNone) *first_error = error;
        },
        0);
  }
  // Queued even if it is empty, because Group::Saved is called in the order of the saves.
  owner_.write(
      std::move(plan.last),
      [this, first_error, saved = classic_, deleted = std::move(plan.deleted_sets)](ErrorCode error) {
        if (error == ErrorCode::kNone) parts_.OnDeleted(deleted);
        if (*first_error != ErrorCode::kNone) error = *first_error;
        saved->Saved(error, now());
        if (error == ErrorCode::kNone && !ended()) {
          DeleteRetired();
          owner_.on_stored();
        }
        Settle();
      },
      plan.deleted_nodes);
}

void Membership::SaveConsumer() {
  if (consumer_->epoch() != stored_epoch_) SaveConsumerState();
  for (ConsumerGroup::Unsaved& member : consumer_->TakeUnsaved()) SaveMember(std::move(member));
}

void Membership::SaveConsumerState() {
  stored_epoch_ = consumer_->epoch();
  empty_since_ms_ = empty() ? world_->clock->WallMillis() : 0;
  StateParts::Plan plan = parts_.Replace(
      name_, EncodeConsumerState({stored_epoch_, consumer_->set(), empty_since_ms_, world_->image->history().id}));
  // The journal may split them, so the state comes before the deletion of a classic state's parts.
  journal_.Append(std::move(plan.last.back()));
  plan.last.pop_back();
  for (cluster::Write& write : plan.last) journal_.Append(std::move(write), plan.deleted_nodes / plan.last.size());
  parts_.OnDeleted(plan.deleted_sets);
  DeleteRetired();
}

void Membership::SaveMember(ConsumerGroup::Unsaved member) {
  std::string path = absl::StrCat(MembersPath(name_), "/", member.number);
  if (!member.record) return journal_.Append(cluster::Write::DeleteTree(std::move(path)), 1);
  cluster::Write write = cluster::Write::Put(std::move(path), *std::move(member.record));
  write.make_parents = true;
  journal_.Append(std::move(write));
}

void Membership::DeleteRetired() {
  for (const uint64_t number : std::exchange(retired_, {})) SaveMember({number});
}

void Membership::SetTimer() {
  const absl::Duration next = classic_ ? classic_->next_tick() : consumer_->next_tick();
  if (next >= timer_at_) return;  // heartbeats only postpone it; the timer is set again when it fires
  timer_at_ = next;
  world_->executor->PostAfter(std::max(next - now(), absl::ZeroDuration()), scope_.Bind([this, next] {
    if (timer_at_ != next) return;
    timer_at_ = absl::InfiniteDuration();
    classic_ ? classic_->Tick(now()) : consumer_->Tick(now());
    Settle();
  }));
}

void Membership::AwaitSlice() {
  if (std::exchange(awaits_slice_, true)) return;
  shared_->slices.Await(scope_.Bind([this] {
    awaits_slice_ = false;
    if (consumer_) consumer_->AssignIfDue(now());
    Settle();
  }));
}

uint64_t Membership::StoredBytes() const {
  uint64_t bytes = 0;
  if (classic() != nullptr) {
    for (const auto& [id, member] : classic()->members().by_id()) bytes += BytesOfFacts(member.facts);
  } else {
    for (const auto& [number, member] : consumer()->roster().all()) bytes += BytesOfRecord(member);
  }
  return bytes;
}

void Membership::CheckInvariants(bool writing) const {
  SYNOD_CHECK((classic_ == nullptr) != (consumer_ == nullptr)) << name_;
  SYNOD_CHECK_EQ(ended(), ended_with_ != ErrorCode::kNone) << name_;
  journal_.CheckInvariants();
  SYNOD_CHECK(writing || journal_.idle()) << name_;
  if (classic_) {
    classic_->CheckInvariants();
    SYNOD_CHECK(writing || !classic_->saving()) << name_;
  } else {
    consumer_->CheckInvariants();
    SYNOD_CHECK(awaits_slice_ || !consumer_->assigning()) << name_;
    SYNOD_CHECK_EQ(stored_epoch_, consumer_->epoch()) << name_;
  }
  SYNOD_CHECK_LE(timer_at_, classic_ ? classic_->next_tick() : consumer_->next_tick()) << name_;
}

}  // namespace synod::broker::group
