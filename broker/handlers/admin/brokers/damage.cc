#include "broker/handlers/admin/brokers/damage.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/cluster/features.h"
#include "broker/replication/log_damage.h"

namespace synod::broker::handlers {
namespace {

using replication::Gap;
using replication::Partition;

constexpr size_t kMaxRangesListed = 100;  // of one replica

void ListDamage(const Partition& partition, protocol::VerifyReplicasResponse* response) {
  auto& listed = response->damaged.emplace_back();
  listed.topic = partition.name().topic;
  listed.partition = partition.name().partition;
  std::optional<log::OffsetRange> range = partition.log()->NextDamage(0);
  while (range.has_value() && listed.ranges.size() < kMaxRangesListed) {
    const std::optional<Gap> gap = partition.damage().repair().GapAt(range->from);
    const bool stuck = gap.has_value() || !partition.damage().repair().IsInForce();
    listed.ranges.push_back({range->from, gap.has_value() ? gap->range.to : range->to, stuck});
    range = partition.log()->NextDamage(listed.ranges.back().to_offset);
  }
  listed.more_ranges = range.has_value();
  // A read error is not stored as damage (B27), but the records are not verified either.
  if (const std::optional<log::UnreadableSegment> segment = partition.log()->unreadable_segment())
    listed.ranges.push_back({segment->base_offset, segment->end_offset, /*gap=*/true});
}

protocol::AcceptGapsResponse GapsRefusal(ErrorCode error, std::optional<std::string> message = std::nullopt) {
  return {.error_code = static_cast<int16_t>(error), .error_message = std::move(message)};
}

}  // namespace

protocol::VerifyReplicasResponse VerifyReplicas(const DataParts& parts,
                                                const protocol::VerifyReplicasRequest& request) {
  const replication::Replicas& replicas = *parts.replicas;
  protocol::VerifyReplicasResponse response{.registration = replicas.registration().czxid};
  const cluster::TopicInfo* const topic = request.topic.has_value() ? parts.image->topic(*request.topic) : nullptr;
  for (const auto& [id, partitions] : replicas.offline().Report().offline) {
    if (!request.topic.has_value() || (topic != nullptr && topic->id == id))
      response.offline_replicas += static_cast<int32_t>(partitions.size());
  }
  replicas.ForEach([&](const Partition* partition) {
    const TopicPartition& name = partition->name();
    if (request.topic.has_value() && name.topic != *request.topic) return;
    if (request.start) replicas.ScrubberOf(partition->directory()).Request(name);
    const auto [requested, found_damage] = partition->damage().verification();
    if (found_damage || partition->log()->NextDamage(0).has_value() ||
        partition->log()->unreadable_segment().has_value())
      ListDamage(*partition, &response);
    ++(requested ? response.replicas : response.added_replicas);
    if (!requested) return;
    response.bytes += partition->log()->size_bytes();
    // It may have moved since it was requested.
    for (const auto& directory : replicas.directories()) {
      const std::optional<int64_t> remaining = replicas.ScrubberOf(directory.get()).RemainingBytes(name);
      response.remaining_replicas += remaining.has_value() ? 1 : 0;
      response.remaining_bytes += remaining.value_or(0);
    }
  });
  return response;
}

protocol::AcceptGapsResponse AcceptGaps(const DataParts& parts, const protocol::AcceptGapsRequest& request) {
  const Partition* const partition = parts.replicas->Find(request.topic, request.partition);
  const ErrorCode error = partition == nullptr ? ErrorCode::kNotLeaderOrFollower : partition->CheckLeader(-1);
  if (error != ErrorCode::kNone) return GapsRefusal(error);
  replication::ReplicaRepair& repair = partition->damage().repair();
  if (!repair.IsInForce() || !cluster::IsInForce(*parts.image, cluster::kGapsFeature)) {
    return GapsRefusal(
        ErrorCode::kUnsupportedVersion,
        absl::StrCat("the features ", std::string(cluster::kRepairFeature), " and ", std::string(cluster::kGapsFeature),
                     " are not in force; upgrade every broker, and check synod.features.hold.back"));
  }
  protocol::AcceptGapsResponse response{.compacted = partition->log()->settings().compact,
                                        .transactional = partition->log()->has_held_transactions()};
  if (!repair.obstacle().empty()) response.error_message = repair.obstacle();
  int64_t repaired = 0;  // offsets that are damaged and in no gap
  for (auto range = partition->log()->NextDamage(0); range.has_value(); range = partition->log()->NextDamage(range->to))
    repaired += range->to - range->from;
  for (const Gap& gap : repair.Gaps()) {
    repaired -= gap.range.to - gap.range.from;
    auto& listed = response.gaps.emplace_back();
    listed.from_offset = gap.range.from;
    listed.to_offset = gap.range.to;
    for (const BrokerId id : gap.unheard) listed.unheard_brokers.push_back(id.value());
    // Only what the operator was shown, and what is a gap now.
    const auto covers = [&gap](const auto& range) {
      return range.from_offset <= gap.range.from && gap.range.to <= range.to_offset;
    };
    if (std::ranges::any_of(request.accepted, covers)) repair.Accept(gap.range);
  }
  response.repairing = repaired > 0;
  return response;
}

}  // namespace synod::broker::handlers
