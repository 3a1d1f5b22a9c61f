// A batch without records that stands for records which a log lacks (B45). It lets the log go on after them with the
// right offsets, leader epochs and producers. Its offsets are damage, so no consumer ever receives it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/log/producer_table.h"
#include "broker/model/ids.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/bytes.h"

namespace synod::broker::log {

// No client can write a batch without records, and none uses this id.
inline constexpr int64_t kPlaceholderProducerId = -2;

inline bool IsPlaceholder(const BatchHeader& batch) {
  return batch.record_count == 0 && batch.producer_id == kPlaceholderProducerId;
}

// For the offsets [from, to), or for the first 2^31 of them. It carries the `producers` of the log that has the gap,
// because the missing batches may come back, and a retry of one must not have been stored again by then.
inline std::string EncodePlaceholder(int64_t from, int64_t to, LeaderEpoch epoch, const ProducerTable& producers = {}) {
  const auto last_delta = static_cast<int32_t>(std::min<int64_t>(to - from - 1, INT32_MAX));
  ByteWriter body;
  producers.EncodeBefore(from + last_delta + 1, &body);
  return EncodeBatch({.base_offset = from,
                      .leader_epoch = epoch.value(),
                      .last_offset_delta = last_delta,
                      .producer_id = kPlaceholderProducerId},
                     body.bytes());
}

// As they were at the end of the placeholder, with which `bytes` begin. Empty if that is unknown.
inline ProducerTable ProducersAfter(const BatchHeader& placeholder, std::string_view bytes) {
  if (bytes.size() < placeholder.size_bytes()) return {};
  ByteReader in(bytes.substr(kBatchHeaderBytes, placeholder.size_bytes() - kBatchHeaderBytes));
  ProducerTable producers = ProducerTable::Decode(&in);
  if (!in.ok()) return {};
  producers.CutFrom(placeholder.next_offset());  // an older leader sends all of them
  producers.RestoreLost({});                     // their later batches follow
  return producers;
}

}  // namespace synod::broker::log
