#include "broker/group/offset_rules.h"

#include <cstdint>
#include <utility>

#include "broker/cluster/kept_offsets.h"

namespace synod::broker::group {

// A coordinator that takes over an interrupted removal finds only some of the offsets, so the first copy stays.
cluster::Write KeepOffsets(const std::string& group, const Offsets& offsets, const std::string& topic) {
  cluster::KeptOffsets kept;
  for (const Offsets::Line& line : offsets.All()) {
    if (line.partition.topic == topic) kept[line.partition.partition] = {line.value->offset, line.value->metadata};
  }
  std::string data = cluster::EncodeKeptOffsets(kept);
  if (data.size() > cluster::kKeptOffsetsGroupBytes) data.clear();
  auto write = cluster::Write::Put(cluster::KeptGroupOffsetsPath(offsets.IdOf(topic), group), std::move(data));
  write.make_parents = write.keep_existing = true;
  return write;
}

ErrorCode CheckAbsent(const Offsets& offsets, const TopicPartition& name) {
  const bool absent =
      offsets.Find(name.topic, name.partition) == nullptr && offsets.pending().ProducersUpTo(name, INT64_MAX).empty();
  return absent ? ErrorCode::kNone : ErrorCode::kOperationNotAttempted;
}

bool TakesCopy(const Offsets& offsets, const std::string& topic, const Commit::Partition& copy) {
  // A plain commit would delete the pending offset.
  if (offsets.pending().Has({topic, copy.partition})) return false;
  const CommittedOffset* const own = offsets.Find(topic, copy.partition);
  if (own == nullptr || own->offset < copy.value.offset) return true;
  if (own->offset == copy.value.offset)
    return own->origin == CommittedOffset::Origin::kUnknown && own->metadata == copy.value.metadata;
  return own->origin == CommittedOffset::Origin::kLink && copy.certain_at_source < own->offset;
}

}  // namespace synod::broker::group
