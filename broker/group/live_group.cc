#include "broker/group/live_group.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/group/subscription.h"
#include "coordinator/base/log.h"

namespace synod::broker::group {
namespace {

// Writes of one step of a large commit. A partition takes four at most: its topic's two, offset, details.
// It may also delete pending offsets.
constexpr size_t kStepWrites = WriteQueue::kMaxWrites - 4 - PendingOffsets::kProducersMax;
constexpr size_t kStepBytes = cluster::Store::kMaxBytes / 4;

Group MakeGroup(const GroupWorld* world, std::optional<Generation>& stored) {
  if (!stored) return Group(world->options, world->random);
  // A generation from before a restore: its members may have had later ones, so all of them rejoin (K13).
  if (const int32_t floor = world->image->history().CounterFloor(); stored->number < floor) {
    if (!stored->members.empty()) stored->empty_since_ms = world->clock->WallMillis();
    stored->number = floor;
    stored->members.clear();
    stored->leader.clear();
    stored->protocol.clear();
  }
  return Group(world->options, world->random, *stored, world->clock->Monotonic());
}

// The topic as it lives now; null: there is none, or it is about to go.
const cluster::TopicInfo* Living(const cluster::ClusterImage& image, const std::string& topic) {
  const cluster::TopicInfo* const info = image.topic(topic);
  return info == nullptr || info->deleting ? nullptr : info;
}

PendingOffsets::Pending PendingOf(const Commit& commit, const Commit::Topic& topic,
                                  const Commit::Partition& partition) {
  return {commit.admission->transaction, {topic.name, partition.partition}, topic.id, partition.value, partition.order};
}

ErrorCode FirstError(const Commit& commit) {
  for (const Commit::Topic& topic : commit.topics) {
    for (const Commit::Partition& partition : topic.partitions) {
      if (partition.error != ErrorCode::kNone) return partition.error;
    }
  }
  return ErrorCode::kNone;
}

// Answers in a turn of the loop of its own: the connection may then begin the next request while the state is whole.
template <typename Answer>
absl::AnyInvocable<void(Answer)> Later(Executor* executor, absl::AnyInvocable<void(Answer)> reply) {
  return [executor, reply = std::move(reply)](Answer answer) mutable {
    executor->Post([reply = std::move(reply), answer = std::move(answer)]() mutable { reply(std::move(answer)); });
  };
}

}  // namespace

LiveGroup::LiveGroup(const GroupWorld* world, std::string name, SlotClaim claim, StoredGroup stored)
    : world_(world),
      name_(std::move(name)),
      claim_(claim),
      group_(MakeGroup(world, stored.generation)),
      offsets_(std::move(stored.offsets)),
      parts_(std::move(stored.parts)),
      empty_since_ms_(stored.generation ? stored.generation->empty_since_ms : 0) {
  group_.SetGenerationFloor(world->image->history().CounterFloor());
}

void LiveGroup::Begin() {
  LookAtTopics();
  SetTimer();
}

void LiveGroup::Write(std::vector<cluster::Write> writes, WriteQueue::Done done, size_t removes) {
  ++open_writes_;
  world_->queue->Add(
      claim_, std::move(writes),
      [self = shared_from_this(), done = std::move(done)](ErrorCode error) mutable {
        --self->open_writes_;
        done(error);
      },
      removes);
}

void LiveGroup::Settle() {
  for (LogEvent& event : group_.TakeEvents()) {
    event.subject = "group " + name_;
    world_->events->Add(event);
  }
  if (std::optional<Generation> stored = group_.TakeUnsaved()) {
    empty_since_ms_ = stored->members.empty() ? world_->clock->WallMillis() : 0;
    stored->empty_since_ms = empty_since_ms_;
    Save(*std::move(stored));
  }
  SetTimer();
}

void LiveGroup::Save(Generation generation) {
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
    Write({std::move(part)}, [first_error](ErrorCode error) {
      if (*first_error == ErrorCode::kNone) *first_error = error;
    });
  }
  // Queued even if it is empty, because Group::Saved is called in the order of the saves.
  Write(
      std::move(plan.last),
      [this, first_error, deleted = std::move(plan.deleted_sets)](ErrorCode error) {
        if (error == ErrorCode::kNone) parts_.OnDeleted(deleted);
        group_.Saved(*first_error == ErrorCode::kNone ? error : *first_error, now());
        Settle();
      },
      plan.deleted_nodes);
}

void LiveGroup::SetTimer() {
  const absl::Duration next = group_.next_tick();
  if (next >= timer_at_) return;  // heartbeats only move it away: then the timer looks, and is set again
  timer_at_ = next;
  world_->executor->PostAfter(std::max(next - now(), absl::ZeroDuration()), [weak = weak_from_this(), next] {
    const auto self = weak.lock();
    if (self == nullptr || self->timer_at_ != next) return;
    self->timer_at_ = absl::InfiniteDuration();
    self->group_.Tick(self->now());
    self->Settle();
  });
}

void LiveGroup::Join(JoinRequest request, JoinReply reply) {
  group_.Join(std::move(request), now(), Later<JoinAnswer>(world_->executor, std::move(reply)));
  Settle();
}

void LiveGroup::Sync(SyncRequest request, SyncReply reply) {
  group_.Sync(std::move(request), now(), Later<SyncAnswer>(world_->executor, std::move(reply)));
  Settle();
}

ErrorCode LiveGroup::Heartbeat(const MemberIdentity& member, int32_t generation) {
  return group_.Heartbeat(member, generation, now());
}

std::vector<ErrorCode> LiveGroup::Leave(const std::vector<MemberIdentity>& members) {
  std::vector<ErrorCode> errors;
  for (const MemberIdentity& member : members) {
    errors.push_back(group_.Leave(member, now()));
    Settle();
  }
  return errors;
}

// ---- offsets ----

struct LiveGroup::OpenCommit {
  Commit commit;
  CommitReply reply;
  int32_t open = 0;  // steps
  // At the end of a transaction: the topics whose pending offsets of this producer are deleted instead of committed.
  int64_t producer_id = -1;
  std::set<TopicId> dropped = {};
};

ErrorCode LiveGroup::CheckOffset(const cluster::TopicInfo* info, const Commit::Partition& partition) const {
  if (info == nullptr || partition.partition < 0 || static_cast<size_t>(partition.partition) >= info->partitions.size())
    return ErrorCode::kUnknownTopicOrPartition;
  if (partition.value.metadata.size() > static_cast<size_t>(world_->options->offset_metadata_max_bytes))
    return ErrorCode::kOffsetMetadataTooLarge;
  return ErrorCode::kNone;
}

void LiveGroup::CommitOffsets(Commit commit, CommitReply reply) {
  const bool transactional = commit.admission.has_value();
  const ErrorCode refusal = transactional ? group_.MayCommitInTransaction(commit.member, commit.generation, now())
                                          : group_.MayCommit(commit.member, commit.generation, now());
  for (Commit::Topic& topic : commit.topics) {
    const cluster::TopicInfo* const info = Living(*world_->image, topic.name);
    if (info != nullptr) topic.id = info->id;
    for (Commit::Partition& partition : topic.partitions)
      partition.error = refusal != ErrorCode::kNone ? refusal : CheckOffset(info, partition);
  }
  WriteCommit(std::make_shared<OpenCommit>(OpenCommit{std::move(commit), std::move(reply)}));
  if (transactional) world_->queue->Hurry();
}

void LiveGroup::EndTransaction(TransactionKey transaction, bool commit, absl::AnyInvocable<void(ErrorCode)> reply) {
  if (group_.state() == GroupState::kDead) return reply(ErrorCode::kCoordinatorNotAvailable);
  std::optional<std::vector<PendingOffsets::Pending>> offsets = offsets_.pending().Of(transaction);
  if (!offsets) {
    Write({}, [this, transaction, commit, reply = std::move(reply)](ErrorCode error) mutable {
      error == ErrorCode::kNone ? EndTransaction(transaction, commit, std::move(reply)) : reply(error);
    });
  } else if (offsets->empty()) {
    Write({}, std::move(reply));  // a former owner of the slot would not know the offsets
  } else {
    auto open = std::make_shared<OpenCommit>();
    open->reply = [reply = std::move(reply)](const Commit& written) mutable { reply(FirstError(written)); };
    open->producer_id = transaction.producer_id;
    for (PendingOffsets::Pending& pending : *offsets) {
      const cluster::TopicInfo* const info = world_->image->topic(pending.partition.topic);
      const bool deleted = info == nullptr ? world_->image->deleted(pending.topic_id) : info->id != pending.topic_id;
      if (!commit || deleted) open->dropped.insert(pending.topic_id);
      open->commit.topics.push_back({pending.partition.topic, pending.topic_id});
      open->commit.topics.back().partitions.push_back(
          {.partition = pending.partition.partition, .value = std::move(pending.value), .order = pending.order});
    }
    WriteCommit(open);
  }
  world_->queue->Hurry();
}

void LiveGroup::StageOffset(const OpenCommit& open, const Commit::Topic& topic, Commit::Partition* partition,
                            std::vector<cluster::Write>* writes) {
  if (open.commit.admission) {
    PendingOffsets::Pending pending = PendingOf(open.commit, topic, *partition);
    if (std::optional<cluster::Write> write = offsets_.pending().Put(&pending)) {
      partition->order = pending.order;
      writes->push_back(*std::move(write));
    } else {
      partition->error = ErrorCode::kCoordinatorLoadInProgress;
    }
  } else if (open.dropped.contains(topic.id)) {
    writes->push_back(offsets_.pending().Remove({topic.name, partition->partition}, open.producer_id));
  } else {
    partition->value.commit_ms = world_->clock->WallMillis();
    offsets_.Stage(topic, partition, writes);
  }
}

void LiveGroup::WriteCommit(const std::shared_ptr<OpenCommit>& open) {
  std::vector<cluster::Write> writes;
  size_t bytes = 0;
  int32_t step = 0;
  const auto send = [&] {
    if (writes.empty()) return;
    if (const auto& admission = open->commit.admission)
      writes.push_back(cluster::Write::Check(admission->znode, admission->znode_version));
    ++open->open;
    Write(std::exchange(writes, {}),
          [this, open, step = step++](ErrorCode error) { SettleCommit(open.get(), step, error); });
    bytes = 0;
  };
  for (Commit::Topic& topic : open->commit.topics) {
    for (Commit::Partition& partition : topic.partitions) {
      size_t next = writes.size();
      if (partition.error == ErrorCode::kNone) StageOffset(*open, topic, &partition, &writes);
      if (partition.error != ErrorCode::kNone) continue;
      partition.step = step;
      for (; next < writes.size(); ++next) bytes += writes[next].path.size() + writes[next].data.size();
      if (writes.size() > kStepWrites || bytes > kStepBytes) send();
    }
  }
  send();
  if (open->open == 0) open->reply(open->commit);
}

void LiveGroup::SettleCommit(OpenCommit* open, int32_t step, ErrorCode error) {
  // Only the check of the transaction's znode can fail in a write of pending offsets.
  if (error == ErrorCode::kUnknownServerError)
    error = open->commit.admission ? ErrorCode::kConcurrentTransactions : Doubt();
  const bool done = error == ErrorCode::kNone;
  for (Commit::Topic& topic : open->commit.topics) {
    for (Commit::Partition& partition : topic.partitions) {
      if (partition.step != step) continue;
      partition.error = error;
      if (open->commit.admission) {
        offsets_.pending().SettlePut(PendingOf(open->commit, topic, partition), done);
      } else if (open->dropped.contains(topic.id)) {
        offsets_.pending().SettleRemoval({topic.name, partition.partition}, open->producer_id, done);
      } else {
        offsets_.Settle(topic, &partition, done);
      }
    }
  }
  if (--open->open == 0) open->reply(open->commit);
}

// Somebody else changed our znodes. Those who wait come again, and then the group is read anew.
ErrorCode LiveGroup::Doubt() {
  SLOG_WARN_LIMITED("group {}: its znodes were changed by another writer; reloading the group", name_);
  End(ErrorCode::kCoordinatorNotAvailable);
  standing_ = Standing::kDoubtful;
  return ErrorCode::kCoordinatorNotAvailable;
}

struct LiveGroup::OpenRemoval {
  std::vector<TopicPartition> partitions;
  std::vector<ErrorCode> errors;
  RemovalReply reply;
  int32_t open = 0;  // steps
};

void LiveGroup::RemoveOffsets(std::vector<TopicPartition> partitions, RemovalReply reply) {
  const bool is_empty = group_.members().empty();
  if (!is_empty && group_.protocol_type() != kConsumerProtocolType) return reply(ErrorCode::kNonEmptyGroup, {});
  const std::optional<std::set<std::string>> subscribed = group_.SubscribedTopics();
  std::vector<ErrorCode> errors;
  for (const TopicPartition& partition : partitions) {
    if (Living(*world_->image, partition.topic) == nullptr) {
      errors.push_back(ErrorCode::kUnknownTopicOrPartition);
    } else if (!is_empty && (!subscribed || subscribed->count(partition.topic) > 0)) {
      errors.push_back(ErrorCode::kGroupSubscribedToTopic);
    } else {
      errors.push_back(ErrorCode::kNone);
    }
  }
  Remove({std::move(partitions), std::move(errors), std::move(reply)});
}

void LiveGroup::Remove(OpenRemoval removal) {
  auto open = std::make_shared<OpenRemoval>(std::move(removal));
  std::vector<cluster::Write> writes;
  std::vector<size_t> step;  // indexes of its partitions
  const auto send = [&] {
    if (writes.empty()) return;
    ++open->open;
    const size_t nodes = writes.size();
    Write(
        std::exchange(writes, {}),
        [this, open, step = std::exchange(step, {})](ErrorCode error) {
          for (const size_t i : step) {
            open->errors[i] = error;
            offsets_.SettleRemoval(open->partitions[i], error == ErrorCode::kNone);
          }
          if (--open->open == 0 && open->reply) open->reply(ErrorCode::kNone, open->errors);
        },
        nodes);
  };
  for (size_t i = 0; i < open->partitions.size(); ++i) {
    if (open->errors[i] == ErrorCode::kNone && offsets_.StageRemoval(open->partitions[i], &writes)) step.push_back(i);
    if (writes.size() + 2 > WriteQueue::kMaxWrites) send();
  }
  send();
  if (open->open == 0 && open->reply) open->reply(ErrorCode::kNone, open->errors);
}

void LiveGroup::Delete(absl::AnyInvocable<void(ErrorCode)> reply) {
  if (group_.state() != GroupState::kEmpty || !offsets_.pending().empty()) {
    const bool is_dead = group_.state() == GroupState::kDead;
    return reply(is_dead ? ErrorCode::kCoordinatorNotAvailable : ErrorCode::kNonEmptyGroup);
  }
  group_.End(ErrorCode::kCoordinatorNotAvailable);
  struct Open {
    absl::AnyInvocable<void(ErrorCode)> reply;
    size_t steps = 0;
    ErrorCode error = ErrorCode::kNone;
  };
  std::vector<Offsets::Removal> removals = offsets_.RemoveGroup();
  auto open = std::make_shared<Open>(Open{std::move(reply), removals.size()});
  for (Offsets::Removal& removal : removals) {
    const auto done = [this, open](ErrorCode error) {
      if (error != ErrorCode::kNone) open->error = error;
      if (--open->steps > 0) return;
      standing_ = open->error == ErrorCode::kNone ? Standing::kDeleted : Standing::kDoubtful;
      open->reply(open->error);
    };
    Write(std::move(removal.writes), done, removal.nodes);
  }
}

void LiveGroup::LookAtTopics() {
  for (const std::string& topic : offsets_.Topics()) {
    // A deletion that was only asked for may not come about.
    const cluster::TopicInfo* const info = world_->image->topic(topic);
    // A topic that is missing without a tombstone may return (B9).
    if (info == nullptr && !world_->image->deleted(offsets_.IdOf(topic))) continue;
    std::vector<cluster::Write> writes;
    if (info != nullptr && offsets_.IsOf(topic, info->id, &writes)) {
      if (!writes.empty()) Write(std::move(writes), [](ErrorCode) {});
      continue;
    }
    for (Offsets::Removal& removal : offsets_.RemoveTopic(topic))
      Write(
          std::move(removal.writes), [](ErrorCode) {}, removal.nodes);
  }
}

void LiveGroup::Expire() {
  if (standing_ != Standing::kGood || open_writes_ > 0 || !exists() || !offsets_.pending().empty()) return;
  const int64_t retention_ms = absl::ToInt64Milliseconds(world_->options->offsets_retention);
  const int64_t expired_ms = world_->clock->WallMillis() - retention_ms;
  const bool is_empty = group_.state() == GroupState::kEmpty;
  if (!is_empty && group_.state() != GroupState::kStable) return;
  const std::optional<std::set<std::string>> subscribed = group_.SubscribedTopics();
  OpenRemoval removal;
  for (const Offsets::Line& line : offsets_.All()) {
    if (!is_empty && (!subscribed || subscribed->count(line.partition.topic) > 0)) continue;
    const int64_t needed_ms = std::max(line.value->commit_ms, is_empty ? empty_since_ms_ : 0);
    if (needed_ms <= expired_ms) removal.partitions.push_back(line.partition);
  }
  if (is_empty && removal.partitions.size() == offsets_.size()) {
    if (!group_.members().any_promised()) Delete([](ErrorCode) {});
    return;
  }
  removal.errors.resize(removal.partitions.size(), ErrorCode::kNone);
  if (!removal.partitions.empty()) Remove(std::move(removal));
}

void LiveGroup::End(ErrorCode error) { group_.End(error); }

}  // namespace synod::broker::group
