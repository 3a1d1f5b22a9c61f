// cleanup.policy=compact: the newest record of every key stays, in place, and nobody gets stuck.
#include "broker/log/compaction.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "broker/log/compression/compression.h"
#include "broker/log/key_hash.h"
#include "coordinator/base/check.h"
#include "tests/unit/broker/log/log_harness.h"

namespace synod::broker::log {
namespace {

using ::testing::ElementsAre;

struct Found {
  int64_t offset;
  std::optional<std::string> value;
  int64_t timestamp_ms;
  bool operator==(const Found&) const = default;
};

class CompactionTest : public ::testing::Test {
 protected:
  CompactionTest() {
    harness_->settings.compact = true;
    harness_->settings.delete_old = false;
    harness_->settings.segment_bytes = 2000;
    harness_->settings.index_interval_bytes = 300;
    harness_->settings.min_cleanable_dirty_ratio = 0.1;
  }

  // One record; none: a tombstone.
  void Put(const std::string& key, std::optional<std::string_view> value, Codec codec = Codec::kNone) {
    BatchHeader fields;
    fields.attributes = static_cast<int16_t>(codec);
    BatchBuilder builder(fields);
    builder.Add(key, value, harness_->now);
    ASSERT_EQ(harness_->Append(EncodeBatch(builder.header(), Compress(codec, builder.records()))).error,
              ErrorCode::kNone);
  }

  // With the checkpoint that compaction waits for. False: there was nothing to do.
  bool Compact(int64_t high_watermark = INT64_MAX) {
    harness_->log->WantCheckpoint();
    harness_->Sync();
    auto compaction =
        harness_->log->BeginCompaction(std::min(high_watermark, harness_->log->end_offset()), harness_->now);
    if (!compaction) return false;
    const absl::Status done = harness_->Install(*compaction, compaction->run());
    EXPECT_TRUE(done.ok()) << done;
    return true;
  }

  // All records by key, the last of each; checks that no batch is empty.
  std::map<std::string, Found> Latest() {
    std::map<std::string, Found> latest;
    records_ = 0;
    const std::string bytes = harness_->Read(harness_->log->start_offset());
    for (size_t at = 0; at < bytes.size();) {
      const std::string_view rest = std::string_view(bytes).substr(at);
      const BatchHeader batch = BatchHeader::Decode(rest);
      EXPECT_TRUE(ChecksumMatches(rest.substr(0, batch.size_bytes())));
      EXPECT_GT(batch.record_count, 0);
      std::string buffer;
      std::string_view records;
      SYNOD_CHECK(UnpackRecords(rest.substr(0, batch.size_bytes()), &buffer, &records).ok());
      RecordReader reader(records);
      Record record;
      for (; reader.Next(&record); ++records_) {
        std::optional<std::string> value;
        if (record.value) value = std::string(*record.value);
        latest[std::string(*record.key)] = {batch.base_offset + record.offset_delta, value, record.timestamp(batch)};
      }
      EXPECT_TRUE(reader.ok());
      at += batch.size_bytes();
    }
    return latest;
  }

  void NewDisk() {
    const TopicSettings settings = harness_->settings;
    harness_ = std::make_unique<LogHarness>();
    harness_->settings = settings;
  }

  std::unique_ptr<LogHarness> harness_ = std::make_unique<LogHarness>();
  int records_ = 0;
};

TEST_F(CompactionTest, Section21NewestRecordOfEveryKeyStaysWithItsOffset) {
  harness_->Open();
  Random random(5);
  constexpr Codec kCodecs[] = {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd};
  for (int i = 0; i < 600; ++i) {
    ++harness_->now;
    Put(absl::StrCat("key", random.Below(20)), absl::StrCat("value", i), kCodecs[random.Below(5)]);
  }
  const auto before = Latest();
  const int64_t size = harness_->log->size_bytes();
  ASSERT_TRUE(Compact());
  EXPECT_EQ(Latest(), before);
  EXPECT_LT(records_, 80);
  EXPECT_LT(harness_->log->size_bytes(), size / 5);
  EXPECT_FALSE(Compact());  // nothing is dirty any more
  harness_->Crash();
  harness_->Open();
  EXPECT_EQ(harness_->log->damaged_from(), -1);
  EXPECT_EQ(Latest(), before);
  EXPECT_EQ(harness_->log->end_offset(), 600);
}

TEST_F(CompactionTest, Row11ReaderInAGapGetsTheBatchBehindIt) {
  harness_->Open();
  for (int i = 0; i < 300; ++i) Put(absl::StrCat("key", i % 3), "v");
  ASSERT_TRUE(Compact());
  for (int64_t offset = 0; offset < 300; ++offset) {
    const std::string bytes = harness_->Read(offset, 300, 1);
    ASSERT_FALSE(bytes.empty()) << offset;
    ASSERT_GE(BatchHeader::Decode(bytes).last_offset(), offset);
  }
}

TEST_F(CompactionTest, TombstonesStayForTheirTimeAndThenGoForGood) {
  harness_->settings.delete_retention_ms = 1000;
  harness_->Open();
  Put("gone", "v");
  Put("gone", std::nullopt);
  for (int i = 0; i < 100; ++i) Put("other", "v");
  ASSERT_TRUE(Compact());
  auto latest = Latest();
  ASSERT_TRUE(latest.contains("gone"));
  EXPECT_EQ(latest["gone"].value, std::nullopt);
  EXPECT_EQ(latest["gone"].timestamp_ms, kNow);  // though the batch now says until when it stays
  harness_->now += 999;
  for (int i = 0; i < 100; ++i) Put("other", "v");
  ASSERT_TRUE(Compact());
  EXPECT_TRUE(Latest().contains("gone"));
  harness_->now += 1;
  for (int i = 0; i < 100; ++i) Put("other", "v");
  ASSERT_TRUE(Compact());
  EXPECT_FALSE(Latest().contains("gone"));
}

TEST_F(CompactionTest, ExpiredTombstonesAreRemovedWithoutNewWrites) {
  for (const int64_t retention_ms : {int64_t{1000}, INT64_MAX}) {
    harness_->settings.delete_retention_ms = retention_ms;
    NewDisk();
    harness_->Open();
    Put("kept", "v");
    Put("gone", std::nullopt);
    for (int i = 0; i < 100; ++i) Put("other", "v");
    ASSERT_TRUE(Compact());
    harness_->now += 999;
    EXPECT_FALSE(Compact());
    harness_->now += 1;
    EXPECT_EQ(Compact(), retention_ms == 1000);
    EXPECT_FALSE(Compact());
    EXPECT_EQ(Latest().contains("gone"), retention_ms != 1000);
    for (int i = 0; i < 100; ++i) Put("other", "v");
    ASSERT_TRUE(Compact());
    EXPECT_EQ(Latest().contains("gone"), retention_ms != 1000);
    EXPECT_TRUE(Latest().contains("kept"));
  }
}

TEST_F(CompactionTest, B19AnExpiredTombstoneWaitsForFollowersAndItsRemovalIsRemembered) {
  harness_->settings.delete_retention_ms = 1000;
  harness_->Open();
  Put("gone", "v");
  Put("gone", std::nullopt);
  for (int i = 0; i < 100; ++i) Put("other", "v");
  harness_->log->KeepTombstonesFrom(1);
  ASSERT_TRUE(Compact());
  harness_->now += 1000;
  ASSERT_TRUE(Compact());
  EXPECT_FALSE(Compact());
  EXPECT_TRUE(Latest().contains("gone"));
  EXPECT_EQ(harness_->log->purged_offset(), 0);
  harness_->log->KeepTombstonesFrom(2);
  ASSERT_TRUE(Compact());
  EXPECT_FALSE(Latest().contains("gone"));
  harness_->Crash();
  harness_->Open();
  EXPECT_EQ(harness_->log->purged_offset(), 2);
}

TEST_F(CompactionTest, B19ALogWithoutAValidPurgedOffsetMayLackAnyTombstoneThatWasCompacted) {
  harness_->Open();
  for (int i = 0; i < 100; ++i) Put("key", "v");
  ASSERT_TRUE(Compact());
  const std::string file = harness_->path + "/purged-offset";
  harness_->Crash();
  harness_->disk.FlipBit(file, 12, 1);
  harness_->Open();
  const int64_t assumed = harness_->log->purged_offset();
  EXPECT_GT(assumed, 50);
  harness_->Crash();
  ASSERT_TRUE(harness_->disk.Remove(file).ok());
  harness_->Open();
  EXPECT_EQ(harness_->log->purged_offset(), assumed);
}

TEST_F(CompactionTest, B19RecordsThatReplacedThoseOfARunningPassAreCompactedByTheNext) {
  harness_->settings.delete_retention_ms = 0;
  harness_->Open();
  for (int i = 0; i < 100; ++i) Put(absl::StrCat("key", i), "v");
  harness_->log->WantCheckpoint();
  harness_->Sync();
  auto compaction = harness_->log->BeginCompaction(100, harness_->now);
  ASSERT_TRUE(compaction.has_value());
  const absl::Status ran = compaction->run();
  ASSERT_TRUE(harness_->log->StartAnewAt(0).ok());
  Put("gone", "v");
  Put("gone", std::nullopt);
  for (int i = 0; i < 200; ++i) Put("other", "v");
  ASSERT_TRUE(harness_->Install(*compaction, ran).ok());
  ASSERT_TRUE(Compact());
  ASSERT_TRUE(Compact());
  EXPECT_FALSE(Latest().contains("gone"));
}

TEST_F(CompactionTest, ACorruptBaseOffsetRemovesNoRecord) {
  harness_->Open();
  Put("key", "old");
  Put("key", "new");
  for (int i = 0; i < 100; ++i) Put("other", "v");
  const std::string segment = "/logs/t-0/00000000000000000000.log";
  harness_->disk.FlipBit(segment, 7, 3);
  const std::string corrupt = harness_->disk.Contents(segment);
  ASSERT_TRUE(Compact());
  EXPECT_EQ(harness_->disk.Contents(segment), corrupt);
}

TEST_F(CompactionTest, ThePauseAfterAFailedPassEndsWhenTheDamageIsFound) {
  harness_->Open();
  for (int i = 0; i < 100; ++i) Put("key", "v");
  std::vector<std::string> segments = harness_->disk.Files("/logs/t-0/");
  std::erase_if(segments, [](const std::string& path) { return !path.ends_with(".log"); });
  harness_->disk.FlipBit(segments[1], 0, 0);
  const size_t before = harness_->disk.Contents(segments[0]).size();
  ASSERT_TRUE(Compact());
  ASSERT_FALSE(Compact());
  harness_->log->DistrustPageCache();
  std::string bytes;
  for (int64_t offset = 0; offset < 100; ++offset) harness_->log->Read(offset, 100, 1, true, &bytes).IgnoreError();
  ASSERT_GT(harness_->log->damaged_from(), 0);
  ASSERT_TRUE(Compact());
  EXPECT_LT(harness_->disk.Contents(segments[0]).size(), before);
}

TEST_F(CompactionTest, APassDuringWhichDamageIsFoundIsNotInstalled) {
  harness_->Open();
  for (int i = 0; i < 100; ++i) Put("key", "v");
  harness_->log->WantCheckpoint();
  harness_->Sync();
  auto compaction = harness_->log->BeginCompaction(100, harness_->now);
  ASSERT_TRUE(compaction.has_value());
  const absl::Status ran = compaction->run();
  const std::string segment = "/logs/t-0/00000000000000000000.log";
  harness_->disk.FlipBit(segment, 30, 0);
  const std::string corrupt = harness_->disk.Contents(segment);
  std::string bytes;
  ASSERT_TRUE(absl::IsDataLoss(harness_->log->Read(0, 100, 1, true, &bytes).status()));
  harness_->Install(*compaction, ran).IgnoreError();
  EXPECT_TRUE(harness_->disk.Contents(segment) == corrupt);
}

TEST_F(CompactionTest, OnlyCommittedAndOldEnoughSegmentsAreTouched) {
  harness_->settings.min_compaction_lag_ms = 500;
  harness_->Open();
  for (int i = 0; i < 100; ++i) Put("key", "v");
  EXPECT_FALSE(Compact());
  harness_->now += 500;
  EXPECT_FALSE(Compact(5));
  EXPECT_TRUE(Compact());
}

TEST_F(CompactionTest, NeverMovesTheStartOfTheLog) {
  harness_->Open();
  for (int i = 0; i < 200; ++i) Put("key", "v");
  ASSERT_TRUE(Compact());
  ASSERT_EQ(harness_->disk.Contents("/logs/t-0/00000000000000000000.log"), "");
  const auto before = Latest();
  for (const bool restart : {false, true}) {
    if (restart) harness_->Crash();
    if (restart) harness_->Open();
    ASSERT_TRUE(harness_->log->Retain(200, harness_->now).ok());
    EXPECT_EQ(harness_->log->start_offset(), 0);
    EXPECT_EQ(Latest(), before);
  }
}

TEST_F(CompactionTest, MaxCompactionLagHoldsForAnIdleLog) {
  harness_->settings.max_compaction_lag_ms = 1000;
  harness_->settings.delete_retention_ms = 0;
  harness_->Open();
  Put("kept", "v");
  Put("erased", "secret");
  Put("erased", std::nullopt);
  harness_->now += 999;
  ASSERT_TRUE(harness_->log->Retain(3, harness_->now).ok());
  EXPECT_FALSE(Compact());
  harness_->now += 1;
  ASSERT_TRUE(harness_->log->Retain(3, harness_->now).ok());
  EXPECT_FALSE(Compact(2));  // not all of it is committed
  ASSERT_TRUE(Compact());
  EXPECT_THAT(harness_->Ranges(0), ElementsAre("0-0", "2-2"));
  EXPECT_FALSE(Compact());
  Put("next", "v");
  harness_->Sync();
  harness_->Crash();
  harness_->Open();
  EXPECT_THAT(harness_->Ranges(0), ElementsAre("0-0", "2-2", "3-3"));
}

TEST_F(CompactionTest, TheLastBatchOfALogStaysEvenIfItIsAnExpiredTombstone) {
  harness_->settings.max_compaction_lag_ms = 1000;
  harness_->Open();
  BatchHeader fields;
  fields.attributes = BatchHeader::kDeleteHorizon;
  const std::string tombstone = BatchBuilder(fields).Add("key", std::nullopt, kNow).Build();
  ASSERT_TRUE(harness_->log->AppendAsFollower(Stamped(tombstone, 0, 1) + Stamped(tombstone, 1, 1), kNow).ok());
  harness_->now += 1000;
  ASSERT_TRUE(harness_->log->Retain(2, harness_->now).ok());
  ASSERT_TRUE(Compact());
  EXPECT_THAT(harness_->Ranges(0), ElementsAre("1-1"));
}

TEST_F(CompactionTest, B12WithoutDescriptorsOrSpaceItChangesNothingAndIsRepeatedSoon) {
  harness_->Open();
  for (int i = 0; i < 100; ++i) Put("key", "v");
  harness_->log->WantCheckpoint();
  harness_->Sync();
  auto compaction = harness_->log->BeginCompaction(100, harness_->now);
  ASSERT_TRUE(compaction.has_value());
  const absl::Status ran = compaction->run();
  harness_->disk.SetMaxOpenFiles(0);
  ASSERT_TRUE(harness_->Install(*compaction, ran).ok());
  harness_->disk.ClearFaults();
  EXPECT_EQ(harness_->Ranges(0).size(), 100u);
  harness_->now += 60'000;
  harness_->disk.SetCapacity(harness_->disk.used_bytes());
  ASSERT_TRUE(Compact());
  EXPECT_EQ(harness_->Ranges(0).size(), 100u);
  harness_->now += 60'000;
  harness_->disk.SetCapacity(sim::SimDisk::kUnlimited);
  ASSERT_TRUE(Compact());
  EXPECT_LT(harness_->Ranges(0).size(), 50u);
}

TEST_F(CompactionTest, SmallSegmentsAreMerged) {
  harness_->Open();
  for (int i = 0; i < 2000; ++i) Put(absl::StrCat("key", i % 50), absl::StrCat(i));
  const size_t files = harness_->disk.Files("/logs/t-0/0").size();
  ASSERT_TRUE(Compact());
  for (int i = 0; i < 100; ++i) Put(absl::StrCat("key", i % 50), absl::StrCat(i));
  ASSERT_TRUE(Compact());
  EXPECT_GT(files, 100u);
  EXPECT_LT(harness_->disk.Files("/logs/t-0/0").size(), 20u);
}

TEST_F(CompactionTest, MemoryForKeysIsBoundedAndTheNextPassGoesOn) {
  harness_->Open();
  for (int i = 0; i < 400; ++i) Put(absl::StrCat("key", i % 100), absl::StrCat(i));
  harness_->log->WantCheckpoint();
  harness_->Sync();
  const auto before = Latest();
  CompactionPlan plan;
  plan.file_system = &harness_->disk;
  plan.path = harness_->path;
  plan.max_keys = 30;
  CompactionGroup group;
  group.segments.push_back({});
  const std::string first = harness_->disk.Contents("/logs/t-0/00000000000000000000.log");
  group.segments[0].bytes = first.size();
  for (std::string_view rest = first; !rest.empty(); rest.remove_prefix(BatchHeader::Decode(rest).size_bytes()))
    ++group.to;
  plan.groups.push_back(group);
  ASSERT_TRUE(plan.Run().ok());
  EXPECT_LE(plan.cleaned_offset, 30);
  EXPECT_GT(plan.cleaned_offset, 0);
}

TEST_F(CompactionTest, LogThatWasCutMeanwhileKeepsItsFiles) {
  harness_->Open();
  for (int i = 0; i < 200; ++i) Put(absl::StrCat("key", i % 3), absl::StrCat(i));
  harness_->log->WantCheckpoint();
  harness_->Sync();
  auto compaction = harness_->log->BeginCompaction(200, harness_->now);
  ASSERT_TRUE(compaction.has_value());
  const absl::Status ran = compaction->run();
  ASSERT_TRUE(harness_->log->TruncateTo(50).ok());
  const auto before = Latest();
  ASSERT_TRUE(harness_->Install(*compaction, ran).ok());
  EXPECT_EQ(Latest()["key1"], before.at("key1"));
  EXPECT_EQ(harness_->log->end_offset(), 50);
  harness_->Crash();
  harness_->Open();
  EXPECT_EQ(harness_->log->end_offset(), 50);
  EXPECT_EQ(Latest(), before);
}

TEST_F(CompactionTest, D4CrashAtEveryStepLosesNoKey) {
  int cut_short = 0;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    NewDisk();
    // Every other time the last segment is compacted too.
    harness_->settings.max_compaction_lag_ms = seed % 2 == 0 ? 1000 : INT64_MAX;
    harness_->settings.segment_bytes = seed % 4 == 0 ? 20000 : 2000;
    harness_->Open();
    Random random(seed);
    for (int i = 0; i < 120; ++i) Put(absl::StrCat("key", random.Below(7)), absl::StrCat(i));
    harness_->log->WantCheckpoint();
    harness_->Sync();
    harness_->now += 1000;
    ASSERT_TRUE(harness_->log->Retain(120, harness_->now).ok());
    const auto before = Latest();
    auto compaction = harness_->log->BeginCompaction(120, harness_->now);
    ASSERT_TRUE(compaction.has_value());
    random.OneIn(3) ? harness_->disk.StopAfterSyncs(random.Below(12))
                    : harness_->disk.StopAfterWrites(random.Below(60));
    const absl::Status finished = harness_->Install(*compaction, compaction->run());
    cut_short += finished.ok() ? 0 : 1;
    harness_->log.reset();
    harness_->disk.Crash(&random);
    harness_->Open();
    // What the first start made of it must hold for the next one.
    const bool clean = random.OneIn(2);
    if (clean) {
      ASSERT_TRUE(harness_->log->CloseCleanly().ok());
    }
    harness_->log.reset();
    if (!clean) harness_->disk.Crash(&random);
    harness_->Open(clean);
    ASSERT_EQ(harness_->log->damaged_from(), -1) << "seed " << seed;
    ASSERT_EQ(harness_->log->end_offset(), 120) << "seed " << seed;
    ASSERT_EQ(Latest(), before) << "seed " << seed;
    ASSERT_THAT(harness_->Ranges(119), ElementsAre("119-119")) << "seed " << seed;
    for (const std::string& file : harness_->disk.Files("/logs")) {
      EXPECT_FALSE(file.ends_with(".cleaned") || file.ends_with(".swap") || file.ends_with(".deleted")) << file;
    }
  }
  EXPECT_GT(cut_short, 100);
}

TEST_F(CompactionTest, WithoutTheCheckpointAGapBetweenSegmentsIsNoEnd) {
  harness_->Open();
  for (int i = 0; i < 200; ++i) Put(absl::StrCat("key", i % 7), absl::StrCat(i));
  ASSERT_TRUE(Compact());
  const auto before = Latest();
  harness_->log.reset();
  ASSERT_TRUE(harness_->disk.Remove("/logs/t-0/checkpoint").ok());
  harness_->Open();
  EXPECT_EQ(harness_->log->end_offset(), 200);
  EXPECT_EQ(Latest(), before);
}

// Nobody looks into the batches of a topic that is not compacted; it may become so later.
TEST_F(CompactionTest, BatchesWhoseRecordsAreNumberedWronglyStayAndTakeNothingAlong) {
  harness_->settings.compact = false;
  harness_->Open();
  const auto odd = [this](std::vector<std::pair<int32_t, std::string>> records) {
    BatchBuilder builder;
    for (const auto& [delta, key] : records) {
      Record record;
      record.key = key;
      record.value = "odd";
      record.headers = std::string_view("\0", 1);
      builder.AddAt(delta, harness_->now, record);
    }
    BatchHeader fields = builder.header();
    fields.record_count = 1;
    fields.last_offset_delta = 0;
    ASSERT_EQ(harness_->Append(EncodeBatch(fields, builder.records())).error, ErrorCode::kNone);
  };
  Put("kept", "value");
  odd({{1000, "kept"}});
  odd({{0, "a"}, {0, "b"}, {0, "c"}});
  for (int i = 0; i < 60; ++i) Put("a", "value");
  harness_->settings.compact = true;
  harness_->log->SetSettings(harness_->settings);
  ASSERT_TRUE(Compact());
  EXPECT_LT(harness_->log->size_bytes(), 2000);
  EXPECT_THAT(harness_->Ranges(0), ::testing::IsSupersetOf({"0-0", "1-1", "2-2"}));
  EXPECT_EQ(harness_->log->damaged_from(), -1);
}

TEST(KeyHash, MatchesThePublishedVector) {  // vectors_sip128 of the reference implementation, the empty input
  const KeyHash secret{0x0706050403020100u, 0x0f0e0d0c0b0a0908u};
  EXPECT_EQ(HashKey("", secret), KeyHash(0xe6a825ba047f81a3u, 0x930255c71472f66du));
  EXPECT_NE(HashKey("a", secret), HashKey(std::string_view("a\0", 2), secret));
}

}  // namespace
}  // namespace synod::broker::log
