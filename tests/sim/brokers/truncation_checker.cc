#include "tests/sim/brokers/truncation_checker.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace synod::sim {

std::string TruncationChecker::Check(broker::replication::Replicas* replicas) {
  std::string wrong;
  for (const auto& directory : replicas->directories()) {
    for (const auto& [key, time_ms] : directory->quarantine()->truncated()) {
      const int64_t end = directory->quarantine()->contents().at(key).end_offset;
      if (end >= 0 && copy_ends_.try_emplace(key.first, end).first->second != end)
        wrong = key.second.topic + " has lost records in quarantine (B28)";
    }
  }
  std::set<broker::TopicPartition> moved;
  // A replica that has moved to quarantine as a whole may be followed by a new one at once.
  for (const auto& directory : replicas->directories()) {
    for (const auto& [key, log] : directory->quarantine()->contents()) {
      if (quarantined_.insert(key).second) moved.insert(key.second);
    }
  }
  replicas->ForEach([&](const broker::replication::Partition* partition) {
    if (moved.contains(partition->name())) seen_.erase({partition->topic_id(), partition->name().partition});
    if (wrong.empty()) wrong = CheckReplica(*partition);
  });
  return wrong;
}

std::string TruncationChecker::CheckReplica(const broker::replication::Partition& partition) {
  const broker::log::PartitionLog& log = *partition.log();
  const Seen before = std::exchange(
      seen_[{partition.topic_id(), partition.name().partition}],
      {partition.high_watermark(), partition.rewrites(), log.start_offset(), log.end_offset(), log.damage()});
  // Damage that arrives with new offsets is a gap of the leader, whose own checker judges it.
  rotted_ |= partition.role() == broker::replication::Partition::Role::kFollower && !log.damage().empty() &&
             log.damage().back().to > before.end_offset;
  if (log.damaged_from() >= 0 && !rotted_)
    return partition.name().ToString() + " counts as corrupt, but no byte has changed (B27)";
  if (partition.rewrites() <= before.rewrites || log.end_offset() >= before.high_watermark) return "";
  const bool recopies = log.settings().compact && log.end_offset() == log.start_offset();  // B19
  const bool was_empty =
      before.start_offset == before.high_watermark;  // as after following the start of a link's source
  const bool had_none = std::ranges::any_of(before.damage, [&](const broker::log::OffsetRange& lacked) {
    return lacked.from <= log.end_offset() && lacked.to >= before.high_watermark;
  });
  if (recopies || was_empty || (had_none && log.end_in_doubt())) return "";
  const std::string prefix = partition.name().ToString() + "-truncated-";
  for (const auto& [key, time_ms] : partition.directory()->quarantine()->truncated()) {
    if (key.second.topic.starts_with(prefix) && used_.insert(key.first).second) return "";
  }
  return absl::StrCat(partition.name().ToString(), " was truncated to ", log.end_offset(),
                      ", below its high watermark ", before.high_watermark, ", and nothing was set aside (B28)");
}

}  // namespace synod::sim
