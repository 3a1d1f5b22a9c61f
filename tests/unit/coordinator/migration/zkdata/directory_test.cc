// Z1: which files are read, and what is refused.
#include "coordinator/migration/zkdata/directory.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "coordinator/migration/zkdata/txn.h"
#include "tests/support/zookeeper_files.h"

namespace synod::zkdata::sample {
namespace {

constexpr int64_t kEpoch1 = int64_t{1} << 32;
constexpr int64_t kEpoch3 = int64_t{3} << 32;

class ZooKeeperDirectory : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(root_.data()), nullptr);
    std::filesystem::create_directory(root_ + "/version-2");
  }
  void TearDown() override { std::filesystem::remove_all(root_); }

  // Applies a transaction to the true tree, and returns its record.
  std::string Commit(int64_t zxid, const Body& body) {
    tree_.Apply(ParseTxn(Payload(zxid, body)).value(), nullptr);
    return Record(Payload(zxid, body, digests_ ? std::optional(tree_.digest()) : std::nullopt));
  }
  std::string Add(int64_t zxid) {
    return Commit(zxid, Create("/" + ZxidText(zxid), tree_.nodes().at("/").stored_cversion + 1));
  }
  void Write(const std::string& name, const std::string& bytes) {
    std::ofstream(root_ + "/version-2/" + name, std::ios::binary) << bytes;
  }
  void WriteLog(const std::string& zxid, const std::string& records) { Write("log." + zxid, LogHeader() + records); }
  // Without digests, it ends as that of 3.4 does.
  std::string Current() {
    const std::string bytes = Snapshot(tree_);
    return bytes.substr(0, bytes.size() - (digests_ ? 0 : 54));
  }

  // Whether the outcome is the true tree, or the error, and mentions `text`.
  ::testing::AssertionResult Gives(bool tree, const std::string& text = "", const std::string& log_dir = "") {
    const absl::StatusOr<LoadedDirectory> loaded = LoadDirectory(root_, log_dir);
    std::string said = loaded.status().ToString();
    bool right = !tree && !loaded.ok();
    if (loaded.ok()) {
      for (const std::string& note : loaded->notes) said += "\n" + note;
      const Changes changes = Difference(loaded->image, tree_);
      right = tree && changes.paths.empty() && changes.sessions.empty() && loaded->image.zxid() == tree_.zxid() &&
              loaded->digest_verified == digests_ && loaded->notes.empty() == text.empty();
    }
    return ::testing::AssertionResult(right && said.find(text) != std::string::npos) << said;
  }

  std::string root_ = ::testing::TempDir() + "zookeeper-XXXXXX";
  Image tree_ = NewTree();
  bool digests_ = true;
};

TEST_F(ZooKeeperDirectory, NeedsLogsOrAWordThatThereAreNone) {
  EXPECT_TRUE(Gives(false, "NOT_FOUND"));
  Add(1);
  Write("snapshot.1.gz", Gzip(Current()));
  EXPECT_TRUE(Gives(false, "dataLogDir"));
  EXPECT_TRUE(Gives(true, "only the snapshot", root_));
  Write("currentEpoch", "3\n");
  EXPECT_EQ(LoadDirectory(root_ + "/version-2/", root_)->current_epoch, 3);
  Write("currentEpoch", "\x1b");
  EXPECT_TRUE(Gives(false, "\\x1b\" is not an epoch", root_));
}

TEST_F(ZooKeeperDirectory, FollowsEpochsAndRefusesHoles) {
  Write("log.1", "too old to be read");
  WriteLog("100000001", Add(kEpoch1 + 1));
  tree_.set_zxid(kEpoch3);
  Write("snapshot.300000000.snappy", Snappy(Current()));
  const std::string first = Add(kEpoch3 + 1);
  const std::string second = Add(kEpoch3 + 2);
  WriteLog("300000002", second);
  EXPECT_TRUE(Gives(false, "log.300000002: offset 16: transactions are missing between 0x300000000 and 0x300000002"));
  WriteLog("300000001", first + second.substr(0, 30));
  EXPECT_TRUE(Gives(true, "torn write"));
  WriteLog("300000001", first + second + first + Record(Payload(kEpoch3 + 2, Error())));
  EXPECT_TRUE(Gives(true, "logged twice"));
  WriteLog("300000001", first + Record(Payload(kEpoch3 + 2, Delete("/zookeeper/quota"))));
  EXPECT_TRUE(Gives(false, "different histories"));
}

TEST_F(ZooKeeperDirectory, FindsAHoleAtTheEndOfAnEpoch) {
  for (const bool digests : {true, false}) {
    digests_ = digests;
    tree_ = NewTree();
    Write("snapshot.0", Current());
    WriteLog("100000001", Add(kEpoch1 + 1));
    Add(kEpoch1 + 2);
    WriteLog("300000001", Add(kEpoch3 + 1));
    EXPECT_TRUE(Gives(false, "log.300000001: offset 16: transaction 0x300000001"));
  }
}

TEST_F(ZooKeeperDirectory, UsesAnOlderSnapshotOnlyIfTheLogsReachTheDamagedOne) {
  Write("snapshot.0", Current());
  const std::string first = Add(1);
  WriteLog("1", first);
  Write("snapshot.2", "ZKSN");
  EXPECT_TRUE(Gives(false, "snapshot.2: offset 0"));
  WriteLog("1", first + Add(2));
  EXPECT_TRUE(Gives(true, "snapshot.2: offset 0"));
  Write("snapshot.100000000", "");
  EXPECT_TRUE(Gives(false, "do not provably lead"));
  WriteLog("100000001", Add(kEpoch1 + 1));
  EXPECT_TRUE(Gives(true, "snapshot.100000000"));
  Write("snapshot.0", "");
  EXPECT_TRUE(Gives(false, "no older snapshot"));
}

TEST_F(ZooKeeperDirectory, LogsMustCoverTheFuzzyStretch) {
  for (const bool digests : {true, false}) {
    digests_ = digests;
    tree_ = NewTree();
    const std::string first = Add(1);
    const std::string second = Add(2);
    Write("snapshot.1", Current());
    WriteLog("1", first);
    EXPECT_TRUE(Gives(false, "up to 0x2 were applied, but the logs end at 0x1"));
    WriteLog("1", first + second);
    EXPECT_TRUE(Gives(true));
  }
}

TEST_F(ZooKeeperDirectory, TheLastDigestDecides) {
  Write("snapshot.0", Current());
  Commit(1, Create("/a", 1));
  std::string log = Record(Payload(1, Create("/a", 1), 7));
  log += Record(Payload(2, Error()));
  WriteLog("1", log);
  EXPECT_TRUE(Gives(false, "log.1: offset 16: transaction 0x1: from here on"));
  WriteLog("1", log + Add(3));
  EXPECT_TRUE(Gives(true, "the last digest matches"));

  JuteWriter snapshot;
  snapshot.Raw(Current().substr(0, Current().size() - 54)).Long(3).Int(2).Long(7);
  Write("snapshot.3", snapshot.Long(Adler32(snapshot.bytes())).Text("/").bytes());
  WriteLog("1", "");
  EXPECT_TRUE(Gives(false, "snapshot.3: the tree does not match"));
}

TEST_F(ZooKeeperDirectory, WithoutASnapshotTheLogsMustStartAtTheBeginning) {
  digests_ = false;
  const std::string first = Add(kEpoch1 + 1);
  const std::string second = Add(kEpoch1 + 2);
  WriteLog("100000001", second);
  EXPECT_TRUE(Gives(false, "the logs start only at 0x100000002"));
  WriteLog("100000001", Record(Payload(kEpoch1 + 1, SetData("/old", 5))));
  EXPECT_TRUE(Gives(false, "from before the logs"));
  WriteLog("100000001", first + second);
  EXPECT_TRUE(Gives(true, "no snapshot"));
}

TEST_F(ZooKeeperDirectory, LeavesOutEphemeralsOfUnknownSessions) {
  Write("snapshot.0", Current());
  WriteLog("1", Commit(1, Create("/orphan", 1, /*ephemeral=*/true)));
  tree_.DropOrphans(nullptr);
  EXPECT_TRUE(Gives(true, "(1): /orphan"));
}

}  // namespace
}  // namespace synod::zkdata::sample
