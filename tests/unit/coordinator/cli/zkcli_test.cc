// Command lines written for ZooKeeper's zkCli.sh.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/coordinator/cli/cli_fixture.h"

namespace synod::cli {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

using ZkCliTest = CliTest;

TEST_F(ZkCliTest, DeleteAllRemovesASubtreeWithoutAsking) {
  ASSERT_EQ(Synod({"create", "-p", "/a/b/c"}), 0);
  EXPECT_EQ(Synod({"getAllChildrenNumber", "/a"}), 0) << err_;
  EXPECT_EQ(out_, "2\n");
  EXPECT_EQ(SynodOnTerminal({"deleteall", "-b", "2", "/a"}, ""), 0) << err_;
  EXPECT_EQ(out_, "Deleted /a, 3 nodes\n");
  EXPECT_EQ(Synod({"--json", "deleteall", "/a"}), 1);
  EXPECT_THAT(err_, HasSubstr("\"error\":\"NoNode\""));
}

TEST_F(ZkCliTest, AclsAndCredentials) {
  ASSERT_EQ(Synod({"create", "/a", "data", "world:anyone:crwa"}), 0) << err_;
  EXPECT_EQ(Synod({"getAcl", "-s", "/a"}), 0) << err_;
  EXPECT_THAT(out_, AllOf(StartsWith("world:anyone:crwa\n"), HasSubstr("aclVersion     = 0")));
  EXPECT_EQ(Synod({"setAcl", "-v", "7", "/a", "world:anyone:r"}), 1);
  ASSERT_EQ(Synod({"create", "/a/b"}), 0);
  EXPECT_EQ(Synod({"setAcl", "-R", "-s", "/a", "world:anyone:ra"}), 0) << err_;
  EXPECT_THAT(out_, HasSubstr("aclVersion     = 1"));
  EXPECT_EQ(Synod({}, "getAcl /a/b\naddauth digest me:secret\nwhoami\n"), 0) << err_;
  EXPECT_THAT(out_, AllOf(StartsWith("world:anyone:ra\n"), HasSubstr("digest:me")));
}

TEST_F(ZkCliTest, FlagsOfCreateAndSet) {
  ASSERT_EQ(Synod({}, "create /a\ncreate -c /a/box\ncreate -t 60000 /a/brief x\nset -s -v 0 /a y\n"), 0) << err_;
  EXPECT_THAT(out_, HasSubstr("dataVersion    = 1"));
  ASSERT_EQ(Synod({"-server", List(), "export", "/a"}), 0) << err_;
  EXPECT_THAT(out_, AllOf(HasSubstr("\"mode\":\"container\""), HasSubstr("\"ttl_ms\":60000")));
}

TEST_F(ZkCliTest, Quotas) {
  ASSERT_EQ(Synod({}, "create -p /zookeeper/quota\ncreate /a\nsetquota -n 5 -b 6 -N 7 -B 8 /a\ndelquota -b /a\n"), 0)
      << err_;
  EXPECT_EQ(Synod({"--json", "listquota", "/a"}), 0) << err_;
  EXPECT_THAT(out_, AllOf(HasSubstr("\"soft\":5,\"hard\":7"), HasSubstr("\"soft\":null,\"hard\":8")));
  EXPECT_EQ(Synod({"delquota", "/a"}), 0) << err_;
  EXPECT_EQ(Synod({"listquota", "/a"}), 1);
}

TEST_F(ZkCliTest, WatchesAreAddedAndRemoved) {
  EXPECT_EQ(Synod({}, "create /a\naddWatch /a\ncreate /a/seen\nsync /a\nremovewatches /a\ncreate /a/missed\nsync /a\n"),
            0)
      << err_;
  EXPECT_THAT(out_,
              AllOf(HasSubstr("created  /a/seen"), HasSubstr("Synced /a\n"), Not(HasSubstr("created  /a/missed"))));
  EXPECT_EQ(Synod({}, "get -w /a\nremovewatches /a -c\n"), 1);
  EXPECT_THAT(err_, HasSubstr("no such watch on /a"));
}

TEST_F(ZkCliTest, CloseEndsTheSession) {
  EXPECT_EQ(Synod({}, "create -e /me\ngetEphemerals\nclose\nexists /me\n"), 1);
  EXPECT_EQ(out_, "Created /me\n/me\nno\n");
}

TEST_F(ZkCliTest, AnUnsupportedVerbNamesItsReplacement) {
  EXPECT_EQ(Synod({}, "connect other:2181\n"), 2);
  EXPECT_THAT(err_, HasSubstr("unknown command: connect; start another shell with `synod --servers"));
}

}  // namespace
}  // namespace synod::cli
