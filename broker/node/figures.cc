// What the node tells its operators (figures.h).
#include "broker/node/figures.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/access/acl_table.h"
#include "broker/cluster/features.h"
#include "broker/cluster/links/link_image.h"
#include "broker/controller/election.h"
#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/records/log_bounds.h"
#include "broker/node/node.h"
#include "broker/protocol/consumer_assignment.h"
#include "broker/share/positions.h"

namespace synod::broker::node {
namespace {

constexpr size_t kAssignedPartitionsMax = 100'000;  // of one member
// /metrics fails after two seconds, and must also answer while the ensemble does not.
constexpr absl::Duration kSharePositionsTimeout = absl::Milliseconds(700);

ShareCounts CountShares(const share::Sessions& sessions) {
  const share::ShareWorld& world = sessions.world();
  const auto stalled = std::ranges::count_if(world.partitions, [](const auto& entry) {
    return entry.second->problem().error == ErrorCode::kKafkaStorageError || !entry.second->letter_problem().empty();
  });
  return {sessions.size(),     sessions.refusals(),           world.delivered, world.given_up, world.queue.writes(),
          world.failed_writes, static_cast<uint64_t>(stalled)};
}

// A leader that was rolled back to a release without share groups cannot report the partitions that it stalls.
uint64_t CountUnservedShares(const group::ShareGroup& group, const cluster::ClusterImage& image) {
  uint64_t count = 0;
  for (const auto& [id, topic] : group.topics()) {
    const cluster::TopicInfo* const info = image.topic(id, nullptr);
    if (info == nullptr || group.members().empty()) continue;
    count += std::ranges::count_if(info->partitions, [&image](const cluster::PartitionInfo& partition) {
      const cluster::BrokerInfo* const leader = partition.state ? image.broker(partition.state->leader) : nullptr;
      return leader != nullptr && !leader->features.contains(cluster::kShareGroupsFeature);
    });
  }
  return count;
}

// The partitions that have a commit or a member, with the commit. An assignment can name partitions that do not exist.
std::map<TopicPartition, std::optional<int64_t>> PositionsOf(const group::LiveGroup& live,
                                                             const cluster::ClusterImage& image) {
  std::map<TopicPartition, std::optional<int64_t>> positions;
  for (const group::Offsets::Line& line : live.offsets().All()) positions[line.partition] = line.value->offset;
  if (live.protocol_type() != "consumer") return positions;
  const group::Generation view = live.ClassicView();
  for (const group::MemberFacts& member : view.members) {
    for (const TopicPartition& partition :
         protocol::ReadConsumerAssignment(member.assignment, kAssignedPartitionsMax)) {
      if (image.partition(partition) != nullptr) positions.try_emplace(partition);
    }
  }
  return positions;
}

}  // namespace

Figures Node::GetFigures() const {
  const cluster::ClusterImage& image = *parts_.image;
  Figures figures;
  figures.readiness.registered = registration_.czxid != 0 && replicas_.session_held() && !image.cluster_id_lost();
  figures.readiness.image_complete = image.zxid() != 0;
  figures.cluster_id = image.cluster_id();
  figures.broker_epoch = registration_.czxid;
  figures.controller = image.controller().broker;
  figures.controller_epoch = image.controller().epoch;
  figures.topics = static_cast<int32_t>(image.topics().size());
  for (const auto& [name, topic] : image.topics()) {
    const cluster::LinkedTopic* const linked = image.links().Following(topic.id);
    figures.restoring_topics += linked != nullptr && linked->restoring() ? 1 : 0;
  }
  const auto quota_counts = [](const users::Throttler::Direction& of) {
    return QuotaCounts{of.throttled_responses, of.throttled_ms, of.meters.size()};
  };
  figures.produce_quotas = quota_counts(users_.throttler().produce());
  figures.fetch_quotas = quota_counts(users_.throttler().fetch());
  figures.request_quotas = quota_counts(users_.throttler().requests());
  for (const auto& [id, broker] : image.brokers()) {
    const cluster::Endpoint& endpoint = broker.endpoints.front();
    figures.brokers.push_back({id, absl::StrCat(endpoint.host, ":", endpoint.port), broker.rack, broker.leaving});
    if (id != parts_.options->id) continue;
    figures.readiness.leaving = broker.leaving;
    figures.readiness.maintenance = broker.maintenance;
  }
  CountPartitions(&figures);
  for (const auto& directory : replicas_.directories())
    figures.partitions.truncated += static_cast<int32_t>(directory->quarantine()->truncated().size());
  const auto unlisted = [&image](const auto& entry) { return image.kept(entry.first.first) == nullptr; };
  figures.partitions.quarantined =
      static_cast<int32_t>(std::ranges::count_if(replicas_.quarantined(), unlisted)) - figures.partitions.truncated;
  figures.unacknowledged_losses = replicas_.unacknowledged_losses();
  figures.shares = CountShares(apis_.shares());
  CountGroups(&figures);
  figures.links = links_.reports();
  figures.transactions = apis_.transaction_counts();
  for (const auto& [name, api] : dispatch_.figures())
    figures.requests[std::string(name)] = {api.requests, api.errors, api.bytes_in, api.bytes_out, api.latency};
  if (parts_.options->authorizer) {
    for (const auto& [name, api] : dispatch_.figures()) figures.denials[std::string(name)] = api.denials;
    figures.acls = image.acls().size();
  }
  const replication::Surroundings::Counts& counts = replicas_.counts();
  figures.produced_records_bytes = counts.produced_bytes;
  figures.replicated_records_bytes = counts.replicated_bytes;
  figures.isr_shrinks = counts.in_sync_shrinks;
  figures.isr_expands = counts.in_sync_expands;
  figures.leader_changes = counts.leaderships;
  CountLogDirs(&figures);
  figures.fetch_sessions = static_cast<int32_t>(apis_.fetch().sessions());
  figures.fetch_session_partitions = static_cast<int64_t>(apis_.fetch().cache().partitions());
  figures.fetch_session_evictions = apis_.fetch().cache().evictions();
  figures.fetch_session_refusals = apis_.fetch().cache().refusals();
  figures.problems = image.problems();
  return figures;
}

void Node::CountLogDirs(Figures* figures) const {
  std::optional<uint64_t> least_free;
  for (const auto& directory : replicas_.directories()) {
    const log::DiskSpace& space = *directory->log_files()->space();
    LogDirFigures line{directory->path(), directory->state(), directory->problem(),
                       space.full(),      space.free_bytes(), space.total_bytes()};
    line.failures = directory->failures();
    replicas_.ForEach([&](const replication::Partition* partition) {
      if (partition->directory() != directory.get()) return;
      ++line.replicas;
      line.damaged_replicas +=
          partition->log()->NextDamage(0).has_value() || partition->damage().has_bad_segment() ? 1 : 0;
    });
    const replication::Scrubber& scrubber = replicas_.ScrubberOf(directory.get());
    line.repairs = directory->repairs()->count;
    line.repaired_bytes = directory->repairs()->bytes;
    line.scrubbed_bytes = scrubber.verified_bytes();
    line.scrub_age_seconds = absl::ToInt64Seconds(scrubber.Age());
    line.scrub_interval_seconds = absl::ToInt64Seconds(parts_.options->scrub_interval);
    for (const auto& [name, move] : replicas_.moves().all()) line.moving_in += move.target == directory.get() ? 1 : 0;
    figures->log_dirs.push_back(std::move(line));
    figures->sync_rounds += directory->syncs()->rounds();
    figures->synced_files += directory->syncs()->files();
    figures->disk_full |= space.full();
    figures->disk_full_refusals += space.refused_appends();
    figures->descriptor_shortages += directory->log_files()->descriptor_shortages();
    if (directory->is_open()) least_free = std::min(least_free.value_or(UINT64_MAX), space.free_bytes());
  }
  figures->disk_free_bytes = least_free.value_or(0);
  figures->readiness.replicas_offline = static_cast<int32_t>(replicas_.offline().all().size());
  // A broker is ready without some of its directories, but not without all.
  if (!least_free.has_value()) figures->readiness.replicas_assigned += figures->readiness.replicas_offline;
}

void Node::CountPartitions(Figures* figures) const {
  const cluster::BrokerInfo self{.id = parts_.options->id, .registration = registration_};
  std::map<BrokerId, int32_t> leads;
  for (const auto& [topic, info] : parts_.image->topics()) {
    TopicPartition name{topic, -1};
    for (const cluster::PartitionInfo& partition : info.partitions) {
      ++name.partition;
      ++figures->partitions.total;
      const bool trusted = parts_.image->trusted(name);
      figures->partitions.untrusted += trusted ? 0 : 1;
      const bool led =
          trusted && partition.state.has_value() && parts_.image->broker(partition.state->leader) != nullptr;
      if (led) {
        ++leads[partition.state->leader];
      } else {
        ++figures->partitions.offline;
      }
      if (!led || !Contains(partition.replicas, self.id) || replicas_.offline().all().contains(name)) continue;
      ++figures->readiness.replicas_assigned;
      if (!Contains(partition.adding, self.id) && !controller::InSyncNow(partition, self))
        ++figures->readiness.replicas_behind;
    }
  }
  for (BrokerLine& broker : figures->brokers) broker.leads = leads[broker.id];
  replicas_.ForEach([figures](replication::Partition* partition) {
    if (partition->role() == replication::Partition::Role::kNone) return;
    ++figures->readiness.replicas_open;
    const replication::Leadership* const leadership = partition->leadership();
    if (leadership == nullptr) {
      ++figures->partitions.followed;
      return;
    }
    ++figures->partitions.led;
    figures->partitions.under_replicated += leadership->under_replicated() ? 1 : 0;
    figures->partitions.under_min_isr += leadership->under_min_insync() ? 1 : 0;
    figures->led.push_back({partition->name(), partition->log()->start_offset(), partition->high_watermark(),
                            partition->log()->size_bytes(), partition->last_stable_offset()});
  });
}

void Node::CountGroups(Figures* figures) const {
  figures->groups.slots = static_cast<int32_t>(groups_.owned_slots());
  figures->groups.budget_bytes = groups_.budget().allowance();
  figures->groups.refused = groups_.budget().refusals();
  std::vector<group::LiveGroup*> groups;
  groups_.List(&groups);
  for (const group::LiveGroup* group : groups) {
    ++figures->groups.coordinated;
    if (group->share() != nullptr) figures->shares.stalled += CountUnservedShares(*group->share(), *parts_.image);
    figures->groups.stored_bytes += group->StoredBytes();
    figures->groups.members += static_cast<int32_t>(group->member_count());
    if (group->member_count() > 0 && std::string_view(group->state_name()) != "Stable") ++figures->groups.rebalancing;
    for (const auto& [name, committed] : PositionsOf(*group, *parts_.image)) {
      figures->group_offsets.push_back({group->name(), name, committed, std::nullopt});
      const replication::Partition* const partition = replicas_.Find(name.topic, name.partition);
      if (partition == nullptr) continue;
      GroupOffset& offset = figures->group_offsets.back();
      offset.end_offset = partition->high_watermark();
      offset.trailing_markers = partition->trailing_markers();
      offset.start_offset = partition->log()->start_offset();
      offset.led = partition->leadership() != nullptr;
    }
  }
}

void Node::AskEndOffsets(Figures figures, absl::AnyInvocable<void(Figures)> done) const {
  const auto all = std::make_shared<handlers::Gathering<Figures>>(std::move(done));
  all->response = std::move(figures);
  std::set<TopicPartition> partitions;
  for (const GroupOffset& offset : all->response.group_offsets) {
    if (!offset.led) partitions.insert(offset.partition);
  }
  all->Open();
  handlers::AskLogBounds(apis_.data(), parts_.fetches, partitions, [all](const handlers::LogBoundsMap& told) {
    for (GroupOffset& offset : all->response.group_offsets) {
      if (offset.led) continue;
      const handlers::LogBounds& bounds = told.at(offset.partition);
      if (bounds.start_offset) offset.start_offset = bounds.start_offset;
      if (!bounds.end_offset) continue;
      offset.end_offset = bounds.end_offset;
      offset.trailing_markers = bounds.trailing_markers;
    }
    all->Close();
  });
  std::vector<group::LiveGroup*> groups;
  groups_.List(&groups);
  share::TopicsOfGroups topics;
  for (const group::LiveGroup* const live : groups) {
    if (live->share() != nullptr) topics[live->name()] = live->share()->topics();
  }
  share::ReadPositions(apis_.data(), parts_.fetches, topics, kSharePositionsTimeout,
                       [all](std::vector<SharePosition> positions) {
                         all->response.share_positions = std::move(positions);
                         all->Close();
                       });
}

}  // namespace synod::broker::node
