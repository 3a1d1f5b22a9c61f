#include "broker/group/offsets.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/memory_tree.h"

namespace synod::broker::group {
namespace {

using ::testing::SizeIs;

TopicId Id(uint8_t n) { return TopicId{{n}}; }

// Offsets over a tree, with writes that are done, or not, when the test says so. Whatever the order, a reader of the
// tree must find what is shown here.
struct OffsetsTest : ::testing::Test {
  struct Staged {
    Commit::Topic topic;
    std::vector<cluster::Write> writes;
  };

  Staged Stage(int32_t partition, int64_t offset, const std::string& metadata = "", uint8_t id = 1) {
    Staged staged{{"t", Id(id), {{partition, {offset, -1, metadata}}}}, {}};
    offsets.Stage(staged.topic, &staged.topic.partitions[0], &staged.writes);
    return staged;
  }
  // False: the ensemble refused.
  bool Settle(Staged staged, bool try_it = true) {
    sim::MemoryTree::Changes changes;
    const bool done = try_it && tree.Commit(staged.writes, 0, 1, &changes).result == cluster::WriteResult::kDone;
    offsets.Settle(staged.topic, &staged.topic.partitions[0], done);
    ExpectSame();
    return done;
  }
  void ExpectSame() {
    Offsets read("g");
    for (const auto& [topic, value] : tree.Children("/consumers/g/offsets")) {
      TopicId id;
      TopicId::Parse(value.data, &id);
      read.Load(topic, id, tree.Children("/consumers/g/offsets/" + topic));
    }
    EXPECT_EQ(Text(read), Text(offsets));
    offsets.CheckInvariants(/*settled=*/false);
  }
  static std::string Text(const Offsets& offsets) {
    std::string text;
    for (const Offsets::Line& line : offsets.All())
      text += line.partition.ToString() + "=" + std::to_string(line.value->offset) + line.value->metadata + " ";
    return text;
  }

  sim::MemoryTree tree;
  Offsets offsets{"g"};
};

TEST_F(OffsetsTest, ShowsOnlyWhatIsDurable) {
  Staged first = Stage(1, 10);
  EXPECT_EQ(offsets.Find("t", 1), nullptr);
  EXPECT_TRUE(Settle(std::move(first)));
  EXPECT_EQ(offsets.Find("t", 1)->offset, 10);
  EXPECT_FALSE(Settle(Stage(1, 11), false));
  EXPECT_EQ(offsets.Find("t", 1)->offset, 10);
}

TEST_F(OffsetsTest, MetadataIsWrittenWhenItChanges) {
  Settle(Stage(1, 10, "a"));
  Staged same = Stage(1, 11, "a");
  EXPECT_THAT(same.writes, SizeIs(1));
  Settle(std::move(same));
  Staged changed = Stage(1, 12, "b");
  // This one cannot rely on the one before.
  Staged next = Stage(1, 13, "b");
  Staged back = Stage(1, 14, "a");
  EXPECT_FALSE(Settle(std::move(changed), false));
  EXPECT_TRUE(Settle(std::move(next)));
  EXPECT_FALSE(Settle(std::move(back), false));
  EXPECT_EQ(Text(offsets), "t-1=13b ");
  EXPECT_THAT(Stage(1, 15, "b").writes, SizeIs(1));
}

TEST_F(OffsetsTest, CommitsBehindAFailedFirstOneFailToo) {
  Staged first = Stage(1, 10);
  Staged second = Stage(2, 10);
  EXPECT_FALSE(Settle(std::move(first), false));
  EXPECT_FALSE(Settle(std::move(second)));
  EXPECT_TRUE(Settle(Stage(2, 11)));
}

TEST_F(OffsetsTest, ACommitBehindARemovalWritesAllAgain) {
  Settle(Stage(1, 10, "a"));
  std::vector<cluster::Write> removal;
  ASSERT_TRUE(offsets.StageRemoval({"t", 1}, &removal));
  Staged commit = Stage(1, 11, "a");
  sim::MemoryTree::Changes changes;
  tree.Commit(removal, 0, 1, &changes);
  offsets.SettleRemoval({"t", 1}, true);
  ExpectSame();
  EXPECT_EQ(offsets.size(), 0u);
  EXPECT_TRUE(Settle(std::move(commit)));
  EXPECT_EQ(Text(offsets), "t-1=11a ");
  EXPECT_FALSE(offsets.StageRemoval({"t", 2}, &removal)) << "nothing there";
}

TEST_F(OffsetsTest, B5AnotherLifeOfATopicBeginsWithoutOffsets) {
  Settle(Stage(1, 10));
  Staged late = Stage(2, 10);
  EXPECT_TRUE(Settle(Stage(3, 1, "", /*id=*/2)));
  EXPECT_EQ(Text(offsets), "t-3=1 ");
  offsets.Settle(late.topic, &late.topic.partitions[0], true);  // of the old one, before
  EXPECT_EQ(Text(offsets), "t-3=1 ");
}

TEST_F(OffsetsTest, OffsetsOfOlderSoftwareAreTakenForThisLife) {
  offsets.Load("t", TopicId{}, {{"0", {"5"}}, {"owner", {"x"}}, {"1", {"none"}}, {"-1", {"3"}}});
  std::vector<cluster::Write> writes;
  EXPECT_TRUE(offsets.IsOf("t", Id(1), &writes));
  EXPECT_THAT(writes, SizeIs(1));
  EXPECT_FALSE(offsets.IsOf("t", Id(2), &writes));
  EXPECT_EQ(Text(offsets), "t-0=5 ");
}

TEST_F(OffsetsTest, TwoZnodesThatNameOnePartitionCountOnce) {
  offsets.Load("t", Id(1), {{"01", {"4"}}, {"1", {"5"}}});
  EXPECT_EQ(offsets.size(), 1u);
}

}  // namespace
}  // namespace synod::broker::group
