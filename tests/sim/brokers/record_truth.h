// What producers sent and were told, and what consumers read: the record against which logs are judged.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "broker/model/ids.h"
#include "tests/sim/brokers/table.h"

namespace synod::sim {

// What a producer may rely on.
enum class Promise : uint8_t {
  kExactlyOnce,  // acks=all, idempotent
  kAtLeastOnce,  // acks=all
  kMayBeLost     // acks=1
};

// The log of one replica or reader: value by offset.
using RecordLog = std::map<int64_t, std::string>;

class RecordTruth {
 public:
  using TopicPartition = broker::TopicPartition;

  // What one producer writes to one partition, one record after the other.
  int NewStream(TopicPartition partition, Promise promise);
  // The next record of a stream: its value names it. `number` from 0.
  std::string NextValue(int stream, size_t padding);
  int64_t sent(int stream) const { return static_cast<int64_t>(streams_[static_cast<size_t>(stream)].records.size()); }
  // Told to the producer. `offset` -1: it was not told where.
  void OnAcknowledged(int stream, int64_t number, int64_t offset, absl::Duration now);
  // Another client was told that the partition has replicated everything below `end`.
  void OnReplicated(const TopicPartition& partition, int64_t end);
  // Behind the last record that was acknowledged with acks=all.
  int64_t acknowledged_end(const TopicPartition& partition) const;

  // Whether a producer with acks=1 writes to it.
  bool HasWritesWithoutReplicas(const TopicPartition& partition) const {
    return std::ranges::any_of(streams_, [&](const Stream& each) {
      return each.partition == partition && each.promise == Promise::kMayBeLost;
    });
  }

  // A consumer was given this record.
  void OnRead(const TopicPartition& partition, int64_t offset, std::string_view value);
  uint64_t read() const { return read_; }
  uint64_t acknowledged() const { return acknowledged_; }

  // The guarantees allow that what was acknowledged so far from `offset` on is lost.
  void GiveUp(const TopicPartition& partition, int64_t offset);

  // An operator has accepted a gap, so the log may lack these offsets. None of them may have been acknowledged or read.
  void OnGapAccepted(const TopicPartition& partition, int64_t from, int64_t to) { gaps_[partition][from] = to; }

  // No fault follows the first record of a stream with acks=1, so none of its records may be lost (B41).
  void ExpectOnlyPlannedHandovers() { only_handovers_ = true; }

  // Whether the log of a partition, from `start` up to its high watermark, keeps every promise.
  void JudgeLog(const TopicPartition& partition, const RecordLog& log, int64_t start = 0);
  // The same for the compacted topic: no key is back after its deletion, and none is lost.
  void JudgeTable(const TopicPartition& partition, const Table& table);
  // Of a topic that was deleted and created again at `born`: nothing in it was acknowledged before.
  void JudgeNewLife(const TopicPartition& partition, const RecordLog& log, absl::Duration born);
  // What happened first that must not; empty: nothing.
  const std::string& violation() const { return violation_; }
  void Violated(std::string what) {
    if (violation_.empty()) violation_ = std::move(what);
  }

 private:
  struct Record {
    bool acknowledged = false;
    int64_t offset = -1;
    absl::Duration at;  // of the acknowledgement
  };
  struct Stream {
    TopicPartition partition;
    Promise promise;
    std::vector<Record> records;
  };
  void JudgeStream(size_t stream, const std::vector<std::vector<int64_t>>& offsets, int64_t start);

  std::vector<Stream> streams_;
  std::map<TopicPartition, int64_t> acknowledged_end_;
  std::map<TopicPartition, RecordLog> seen_;
  std::map<TopicPartition, std::map<int64_t, int64_t>> gaps_;  // their ends, by their first offsets
  bool only_handovers_ = false;
  uint64_t read_ = 0;
  uint64_t acknowledged_ = 0;
  std::string violation_;
};

}  // namespace synod::sim
