// A log with transactional producers and a read_committed consumer.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/model/transaction_marker.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {

inline std::string InTransaction(int64_t producer, int16_t epoch, int32_t sequence, std::string_view key = "k") {
  BatchHeader fields = From(producer, epoch, sequence);
  fields.attributes = BatchHeader::kTransactional;
  return BatchBuilder(fields).Add(key, "v", kNow).Build();
}

// Every batch has one record.
struct TransactionHarness : LogHarness {
  std::map<int64_t, int32_t> sequences;
  int32_t next_number = 0;

  void Plain(std::string_view key = "filler", int count = 1) {
    for (int i = 0; i < count; ++i) Append(BatchBuilder().Add(key, "v", kNow).Build());
  }
  void Send(int64_t producer, std::string_view key = "k") {
    EXPECT_EQ(Append(InTransaction(producer, 0, sequences[producer]++, key)).error, ErrorCode::kNone);
  }
  void End(int64_t producer, bool commit, int16_t epoch = 0) {
    EXPECT_EQ(log->AppendMarker({producer, epoch, commit, next_number++}, LeaderEpoch(1), now).value().error,
              ErrorCode::kNone);
  }
  void Commit(int64_t producer) { End(producer, true); }
  void Abort(int64_t producer) { End(producer, false); }
  void Checkpoint() {
    log->WantCheckpoint();
    Sync();
  }
  // The high watermark reaches the end.
  void Replicate() {
    log->SettleMarkers(log->end_offset());
    Checkpoint();
  }
  void Restart(bool clean) {
    if (clean) {
      ASSERT_TRUE(log->CloseCleanly().ok());
    } else {
      Crash();
    }
    Open(clean);
  }
  // Runs passes until none is due.
  absl::Status TryCompact(int64_t high_watermark) {
    for (int pass = 0; pass < 10; ++pass) {
      auto compaction = log->BeginCompaction(high_watermark, now);
      if (!compaction.has_value()) return absl::OkStatus();
      if (absl::Status status = Install(*compaction, compaction->run()); !status.ok()) return status;
    }
    ADD_FAILURE() << "compaction does not end";
    return absl::OkStatus();
  }
  bool Holds(int64_t offset) { return BatchHeader::Decode(Read(offset, INT64_MAX, 1)).base_offset == offset; }

  // The offsets that Kafka's Java consumer would deliver.
  std::vector<int64_t> Consume(int64_t offset, int64_t high_watermark, size_t max_bytes = 1 << 20) {
    std::vector<int64_t> delivered;
    for (const int64_t limit = log->LastStableOffset(high_watermark); offset < limit;) {
      const std::string bytes = Read(offset, limit, max_bytes);
      if (bytes.empty()) break;
      const std::vector<AbortedTransaction> listed = log->AbortedTransactions(offset, log->last_read_end());
      auto next = listed.begin();
      std::set<int64_t> aborted;
      for (std::string_view rest = bytes; !rest.empty();) {
        const BatchHeader batch = BatchHeader::Decode(rest);
        for (; next != listed.end() && next->first_offset <= batch.last_offset(); ++next)
          aborted.insert(next->producer_id);
        if (const auto marker = DecodeMarker(rest)) {
          if (!marker->commit) aborted.erase(batch.producer_id);
        } else if (!batch.transactional() || !aborted.contains(batch.producer_id)) {
          delivered.push_back(batch.base_offset);
        }
        offset = batch.next_offset();
        rest.remove_prefix(batch.size_bytes());
      }
      EXPECT_TRUE(next == listed.end()) << "an aborted transaction beyond the data was listed";
    }
    return delivered;
  }
  std::vector<int64_t> Consume() { return Consume(log->start_offset(), log->end_offset()); }
};

}  // namespace synod::broker::log
