#include "broker/tools/cli/links/compare_logs.h"

#include "broker/tools/cli/links/queries.h"

namespace synod::cli {
namespace {

absl::Status DivergedAt(const TopicPartition& partition, int64_t offset) {
  return absl::FailedPreconditionError(
      absl::StrCat(partition.ToString(), " has diverged at offset ", offset, "; see `synod link rewind`"));
}

}  // namespace

absl::Status CompareLastBatches(LinkCommand& command, const Offsets& ends) {
  Offsets last = ends;
  for (auto& [name, offset] : last) --offset;
  const auto theirs = BatchesAt(*command.source, last), ours = BatchesAt(*command.local, last);
  for (const auto& [name, offset] : last) {
    SYNOD_ASSIGN_OR_RETURN(const auto there, theirs.at(name));
    SYNOD_ASSIGN_OR_RETURN(const auto here, ours.at(name));
    if (there && here && !broker::cluster::IsSameBatch(*there, *here)) return DivergedAt(name, offset);
  }
  return absl::OkStatus();
}

absl::Status CompareLastEpochs(LinkCommand& command, const Offsets& ends) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(ends.size());
  for (const auto& entry : ends) partitions.push_back(entry.first);
  SYNOD_ASSIGN_OR_RETURN(const Offsets starts, AllOffsets(*command.local, partitions, kafka::kEarliest));
  LeaderEpochs epochs;
  for (const auto& [name, end] : ends) {
    if (starts.at(name) < end) epochs[name] = broker::LeaderEpoch(INT32_MAX);
  }
  SYNOD_ASSIGN_OR_RETURN(const LogPositions ours, EndsOfLeaderEpochs(*command.local, epochs));
  for (auto& [name, epoch] : epochs) epoch = ours.at(name).epoch;
  SYNOD_ASSIGN_OR_RETURN(const LogPositions theirs, EndsOfLeaderEpochs(*command.source, epochs));
  Offsets open;
  for (const auto& [name, there] : theirs) {
    if (there.offset >= 0 && there.offset < ends.at(name)) return DivergedAt(name, there.offset);
    if (there.offset < 0 || there.epoch != epochs.at(name)) open[name] = ends.at(name);
  }
  return CompareLastBatches(command, open);
}

}  // namespace synod::cli
