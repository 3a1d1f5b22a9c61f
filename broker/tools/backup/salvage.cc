#include "broker/tools/backup/salvage.h"

#include <utility>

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

PartitionSalvage::Passed PartitionSalvage::Pass(std::string_view batch) {
  last_ = broker::BatchHeader::Decode(batch);
  if (last_.transactional() && !last_.control()) PassRecords(&producers_[last_.producer_id]);
  const std::optional<broker::TransactionMarker> marker = broker::DecodeMarker(batch);
  if (!marker.has_value()) return {};
  Producer& producer = producers_[marker->producer_id];
  const Producer ended = std::exchange(producer, {producer.epoch, producer.next_sequence, gaps_});
  if (!ended.doomed || !marker->commit) return {};
  return {AbortMarkerAt(last_.base_offset, *marker, last_),
          ended.open_from < 0 || ended.named ? std::nullopt : std::optional(ended.open_from)};
}

// Sequences show whether a gap held records of the producer. Only a new epoch shows that it held a marker.
void PartitionSalvage::PassRecords(Producer* producer) const {
  if (std::exchange(producer->gaps, gaps_) != gaps_) {
    if (last_.producer_epoch > producer->epoch && last_.base_sequence == 0) {
      producer->doomed = producer->open_from >= 0;
    } else if (last_.producer_epoch != producer->epoch || last_.base_sequence != producer->next_sequence) {
      producer->doomed = true;
    }
  }
  producer->epoch = last_.producer_epoch;
  producer->next_sequence = last_.last_sequence() == INT32_MAX ? 0 : last_.last_sequence() + 1;
  if (producer->open_from < 0) producer->open_from = last_.base_offset;
}

PartitionSalvage::Bridge PartitionSalvage::Cross(int64_t from, int64_t to) {
  Bridge bridge;
  ++gaps_;
  for (auto& [id, producer] : producers_) {
    if (producer.open_from < 0) continue;
    bridge.aborted_from.push_back(producer.open_from);
    producer.doomed = true;
    producer.named = from == to;
    if (from == to) continue;  // there is no room for its marker, so it stays open
    bridge.batches.push_back(AbortMarkerAt(from++, {id, producer.epoch}, last_));
    producer.open_from = -1;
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
