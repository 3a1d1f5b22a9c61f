#include "broker/tools/backup/salvage.h"

#include "broker/model/transaction_marker.h"

namespace synod::topic_backup {
namespace {

// It takes its epoch and time from `neighbour`.
std::string AbortMarkerAt(int64_t offset, broker::TransactionMarker marker, const broker::BatchHeader& neighbour) {
  marker.commit = false;
  std::string batch = broker::EncodeMarker(marker, neighbour.max_timestamp);
  const auto header = broker::StampedHeader(batch, offset, broker::LeaderEpoch(neighbour.leader_epoch));
  return batch.replace(0, header.size(), header.data(), header.size());
}

}  // namespace

std::optional<std::string> PartitionSalvage::Pass(std::string_view batch) {
  last_ = broker::BatchHeader::Decode(batch);
  if (last_.transactional() && !last_.control()) open_.try_emplace(last_.producer_id, last_);
  const std::optional<broker::TransactionMarker> marker = broker::DecodeMarker(batch);
  if (!marker.has_value()) return std::nullopt;
  open_.erase(marker->producer_id);
  if (doomed_.erase(marker->producer_id) == 0) return std::nullopt;
  return AbortMarkerAt(last_.base_offset, *marker, last_);
}

PartitionSalvage::Bridge PartitionSalvage::Cross(int64_t from, int64_t to) {
  Bridge bridge;
  for (auto open = open_.begin(); open != open_.end();) {
    const auto [producer, first] = *open;
    bridge.aborted_from.push_back(first.base_offset);
    if (from < to) {
      bridge.batches.push_back(AbortMarkerAt(from++, {producer, first.producer_epoch}, last_));
      doomed_.erase(producer);
      open = open_.erase(open);
    } else {
      doomed_.insert(producer);
      ++open;
    }
  }
  // Compaction leaves such batches too.
  if (from < to) {
    bridge.batches.push_back(broker::EncodeBatch({.base_offset = to - 1,
                                                  .leader_epoch = last_.leader_epoch,
                                                  .base_timestamp = last_.max_timestamp,
                                                  .max_timestamp = last_.max_timestamp},
                                                 ""));
  }
  return bridge;
}

}  // namespace synod::topic_backup
