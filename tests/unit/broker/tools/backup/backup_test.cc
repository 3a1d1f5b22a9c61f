// Backs up, prunes and restores a cluster in memory, through a store that fails at every call in turn.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>

#include "tests/unit/broker/tools/backup/backups.h"

namespace synod::topic_backup {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

void LiveThroughADay(Backups* b) {
  std::map<std::string, FakeTopic>& topics = b->cluster.topics;
  const std::function<void()> steps[] = {
      [&] { topics["a"].Write(0, 4); },
      [&] { topics["a"].logs[0].StartAt(11), topics["a"].logs[1].StartAt(6), ++topics["a"].epoch; },
      [&] { b->cluster.Create("b", 2).Write(1, 3, "another life"); },
      [&] { b->writer = b->NewWriter(), topics["a"].logs.emplace_back(), topics["a"].Write(2, 2); },
      [&] { topics["a"].Write(0, 3), topics["a"].logs[0].StartAt(22); },
      [&] { topics.erase("b"); }};
  b->BackUp();
  for (const auto& step : steps) {
    step();
    for (int i = 0; i < 2; ++i) {
      b->cluster.Pass(absl::Minutes(50));
      b->BackUp();
      b->PruneAll();
    }
    b->ExpectCurrent();
  }
}

// P1, P2, P4
TEST(TopicBackup, EveryPointCanBeRestoredWhicheverCallFails) {
  Backups whole;
  LiveThroughADay(&whole);
  EXPECT_LT(whole.store.Names(kPointFolder).size(), 8u) << "nothing was pruned";
  for (int64_t call = 0; call < 2 * whole.store.calls && !HasFailure(); ++call) {
    SCOPED_TRACE(call);
    Backups backups;
    backups.store.failing_call = call / 2;
    backups.store.failure_takes_effect = call % 2 == 1;
    LiveThroughADay(&backups);
  }
}

// P4
TEST(TopicBackup, TwoWritersThatPruneAndPauseOnlyWasteSpace) {
  for (uint64_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Backups backups;
    std::unique_ptr<Writer> writers[] = {backups.NewWriter(), backups.NewWriter()};
    backups.cluster.on_fetch = [&] { random.OneIn(4) ? backups.PruneAll() : void(); };
    for (int step = 0; step < 25; ++step) {
      FakeTopic& topic = backups.cluster.topics["a"];
      topic.Write(0, 1);
      if (random.OneIn(3)) topic.logs[0].StartAt(topic.logs[0].end - 3), topic.logs[1].StartAt(6);
      std::unique_ptr<Writer>& writer = writers[random.OneIn(4) ? 1 : 0];
      if (random.OneIn(6)) writer = backups.NewWriter({.full = random.OneIn(2)});
      backups.cluster.Pass(absl::Minutes(random.Between(1, 70)));
      backups.BackUp(writer.get());
      backups.ExpectCurrent();
    }
  }
}

TEST(TopicBackup, DeletedRecordsAndLeftoversLeaveTheStore) {
  Backups backups;
  backups.BackUp();
  for (const char* folder : {kChunkFolder, kPointFolder})
    backups.store.objects[backups.store.Names(folder)[0] + ".tmp-a1B2c3"];
  backups.store.objects["chunks/notes.txt"];
  backups.cluster.topics.erase("b");
  for (FakeLog& log : backups.cluster.topics["a"].logs) log.StartAt(log.end);
  for (int i = 0; i < 6; ++i) {
    backups.cluster.Pass(absl::Minutes(50));
    backups.BackUp();
    backups.PruneAll();
  }
  EXPECT_EQ(backups.store.Names(kChunkFolder), std::vector<std::string>{"chunks/notes.txt"});
  EXPECT_EQ(backups.store.Names(kPointFolder).size(), 5u) << "those within the time, and one before it";
}

TEST(TopicBackup, ALongFirstCopyResumesWhereItWasKilled) {
  Backups backups;
  backups.cluster.topics["a"].Write(0, 30);
  backups.store.on_change = nullptr;
  for (int i = 0; i < 30 && (i == 0 || !backups.Newest().unfinished.empty()); ++i)
    ASSERT_EQ(backups.Round(backups.NewWriter().get(), absl::Seconds(3)).status(), absl::OkStatus());
  EXPECT_EQ(backups.Newest().topics.at("a").LiveOffsets(), 76);
  EXPECT_GT(backups.store.Names(kPointFolder).size(), 3u);
}

// P3
TEST(TopicBackup, GroupOffsetsAreClampedAndOutlastAnUnreadableGroup) {
  Backups backups;
  backups.cluster.topics["a"].groups["g"] = {{0, {4, "kept"}}, {1, {99}}, {7, {1}}};
  backups.BackUp();
  const GroupOffsets expected = {{"g", {{0, {4, "kept"}}, {1, {6}}}}};
  EXPECT_EQ(backups.Newest().topics.at("a").groups, expected);
  backups.cluster.topics["a"].groups.clear();
  backups.cluster.group_problem = absl::UnavailableError("no coordinator");
  EXPECT_THAT(backups.BackUp(), Contains(HasSubstr("no coordinator")));
  EXPECT_EQ(backups.Newest().topics.at("a").groups, expected);
  backups.cluster.group_problem = absl::OkStatus();
  backups.BackUp();
  EXPECT_THAT(backups.Newest().topics.at("a").groups, IsEmpty()) << "the group was deleted";
}

TEST(TopicBackup, ATopicWithoutALeaderKeepsItsEntryAndHoldsUpNoOther) {
  Backups backups;
  backups.BackUp();
  const int64_t before_ms = backups.Newest().topics.at("a").sampled_ms;
  backups.cluster.topics["a"].leaderless = {1};
  for (auto& [name, topic] : backups.cluster.topics) topic.Write(0, 1);
  EXPECT_THAT(backups.BackUp(), Contains("a-1: it has no leader that responds"));
  EXPECT_EQ(backups.Newest().OldestMs(), before_ms);
  EXPECT_EQ(backups.Newest().topics.at("b").LiveOffsets(), 6);
}

// P2
TEST(TopicBackup, RecordsThatTheClusterLostBeginANewCopy) {
  for (const int written : {0, 1, 3}) {
    Backups backups;
    backups.BackUp();
    FakeTopic& topic = backups.cluster.topics["a"];
    topic.logs[0].batches.erase(10);
    topic.logs[0].end = 8;
    ++topic.epoch;
    topic.Write(0, written, "after an unclean election");
    backups.BackUp();
    backups.BackUp();
    backups.ExpectCurrent();
  }
}

// P2
TEST(TopicBackup, ATopicThatIsReplacedDuringARoundIsLeftOut) {
  Backups backups;
  backups.BackUp();
  backups.cluster.topics["b"].Write(0, 1);
  backups.cluster.on_fetch = [&] { backups.cluster.Create("b", 1).Write(0, 9, "another life"); };
  backups.BackUp();
  EXPECT_FALSE(backups.Newest().topics.contains("b"));
}

// P2
TEST(TopicBackup, ATombstoneThatMayHaveBeenMissedBeginsANewCopy) {
  for (const auto& [minutes, policy] : {std::pair(1, "compact"), {40, "compact"}, {40, "delete"}}) {
    Backups backups;
    backups.exact = false;
    FakeTopic& topic = backups.cluster.topics["b"];
    topic.settings = {{"cleanup.policy", "compact"}, {"delete.retention.ms", "3600000"}};
    backups.BackUp();
    topic.Write(0, 3);
    topic.logs[0].batches.erase(2);
    topic.logs[0].batches.erase(6);
    backups.cluster.Pass(absl::Minutes(minutes));
    topic.settings = {{"cleanup.policy", policy},
                      {"delete.retention.ms", "86400000"}};  // too late for a tombstone that is gone
    backups.BackUp();
    backups.BackUp();
    FakeLogs logs;
    ASSERT_EQ(RestoreInto(&backups.store, backups.Newest().topics.at("b"), &logs).status(), absl::OkStatus());
    EXPECT_EQ(logs[0].end, 10);
    EXPECT_EQ(logs[0].batches.contains(2), minutes == 1);
  }
}

TEST(TopicBackup, RecordsThatExpireFirstAreCounted) {
  Backups backups;
  backups.BackUp();
  backups.cluster.topics["b"].Write(0, 5);
  backups.cluster.topics["b"].logs[0].StartAt(9);
  EXPECT_THAT(backups.BackUp(), Contains(HasSubstr("5 offsets were deleted before")));
  EXPECT_EQ(backups.Newest().topics.at("b").missed, 5);
}

// P6
TEST(TopicBackup, ADeletionInATopicWithoutRetentionIsNoLoss) {
  Backups backups;
  backups.cluster.topics["b"].settings["retention.ms"] = "-1";
  backups.BackUp();
  backups.cluster.topics["b"].Write(0, 5);
  backups.cluster.topics["b"].logs[0].StartAt(9);
  EXPECT_TRUE(backups.BackUp().empty());
  EXPECT_TRUE(backups.cluster.gaps.empty());
  backups.ExpectCurrent();
}

TEST(TopicBackup, ACorruptBatchAnotherClusterAndAnEmptiedStoreAreNoticed) {
  Backups backups;
  backups.BackUp();
  backups.store.objects.clear();
  backups.BackUp();
  backups.ExpectCurrent();
  backups.cluster.topics["b"].Write(0, 1);
  backups.cluster.topics["b"].logs[0].batches[6].back() ^= 1;
  EXPECT_THAT(backups.BackUp(),
              Contains("b-0: the leader's batch at offset 4 is corrupt; `synod topic verify` repairs it"));
  backups.cluster.cluster_id = "two";
  EXPECT_THAT(backups.BackUp(), Contains(HasSubstr("holds backups of cluster one")));
}

// P5
TEST(TopicBackup, ARestoreThatFailsAtAnyCallGoesOnWithoutRepeatingABatch) {
  Backups backups;
  backups.cluster.topics["a"].logs[0].StartAt(3);
  backups.BackUp();
  const TopicCopy copy = backups.Newest().topics.at("a");
  int failures = 0;
  for (int failing = 0; failures == failing; ++failing) {
    FakeLogs logs(2);
    int calls = 0;
    const auto fails = [&] { return calls++ == failing; };
    const auto target = [&](const std::vector<Append>& appends) -> absl::StatusOr<std::vector<int64_t>> {
      if (fails()) return absl::UnavailableError("not sent");
      std::vector<int64_t> ends = ApplyAppends(appends, &logs);
      if (fails()) return absl::UnavailableError("not answered");
      return ends;
    };
    failures += Restore(&backups.store, copy, target, &GoOn, {.request_bytes = 200}).ok() ? 0 : 1;
    backups.store.failing_call = backups.store.calls + failing / 2;
    RestoreInto(&backups.store, copy, &logs).IgnoreError();
    backups.store.failing_call = -1;
    ASSERT_EQ(RestoreInto(&backups.store, copy, &logs).status(), absl::OkStatus());
    EXPECT_EQ(logs, backups.cluster.topics["a"].logs);
  }
  EXPECT_GT(failures, 6);
}

// P6
TEST(TopicBackup, DamageIsReportedWithTheObjectsName) {
  Backups backups;
  backups.BackUp();
  stores::MemoryStore& store = backups.store;
  const PointName newest = backups.Newest().name;
  const auto verify = [&]() -> absl::Status {
    SYNOD_ASSIGN_OR_RETURN(const Point point, ReadPoint(&store, newest));
    for (const auto& [name, copy] : point.topics) SYNOD_RETURN_IF_ERROR(Verify(&store, copy, &GoOn));
    return absl::OkStatus();
  };
  std::vector<std::string> names = store.Names(kChunkFolder);
  names.push_back(newest.ToString());
  for (size_t i = 0; i < names.size(); ++i) {
    const std::string intact = store.objects.at(names[i]);
    std::vector<std::string> damaged = {store.objects.at(names[(i + 1) % names.size()]), intact + "x"};
    for (size_t at = 0; at < intact.size(); ++at) {
      damaged.push_back(intact.substr(0, at));
      damaged.emplace_back(intact)[at] ^= static_cast<char>(1 << at % 8);
    }
    for (const std::string& bytes : damaged) {
      store.objects[names[i]] = bytes;
      const absl::Status status = verify();
      ASSERT_TRUE(absl::IsDataLoss(status) && status.message().find(names[i]) != std::string::npos) << status;
    }
    store.objects.erase(names[i]);
    EXPECT_EQ(verify(), absl::DataLossError("memory/" + names[i] + " is missing"));
    store.objects[names[i]] = intact;
  }
  EXPECT_EQ(verify(), absl::OkStatus());
}

TEST(TopicBackup, TheInvariantsFailForACopyThatContradictsItself) {
  Backups backups;
  backups.cluster.topics["a"].groups["g"] = {{0, {4}}};
  backups.BackUp();
  const auto check_after = [copy = backups.Newest().topics.at("a")](void (*change)(TopicCopy*)) {
    TopicCopy changed = copy;
    change(&changed);
    TopicRun(changed).CheckInvariants();
  };
  check_after([](TopicCopy*) {});
  EXPECT_DEATH(check_after([](TopicCopy* copy) { ++copy->partitions[0].end; }), "next_offset");
  EXPECT_DEATH(check_after([](TopicCopy* copy) { --copy->offsets; }), "lack offsets");
  EXPECT_DEATH(check_after([](TopicCopy* copy) { copy->spans.clear(); }), "miscounts");
  EXPECT_DEATH(check_after([](TopicCopy* copy) { copy->groups["g"][0].offset = 11; }), "P3: g");
}

}  // namespace
}  // namespace synod::topic_backup
