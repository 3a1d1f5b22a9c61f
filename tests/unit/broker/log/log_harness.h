// A partition's log on a simulated disk: written, synced, crashed and opened again.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/log/log_files.h"
#include "broker/log/partition_log.h"
#include "broker/model/record_batch.h"
#include "tests/support/sim_file.h"

namespace synod::broker::log {

inline constexpr int64_t kNow = 1700000000000;

inline TopicId TestTopicId(uint8_t n = 1) {
  TopicId id;
  id.bytes.fill(n);
  return id;
}

// `count` records k0, k1... whose value is `value`.
inline std::string MakeBatch(int count, std::string_view value = "v", int64_t timestamp_ms = kNow,
                             BatchHeader fields = {}) {
  BatchBuilder builder(fields);
  for (int i = 0; i < count; ++i) builder.Add(absl::StrCat("k", i), value, timestamp_ms + i);
  return builder.Build();
}

inline BatchHeader From(int64_t producer, int16_t epoch, int32_t sequence) {
  BatchHeader fields;
  fields.producer_id = producer;
  fields.producer_epoch = epoch;
  fields.base_sequence = sequence;
  return fields;
}

// As a leader has it in its log.
inline std::string Stamped(std::string batch, int64_t base_offset, int epoch) {
  const auto head = StampedHeader(batch, base_offset, LeaderEpoch(epoch));
  return batch.replace(0, head.size(), head.data(), head.size());
}

struct LogHarness {
  sim::SimDisk disk;
  TopicSettings settings;
  std::string path = "/logs/t-0";
  std::unique_ptr<PartitionLog> log;
  int64_t now = kNow;

  LogHarness() { EXPECT_TRUE(disk.CreateDirectories("/logs").ok()); }

  absl::Status TryOpen(bool clean = false) {
    log.reset();
    absl::StatusOr<std::unique_ptr<PartitionLog>> opened =
        PartitionLog::Open(&disk, path, TestTopicId(), settings, clean, now);
    if (!opened.ok()) return opened.status();
    log = *std::move(opened);
    log->CheckInvariants();
    return absl::OkStatus();
  }
  void Open(bool clean = false) {
    absl::Status status = TryOpen(clean);
    ASSERT_TRUE(status.ok()) << status;
  }
  // Appends as leader; the result must be an outcome.
  Appended Append(const std::string& batch, int epoch = 1) {
    disk.SetWallMillis(now);
    absl::StatusOr<Appended> appended = log->AppendAsLeader(batch, LeaderEpoch(epoch), now);
    EXPECT_TRUE(appended.ok()) << appended.status();
    log->CheckInvariants();
    return appended.ok() ? *appended : Appended{};
  }
  absl::Status TrySync() {
    log->CheckInvariants();
    absl::StatusOr<PartitionLog::SyncWork> work = log->BeginSync();
    if (!work.ok()) return work.status();
    for (const auto& file : work->files) {
      if (absl::Status synced = file->Sync(); !synced.ok()) return synced;
    }
    for (const std::string& file : work->paths) {
      if (absl::Status synced = SyncPath(&disk, file); !synced.ok()) return synced;
    }
    for (const std::string& directory : work->directories) {
      if (absl::Status synced = disk.SyncDirectory(directory); !synced.ok()) return synced;
    }
    return log->FinishSync(*work);
  }
  void Sync() {
    absl::Status status = TrySync();
    ASSERT_TRUE(status.ok()) << status;
  }
  // Finishes a compaction that has run, and makes the result durable.
  absl::Status Install(PartitionLog::Compaction& compaction, const absl::Status& ran) {
    absl::Status status = compaction.finish(ran);
    if (!status.ok() || !log->PollCompaction()) return status;
    while (status.ok() && log->PollCompaction()) status = TrySync();
    return status.ok() ? disk.SyncDirectory(path) : status;
  }
  void Crash(uint64_t seed = 1, sim::CrashKind kind = sim::CrashKind::kLoseAll) {
    log.reset();
    Random random(seed);
    disk.Crash(&random, kind);
  }
  std::string Read(int64_t offset, int64_t limit = INT64_MAX, size_t max_bytes = 1 << 30) {
    log->CheckInvariants();
    std::string out;
    absl::StatusOr<size_t> got = log->Read(offset, limit, max_bytes, true, &out);
    EXPECT_TRUE(got.ok()) << got.status();
    return out;
  }
  // "base-last" of each batch from `offset` on.
  std::vector<std::string> Ranges(int64_t offset, int64_t limit = INT64_MAX, size_t max_bytes = 1 << 30) {
    std::vector<std::string> ranges;
    const std::string bytes = Read(offset, limit, max_bytes);
    for (size_t at = 0; at < bytes.size();) {
      const BatchHeader batch = BatchHeader::Decode(std::string_view(bytes).substr(at));
      ranges.push_back(absl::StrCat(batch.base_offset, "-", batch.last_offset()));
      at += batch.size_bytes();
    }
    return ranges;
  }
};

}  // namespace synod::broker::log
