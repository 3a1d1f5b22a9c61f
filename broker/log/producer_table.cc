#include "broker/log/producer_table.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"

namespace synod::broker::log {
namespace {

ProducerTable::Verdict OutOfOrder(const BatchHeader& batch, int32_t expected) {
  return {ErrorCode::kOutOfOrderSequenceNumber,
          absl::StrCat("producer ", batch.producer_id, " sent sequence ", batch.base_sequence, "; expected ", expected),
          nullptr};
}

int8_t BatchesBefore(const ProducerTable::Producer& producer, int64_t offset) {
  int8_t count = producer.count;
  while (count > 0 && producer.batches[static_cast<size_t>(count - 1)].last_offset >= offset) --count;
  return count;
}

// The sequence that follows the first `count` of its batches.
int32_t SequenceAfter(const ProducerTable::Producer& producer, int8_t count) {
  return count < producer.count ? producer.batches[static_cast<size_t>(count)].first_sequence : producer.next_sequence;
}

// As it was after the first `count` of its batches.
void EncodeProducer(int64_t id, const ProducerTable::Producer& producer, int8_t count, ByteWriter* out) {
  out->SignedVarint(id);
  out->SignedVarint(producer.epoch);
  out->Varint(static_cast<uint32_t>(SequenceAfter(producer, count)));
  out->SignedVarint(producer.last_seen_ms);
  out->U8(static_cast<uint8_t>(count));
  for (int i = 0; i < count; ++i) {
    const ProducerTable::Batch& batch = producer.batches[static_cast<size_t>(i)];
    out->Varint(static_cast<uint32_t>(batch.first_sequence));
    out->Varint(static_cast<uint32_t>(batch.last_sequence));
    out->SignedVarint(batch.base_offset);
    out->SignedVarint(batch.last_offset);
    out->SignedVarint(batch.max_timestamp);
  }
}

}  // namespace

ProducerTable::Verdict ProducerTable::Check(const BatchHeader& batch, int16_t transaction_epoch) const {
  if (batch.producer_id < 0) return {};
  auto known = producers_.find(batch.producer_id);
  const int16_t epoch =
      known == producers_.end() ? transaction_epoch : std::max(transaction_epoch, known->second.epoch);
  if (batch.producer_epoch < epoch) {
    return {ErrorCode::kInvalidProducerEpoch,
            absl::StrCat("producer ", batch.producer_id, " sent the old epoch ", batch.producer_epoch,
                         "; its current epoch is ", epoch),
            nullptr};
  }
  if (known == producers_.end()) {
    const bool new_epoch = epoch >= 0 && batch.producer_epoch > epoch;
    return new_epoch && batch.base_sequence != 0 ? OutOfOrder(batch, 0) : Verdict{};
  }
  const Producer& producer = known->second;
  if (batch.producer_epoch > producer.epoch) return batch.base_sequence == 0 ? Verdict{} : OutOfOrder(batch, 0);
  for (int i = 0; i < producer.count; ++i) {
    const Batch& kept = producer.batches[static_cast<size_t>(i)];
    if (kept.first_sequence == batch.base_sequence && kept.last_sequence == batch.last_sequence())
      return {ErrorCode::kNone, "", &kept};
  }
  return batch.base_sequence == producer.next_sequence ? Verdict{} : OutOfOrder(batch, producer.next_sequence);
}

void ProducerTable::Append(const BatchHeader& batch, int64_t now_ms) {
  if (batch.producer_id < 0 || batch.base_sequence < 0) return;
  Producer& producer = producers_[batch.producer_id];
  if (producer.epoch != batch.producer_epoch) producer.count = 0;
  producer.epoch = batch.producer_epoch;
  producer.next_sequence = AdvanceSequence(batch.last_sequence(), 1);
  producer.last_seen_ms = now_ms;
  if (producer.count == static_cast<int8_t>(kBatches)) {
    std::move(producer.batches.begin() + 1, producer.batches.end(), producer.batches.begin());
    --producer.count;
  }
  producer.batches[static_cast<size_t>(producer.count++)] = {
      batch.base_sequence, batch.last_sequence(), batch.base_offset, batch.last_offset(), batch.max_timestamp};
}

void ProducerTable::OnMarker(int64_t producer_id, int64_t gap_end, int64_t now_ms) {
  const auto known = producers_.find(producer_id);
  if (known == producers_.end()) return;
  Producer& producer = known->second;
  producer.last_seen_ms = now_ms;
  const int64_t last_offset =
      producer.count == 0 ? 0 : producer.batches[static_cast<size_t>(producer.count - 1)].last_offset;
  if (last_offset < gap_end) producers_.erase(known);
}

void ProducerTable::CutFrom(int64_t offset) {
  for (auto& [id, producer] : producers_) {
    const int8_t count = BatchesBefore(producer, offset);
    producer.next_sequence = SequenceAfter(producer, count);
    producer.count = count;
  }
}

void ProducerTable::ForgetBatchesIn(const OffsetRange& range) {
  std::erase_if(producers_, [&range](const auto& entry) {
    const Producer& producer = entry.second;
    return std::any_of(
        producer.batches.begin(), producer.batches.begin() + producer.count,
        [&range](const Batch& batch) { return range.from <= batch.base_offset && batch.base_offset < range.to; });
  });
}

bool ProducerTable::AnyLost() const {
  return std::any_of(producers_.begin(), producers_.end(), [](const auto& entry) { return entry.second.lost(); });
}

void ProducerTable::RestoreLost(const ProducerTable& found) {
  for (auto it = producers_.begin(); it != producers_.end();) {
    const auto known = found.producers_.find(it->first);
    if (!it->second.lost()) {
      ++it;
    } else if (known == found.producers_.end()) {
      it = producers_.erase(it);
    } else {
      const int64_t last_seen_ms = it->second.last_seen_ms;
      it->second = known->second;
      it++->second.last_seen_ms = last_seen_ms;
    }
  }
}

void ProducerTable::Expire(int64_t now_ms, int64_t silence_ms, const std::map<int64_t, OpenTransaction>& open) {
  std::erase_if(producers_, [&](const auto& entry) {
    return now_ms - entry.second.last_seen_ms > silence_ms && !open.contains(entry.first);
  });
}

void ProducerTable::Trim(const std::map<int64_t, OpenTransaction>& open) {
  if (producers_.size() <= kMaxProducers + open.size()) return;
  std::vector<std::pair<int64_t, int64_t>> idle;  // last offset and id: unlike times, the same on every replica
  for (const auto& [id, producer] : producers_) {
    if (open.contains(id)) continue;
    idle.emplace_back(producer.count == 0 ? -1 : producer.batches[static_cast<size_t>(producer.count - 1)].last_offset,
                      id);
  }
  const auto kept = idle.end() - static_cast<ptrdiff_t>(kMaxProducers / 10 * 9);
  std::nth_element(idle.begin(), kept, idle.end());
  for (auto entry = idle.begin(); entry != kept; ++entry) producers_.erase(entry->second);
}

void ProducerTable::CheckInvariants(int64_t end_offset) const {
  for (const auto& [id, producer] : producers_) {
    SYNOD_CHECK(producer.count >= 0 && producer.count <= static_cast<int8_t>(kBatches)) << "producer " << id;
    for (size_t i = 0; i < static_cast<size_t>(producer.count); ++i) {
      SYNOD_CHECK_LE(producer.batches[i].base_offset, producer.batches[i].last_offset) << "producer " << id;
      SYNOD_CHECK_LT(producer.batches[i].last_offset, end_offset) << "producer " << id;
    }
  }
}

void ProducerTable::Encode(ByteWriter* out) const {
  out->Varint(producers_.size());
  for (const auto& [id, producer] : producers_) EncodeProducer(id, producer, producer.count, out);
}

void ProducerTable::EncodeBefore(int64_t offset, ByteWriter* out) const {
  const auto is_kept = [offset](const auto& entry) { return BatchesBefore(entry.second, offset) > 0; };
  out->Varint(static_cast<uint64_t>(std::ranges::count_if(producers_, is_kept)));
  for (const auto& [id, producer] : producers_) {
    if (const int8_t count = BatchesBefore(producer, offset); count > 0) EncodeProducer(id, producer, count, out);
  }
}

ProducerTable ProducerTable::Decode(ByteReader* in) {
  ProducerTable table;
  const uint64_t count = in->Varint();
  for (uint64_t n = 0; n < count && in->ok(); ++n) {
    Producer& producer = table.producers_[in->SignedVarint()];
    producer.epoch = static_cast<int16_t>(in->SignedVarint());
    producer.next_sequence = static_cast<int32_t>(in->Varint());
    producer.last_seen_ms = in->SignedVarint();
    producer.count = static_cast<int8_t>(in->U8());
    if (producer.count < 0 || producer.count > static_cast<int8_t>(kBatches)) {
      in->Fail();
      break;
    }
    for (int i = 0; i < producer.count; ++i) {
      Batch& batch = producer.batches[static_cast<size_t>(i)];
      batch.first_sequence = static_cast<int32_t>(in->Varint());
      batch.last_sequence = static_cast<int32_t>(in->Varint());
      batch.base_offset = in->SignedVarint();
      batch.last_offset = in->SignedVarint();
      batch.max_timestamp = in->SignedVarint();
    }
  }
  return table;
}

}  // namespace synod::broker::log
