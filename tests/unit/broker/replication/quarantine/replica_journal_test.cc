// Rule K10: what a broker remembers of its partitions.
#include "broker/replication/quarantine/replica_journal.h"

#include "gtest/gtest.h"
#include "tests/support/sim_file.h"
#include "tests/support/test_executor.h"

namespace synod::broker::replication {
namespace {

class ReplicaJournalTest : public ::testing::Test, storage::SyncRunner {
 protected:
  ReplicaJournalTest() {
    EXPECT_TRUE(disk_.CreateDirectories("/logs").ok());
    Restart();
  }
  void Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) override {
    ++writes_;
    loop_.Post([work = std::move(work), done = std::move(done)]() mutable { done(work()); });
  }
  void Restart() {
    journal_.reset();
    disk_.Crash(&random_);
    journal_ = std::make_unique<ReplicaJournal>(
        ReplicaJournal::Parts{&disk_, this, &loop_, [](const ReplicaJournal::Key&) {},
                              [](const absl::Status& status) { ADD_FAILURE() << status; }},
        "/logs");
    EXPECT_TRUE(journal_->Load().ok());
  }
  void Note(int32_t partition, int32_t epoch, int32_t follower = 2) {
    cluster::PartitionInfo info;
    info.replicas = {BrokerId(1), BrokerId(follower)};
    info.state = {BrokerId(1), LeaderEpoch(epoch), 1, {BrokerId(1)}, {}};
    journal_->Note({TopicId(), partition}, info, {});
  }
  int32_t Latest(int32_t partition) const { return journal_->Latest({TopicId(), partition}).epoch.value(); }
  bool IsSynced() const { return journal_->Synced({}) == journal_->Latest({}); }
  void Sync() {
    ASSERT_TRUE(loop_.RunUntil([this] { return IsSynced(); }));
  }

  sim::SimDisk disk_;
  Random random_{1};
  sim::TestExecutor loop_;
  std::unique_ptr<ReplicaJournal> journal_;
  int writes_ = 0;
};

TEST_F(ReplicaJournalTest, K10ABatchIsOneWriteAndSurvivesPowerLossAndCompaction) {
  const cluster::RollbackMark mark{1, {2, 3, 4}, 5};
  journal_->NoteMark(mark, nullptr);
  for (int32_t epoch = 1; epoch <= 30; ++epoch) {
    for (int32_t partition = 0; partition < 100; ++partition) Note(partition, epoch);
    EXPECT_FALSE(IsSynced());
    Sync();
    EXPECT_EQ(writes_, epoch);
    if (epoch % 10 == 0) Restart();
    EXPECT_EQ(Latest(99), epoch);
  }
  const std::string text = disk_.Contents("/logs/replica-journal");
  EXPECT_LT(std::count(text.begin(), text.end(), '\n'), 4000);
  EXPECT_EQ(journal_->LastPartition(TopicId()), 99);
  EXPECT_EQ(journal_->mark(), mark);
}

TEST_F(ReplicaJournalTest, K10RemembersEveryReplicaOfAnEpochAndNeverGoesBack) {
  Note(0, 5, 2);
  Note(0, 5, 3);
  Note(0, 4, 4);
  Note(1, 5);
  Sync();
  Restart();
  EXPECT_EQ(ToString(journal_->Latest({}).witnesses), "[1,2,3]");
  disk_.FlipBit("/logs/replica-journal", 40, 0);
  Restart();
  EXPECT_EQ(Latest(0), -1);
  EXPECT_EQ(Latest(1), 5) << "damage costs only its own line";
}

TEST_F(ReplicaJournalTest, K10ALoadedEntryBecomesSyncedWithoutATrustedState) {
  Note(0, 5);
  Sync();
  Restart();
  EXPECT_FALSE(IsSynced());
  Sync();
}

// Otherwise a follower reports a batch of a later epoch before its first write to the journal has finished.
TEST_F(ReplicaJournalTest, B33TheEpochOfALoadedEntryIsKnownAtOnceButLetsNobodyLead) {
  Note(0, 5);
  Sync();
  Restart();
  EXPECT_EQ(journal_->Synced({}).epoch, LeaderEpoch(5));
  EXPECT_EQ(journal_->Synced({}).leader, kNoBroker);
}

TEST_F(ReplicaJournalTest, B12AShortageDelaysOnlyTheFirstWrite) {
  disk_.SetCapacity(disk_.used_bytes());
  Note(0, 1);
  ASSERT_TRUE(loop_.RunUntil([this] { return writes_ == 3; }));
  EXPECT_FALSE(IsSynced());
  disk_.SetCapacity(sim::SimDisk::kUnlimited);
  Sync();
  disk_.SetCapacity(disk_.used_bytes());
  disk_.SetMaxOpenFiles(0);
  writes_ = 0;
  Note(0, 2);
  Sync();
  EXPECT_EQ(writes_, 1);
}

}  // namespace
}  // namespace synod::broker::replication
