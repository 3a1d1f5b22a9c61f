#include "broker/links/offset_copier.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/cluster/link_rules.h"
#include "broker/cluster/maps.h"
#include "broker/slots/slot_lookup.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"

namespace synod::broker::links {
namespace {

constexpr absl::Duration kLocalEndsTimeout = absl::Seconds(2);
constexpr size_t kRoundOffsetBytesMax = 256 << 20;
constexpr size_t kOffsetEntryBytes = 200;
constexpr size_t kBrokersAskedAtOnce = 4;

}  // namespace

void OffsetCopier::Run() {
  offsets_.clear();
  ends_.clear();
  ids_.clear();
  bytes_ = 0;
  link_version_ = context_.link().version;
  const auto follows = [this](const auto& entry) {
    return entry.second.link == context_.name && !entry.second.promoted;
  };
  if (context_.link().groups.empty() || std::ranges::none_of(context_.image->links().topics(), follows)) return;
  context_.source->ReadTopics(std::vector<std::string>(), Then([this](const absl::StatusOr<SourceTopics>& topics) {
                                if (Failed(topics.status())) return;
                                for (const auto& entry : context_.source->brokers()) unasked_.push_back(entry.first);
                                asking_ = kBrokersAskedAtOnce;
                                for (size_t i = 0; i < kBrokersAskedAtOnce; ++i) ListGroups();
                              }));
}

void OffsetCopier::ListGroups() {
  if (unasked_.empty()) {
    if (--asking_ == 0 && !offsets_.empty()) ReadSourceTopics();
    return;
  }
  const BrokerId broker = unasked_.back();
  unasked_.pop_back();
  context_.source->Call(
      broker, protocol::ListGroupsRequest(), {2, 3}, Then([this, broker](const auto& response, ReceiveBuffer*) {
        if (Failed(response.status())) return ListGroups();
        if (response->error_code != 0) AddFault(FaultOf("ListGroups", response->error_code));
        const cluster::LinkSelection selection(context_.link());
        std::vector<std::string> own;
        for (const auto& group : response->groups) {
          const cluster::BrokerInfo* const coordinator = slots::CoordinatorOf(*context_.image, group.group_id);
          if (coordinator != nullptr && coordinator->id == context_.options->id && selection.HasGroup(group.group_id))
            own.push_back(group.group_id);
        }
        FetchOffsets(broker, std::move(own));
      }));
}

// Only now, because the offsets may be those of a topic that was created again meanwhile.
void OffsetCopier::ReadSourceTopics() {
  std::set<std::string> names;
  for (const auto& [group, offsets] : offsets_) {
    for (const auto& [name, offset] : offsets) names.insert(name.topic);
  }
  const auto read = [this](const absl::StatusOr<SourceTopics>& topics) {
    if (!Failed(topics.status())) ReadLocalEnds(*topics);
  };
  context_.source->ReadTopics(std::vector(names.begin(), names.end()), Then(read));
}

void OffsetCopier::FetchOffsets(BrokerId broker, std::vector<std::string> groups) {
  if (groups.empty()) return ListGroups();
  // Without require_stable, which would hide the last commit of a group that is always in a transaction.
  protocol::OffsetFetchRequest request{.group_id = groups.back()};
  auto done = [this, broker, groups = std::move(groups)](const auto& response, ReceiveBuffer*) mutable {
    if (Failed(response.status())) return ListGroups();
    TakeOffsets(groups.back(), *response);
    groups.pop_back();
    FetchOffsets(broker, std::move(groups));
  };
  context_.source->Call(broker, std::move(request), {5, 7}, Then(std::move(done)));
}

void OffsetCopier::TakeOffsets(const std::string& group, const protocol::OffsetFetchResponse& response) {
  // A share group has no such offsets.
  if (response.error_code == Code(ErrorCode::kGroupIdNotFound)) return;
  if (response.error_code != 0)
    return AddFault(FaultOf(("OffsetFetch for group " + group).c_str(), response.error_code));
  for (const auto& topic : response.topics) {
    if (context_.Following(topic.name) == nullptr) continue;
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0 || partition.committed_offset < 0) continue;
      group::CommittedOffset offset{partition.committed_offset, partition.committed_leader_epoch,
                                    partition.metadata.value_or(""), context_.clock->WallMillis()};
      bytes_ += kOffsetEntryBytes + topic.name.size() + offset.metadata.size();
      if (bytes_ > kRoundOffsetBytesMax)
        return AddFault({cluster::kLinkBlocked, "the groups have too many offsets; select fewer groups"});
      offsets_[group][{topic.name, partition.partition_index}] = std::move(offset);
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

void OffsetCopier::ReadLocalEnds(const SourceTopics& topics) {
  std::map<TopicPartition, SourceLeader> leaders;
  for (const auto& [group, offsets] : offsets_) {
    for (const auto& [name, offset] : offsets) {
      const SourceTopic* const source = cluster::Find(topics, name.topic);
      const cluster::PartitionState* const state = StateOf(name);
      if (source == nullptr || source->error != ErrorCode::kNone || state == nullptr ||
          context_.Following(name.topic)->IsReplacedBy(source->id))
        continue;
      leaders[name] = {state->leader, state->leader_epoch};
      ids_[name.topic] = context_.image->topic(name.topic)->id;
    }
  }
  const auto requests = RequestsForEnds(leaders);
  asking_ = requests.size();
  for (const auto& [broker, request] : requests) {
    peers_->Call(broker, request, protocol::kPeerListOffsetsVersion, kLocalEndsTimeout,
                 Then([this](const auto& response) {
                   if (response.ok()) ends_.merge(OffsetsIn(**response));
                   if (--asking_ > 0) return;
                   for (const auto& [group, offsets] : std::exchange(offsets_, {})) Commit(group, offsets);
                 }));
  }
}

void OffsetCopier::Commit(const std::string& group, const Offsets& offsets) {
  group::Commit commit{.group = group, .by_id = true, .principal = "Link:" + context_.name};
  commit.copied = group::Commit::Copied{cluster::LinkPath(context_.name), link_version_};
  for (auto [name, value] : offsets) {
    const int64_t* const end = cluster::Find(ends_, name);
    const cluster::PartitionState* const state = StateOf(name);
    if (end == nullptr || state == nullptr) continue;
    // Kafka's Java consumer waits for ever for an epoch that the partition does not have.
    if (value.offset > *end || LeaderEpoch(value.leader_epoch) >= state->leader_epoch) value.leader_epoch = -1;
    value.offset = std::min(value.offset, *end);
    if (commit.topics.empty() || commit.topics.back().name != name.topic)
      commit.topics.push_back({name.topic, ids_.at(name.topic)});
    commit.topics.back().partitions.push_back({name.partition, std::move(value)});
  }
  if (commit.topics.empty()) return;
  groups_->CommitOffsets(
      std::move(commit), Then([this](const group::Commit& written) {
        // Other errors pass, or say that the group has members here.
        constexpr ErrorCode kLasting[] = {ErrorCode::kPolicyViolation, ErrorCode::kInvalidGroupId,
                                          ErrorCode::kOffsetMetadataTooLarge};
        for (const auto& topic : written.topics) {
          for (const auto& partition : topic.partitions) {
            if (std::ranges::count(kLasting, partition.error) == 0) continue;
            return AddFault({cluster::kLinkBlocked, absl::StrCat(Sv(ErrorCodeName(partition.error)),
                                                                 " for the offsets of group ", written.group)});
          }
        }
      }));
}

void OffsetCopier::CheckInvariants() const {
  Duty::CheckInvariants();
  if (asking_ > 0) SYNOD_CHECK_EQ(asking_, outstanding());
  if (!unasked_.empty()) SYNOD_CHECK_EQ(asking_, kBrokersAskedAtOnce);
  size_t bytes = 0;
  for (const auto& [group, offsets] : offsets_) {
    SYNOD_CHECK(!offsets.empty()) << group;
    for (const auto& [name, committed] : offsets) {
      SYNOD_CHECK_GE(committed.offset, 0) << group;
      bytes += kOffsetEntryBytes + name.topic.size() + committed.metadata.size();
    }
  }
  SYNOD_CHECK_LE(bytes, std::min(bytes_, kRoundOffsetBytesMax));
  for (const auto& [name, end] : ends_) SYNOD_CHECK(end >= 0 && ids_.contains(name.topic)) << name.ToString();
}

}  // namespace synod::broker::links
