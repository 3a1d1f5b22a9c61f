#include "broker/links/offset_copier.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/numeric/int128.h"
#include "broker/cluster/maps.h"
#include "broker/slots/slot_lookup.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

constexpr absl::Duration kLocalEndsTimeout = absl::Seconds(2);

absl::int128 ProgressOf(const GroupReader::Group& group) {
  absl::int128 sum = 0;
  for (const auto& [name, committed] : group.offsets) sum += absl::int128(committed.offset) + 1;
  return sum;
}

// -1: the link has not written the group's offset.
int64_t CopiedOffsetOf(const group::LiveGroup* local, const TopicPartition& name) {
  const auto* const own = local == nullptr ? nullptr : local->offsets().Find(name.topic, name.partition);
  return own != nullptr && own->origin == group::CommittedOffset::Origin::kLink ? own->offset : -1;
}

// Fills in this cluster's side. False: the source has deleted the offset, and nothing here came from it.
bool CompareWithLocal(const group::LiveGroup* local, const TopicPartition& name, cluster::SeenOffset* seen) {
  using Reason = cluster::SeenOffset::Reason;
  const auto* const own = local == nullptr ? nullptr : local->offsets().Find(name.topic, name.partition);
  seen->here = own == nullptr ? -1 : std::max<int64_t>(own->offset, -1);
  if (seen->source < 0) {
    seen->reason = Reason::kDeleted;
    return CopiedOffsetOf(local, name) >= 0;
  }
  if (seen->here == seen->source) {
    seen->reason = Reason::kSame;
  } else if (local != nullptr && local->member_count() > 0) {
    seen->reason = Reason::kMembers;
  } else {
    seen->reason = seen->here < 0 ? Reason::kMissing : seen->here > seen->source ? Reason::kAhead : Reason::kBehind;
  }
  return true;
}

}  // namespace

void OffsetCopier::Run() {
  records_.FollowSlots();
  round_.link_version = context_.link().version;
  const auto follows = [this](const auto& entry) {
    return entry.second.link == context_.name && !entry.second.promoted;
  };
  if (context_.link().groups.empty() || std::ranges::none_of(context_.image->links().topics(), follows))
    return Record();
  for (int32_t slot = 0; slot < cluster::kGroupSlots; ++slot)
    round_.whole[static_cast<size_t>(slot)] = groups_->owned()->tenure(slot).has_value();
  reader_.Read(round_.whole, Then([this](GroupReader::Answers answers) { ReadSourceTopics(std::move(answers)); }));
}

// Only now, because the offsets may be those of another cluster, or of a topic that was created again meanwhile.
void OffsetCopier::ReadSourceTopics(GroupReader::Answers answers) {
  std::erase_if(answers, [this](const auto& entry) { return entry.second.link_version != round_.link_version; });
  std::set<std::string> names;
  const auto add_topics = [&names](const auto& groups) {
    for (const auto& [group, found] : groups) {
      for (const auto& [name, offset] : found.offsets) names.insert(name.topic);
    }
  };
  std::vector<BrokerId> prompt;
  for (const auto& [broker, answer] : answers) {
    add_topics(answer.groups);
    if (answer.whole && !answer.late) prompt.push_back(broker);
  }
  for (int32_t slot = 0; slot < cluster::kGroupSlots; ++slot) {
    if (const cluster::SeenGroups* const seen = records_.Find(slot)) add_topics(seen->groups);
  }
  auto read = [this, answers = std::move(answers),
               first = context_.source->brokers().empty()](const absl::StatusOr<SourceTopics>& topics) mutable {
    if (Failed(topics.status())) {
      round_.whole.reset();
      return Record();
    }
    if (first) Hurry();
    // The answers may lack topics that were selected meanwhile.
    if (context_.link().version != round_.link_version) round_.whole.reset();
    for (const auto& [broker, fault] : reader_.faults()) AddFault(fault);
    Choose(std::move(answers), *topics);
    ReadLocalEnds();
  };
  context_.source->ReadTopics(std::vector(names.begin(), names.end()), Then(std::move(read)),
                              prompt.empty() ? kNoBroker : prompt[++turn_ % prompt.size()]);
}

void OffsetCopier::Choose(GroupReader::Answers&& answers, const SourceTopics& topics) {
  for (const auto& [name, topic] : topics) {
    const cluster::LinkedTopic* const linked = context_.Following(name);
    if (topic.error != ErrorCode::kNone || (linked != nullptr && linked->IsReplacedBy(topic.id))) continue;
    if (FollowsOrWill(context_, name)) round_.topics.insert(name);
  }
  round_.read_ms = INT64_MAX;
  for (const auto& [broker, address] : context_.source->brokers()) {
    const GroupReader::Answer* const answer = cluster::Find(answers, broker);
    round_.whole &= answer != nullptr && answer->whole ? answer->slots : GroupSlots();
    if (answer != nullptr) round_.read_ms = std::min(round_.read_ms, answer->asked_ms);
  }
  for (auto& [broker, answer] : answers) {
    for (auto& [name, found] : answer.groups) {
      std::erase_if(found.offsets, [this](const auto& entry) { return !round_.topics.contains(entry.first.topic); });
      const auto [place, is_new] = round_.groups[slots::SlotOf(name)].try_emplace(name);
      SourceGroup& chosen = place->second;
      const bool refused = found.refused || (!is_new && chosen.refused);
      if (is_new || ProgressOf(found) > ProgressOf(chosen)) chosen = {std::move(found), broker};
      chosen.refused = refused;
    }
  }
  for (auto& [slot, groups] : round_.groups) {
    for (auto& [name, chosen] : groups) {
      const BrokerId* const believed = cluster::Find(believed_, name);
      chosen.certain = (round_.whole[static_cast<size_t>(slot)] && !chosen.refused) ||
                       (believed != nullptr && *believed == chosen.broker);
    }
  }
}

const cluster::PartitionState* OffsetCopier::StateOf(const TopicPartition& name) const {
  const cluster::LinkedTopic* const linked = context_.Following(name.topic);
  const cluster::PartitionInfo* const info = context_.image->partition(name);
  if (linked == nullptr || info == nullptr || !info->state.has_value()) return nullptr;
  const bool doubtful =
      linked->partition(name.partition).unconfirmed || info->state->leader_epoch < linked->epoch_floor;
  return doubtful ? nullptr : &*info->state;
}

void OffsetCopier::ReadLocalEnds() {
  std::map<TopicPartition, SourceLeader> leaders;
  for (const auto& [slot, groups] : round_.groups) {
    for (const auto& [group, source] : groups) {
      for (const auto& [name, offset] : source.offsets) {
        const cluster::PartitionState* const state = StateOf(name);
        if (state == nullptr) continue;
        leaders[name] = {state->leader, state->leader_epoch};
        round_.ids[name.topic] = context_.image->topic(name.topic)->id;
      }
    }
  }
  const auto requests = RequestsForEnds(leaders);
  if (requests.empty()) return Record();
  asking_ = requests.size();
  for (const auto& [broker, request] : requests) {
    peers_->Call(broker, request, protocol::kPeerListOffsetsVersion, kLocalEndsTimeout,
                 Then([this](const auto& response) {
                   if (response.ok()) round_.ends.merge(OffsetsIn(**response));
                   if (--asking_ == 0) CommitAll();
                 }));
  }
}

void OffsetCopier::CommitAll() {
  ++asking_;  // a reply may come inside the call
  for (const auto& [slot, groups] : round_.groups) {
    for (const auto& [name, source] : groups) Commit(name, source);
  }
  if (--asking_ == 0) Record();
}

void OffsetCopier::Commit(const std::string& group, const SourceGroup& source) {
  group::Commit commit{.group = group, .by_id = true, .principal = "Link:" + context_.name};
  commit.copied = group::Commit::Copied{cluster::LinkPath(context_.name), round_.link_version};
  for (auto [name, value] : source.offsets) {
    const int64_t* const end = cluster::Find(round_.ends, name);
    const cluster::PartitionState* const state = StateOf(name);
    if (end == nullptr || state == nullptr) continue;
    const int64_t certain = source.certain ? value.offset : INT64_MAX;
    // Kafka's Java consumer waits for ever for an epoch that the partition does not have.
    if (value.offset > *end || LeaderEpoch(value.leader_epoch) >= state->leader_epoch) value.leader_epoch = -1;
    value.offset = std::min(value.offset, *end);
    if (commit.topics.empty() || commit.topics.back().name != name.topic)
      commit.topics.push_back({name.topic, round_.ids.at(name.topic)});
    commit.topics.back().partitions.push_back(
        {.partition = name.partition, .value = std::move(value), .certain_at_source = certain});
  }
  if (commit.topics.empty()) return;
  ++asking_;
  const auto committed = [this](const group::Commit& written) {
    // Other errors pass, or say that the group has members here.
    constexpr ErrorCode kLasting[] = {ErrorCode::kPolicyViolation, ErrorCode::kInvalidGroupId,
                                      ErrorCode::kOffsetMetadataTooLarge, ErrorCode::kGroupIdNotFound};
    ErrorCode error = ErrorCode::kNone;
    for (const auto& topic : written.topics) {
      for (const auto& partition : topic.partitions) {
        if (std::ranges::count(kLasting, partition.error) > 0) error = partition.error;
      }
    }
    if (error != ErrorCode::kNone)
      AddFault({cluster::kLinkBlocked,
                absl::StrCat(Sv(ErrorCodeName(error)), " for the offsets of group ", written.group,
                             error == ErrorCode::kGroupIdNotFound ? ", which is a share group here" : "")});
    if (--asking_ == 0) Record();
  };
  groups_->CommitOffsets(std::move(commit), Then(committed));
}

// In a task of its own, because the last reply to a commit comes from inside the group coordinator.
void OffsetCopier::Record() {
  context_.executor->Post(Then([this] {
    std::map<std::string, BrokerId> believed;
    for (int32_t slot = 0; slot < cluster::kGroupSlots; ++slot) RecordSlot(slot, &believed);
    believed_ = std::move(believed);
    round_ = {};
  }));
}

void OffsetCopier::RecordSlot(int32_t slot, std::map<std::string, BrokerId>* believed) {
  std::vector<group::LiveGroup*> listed;
  if (records_.Find(slot) == nullptr || groups_->ListSlot(slot, &listed) != ErrorCode::kNone) return;
  std::map<std::string_view, const group::LiveGroup*> local;
  for (const group::LiveGroup* const live : listed) local[live->name()] = live;
  const std::map<std::string, SourceGroup>& read = round_.groups[slot];
  cluster::SeenGroups seen = *records_.Find(slot);
  const bool whole = round_.whole[static_cast<size_t>(slot)];
  if (whole) seen.read_ms = round_.read_ms;
  for (auto& [name, group] : seen.groups) {
    if (whole) group.refused = read.contains(name) && read.at(name).refused;
    for (auto& [partition, offset] : group.offsets) {
      // A former owner of the slot may have copied a later offset than it has stored.
      if (offset.here <= offset.source) offset.source = std::max(offset.source, CopiedOffsetOf(local[name], partition));
      if (whole && !group.refused && round_.topics.contains(partition.topic)) offset.source = -1;
    }
  }
  for (const auto& [name, source] : read) {
    cluster::SeenGroup& group = seen.groups[name];
    group.refused = source.refused;
    for (const auto& [partition, committed] : source.offsets) group.offsets[partition].source = committed.offset;
  }
  for (auto& [name, group] : seen.groups) {
    bool ahead = false;
    for (auto entry = group.offsets.begin(); entry != group.offsets.end();) {
      // A topic that was excluded can still fail over.
      const cluster::LinkedTopic* const linked = cluster::FollowingTopic(*context_.image, entry->first.topic);
      const bool kept =
          (linked != nullptr ? linked->link == context_.name : FollowsOrWill(context_, entry->first.topic)) &&
          CompareWithLocal(local[name], entry->first, &entry->second);
      ahead |= kept && entry->second.reason == cluster::SeenOffset::Reason::kAhead;
      entry = kept ? std::next(entry) : group.offsets.erase(entry);
    }
    const SourceGroup* const source = cluster::Find(read, name);
    if (source != nullptr && !source->offsets.empty() && (source->certain || !ahead)) believed_[name] = source->broker;
  }
  std::erase_if(seen.groups, [this](const auto& entry) {
    return !context_.selection.HasGroup(entry.first) || (entry.second.offsets.empty() && !entry.second.refused);
  });
  const int64_t omitted = std::exchange(seen.omitted, 0);
  cluster::TrimSeenGroups(&seen);
  if (!whole) seen.omitted = std::max(seen.omitted, omitted);
  records_.Set(slot, std::move(seen), /*silent=*/round_.read_ms == 0);
  for (const auto& [name, group] : records_.Find(slot)->groups) believed->insert(believed_.extract(name));
}

void OffsetCopier::CheckInvariants() const {
  Duty::CheckInvariants();
  reader_.CheckInvariants();
  if (asking_ > 0) SYNOD_CHECK_EQ(asking_, outstanding());
  for (const auto& [name, end] : round_.ends)
    SYNOD_CHECK(end >= 0 && round_.ids.contains(name.topic)) << name.ToString();
}

}  // namespace synod::broker::links
