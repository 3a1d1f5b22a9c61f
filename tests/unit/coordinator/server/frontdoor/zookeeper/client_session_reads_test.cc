// Order of pongs, large requests and odd paths, as a ZooKeeper client sees them.
#include "tests/unit/coordinator/server/frontdoor/zookeeper/client_session_fixture.h"

namespace synod::frontdoor::zookeeper::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::SizeIs;

std::string PathRecord(std::string_view path, bool watch = false) {
  return Record([&](JuteWriter* writer) {
    writer->String(path);
    writer->Bool(watch);
  });
}

std::string PathAndNumber(std::string_view path, int32_t number) {
  return Record([&](JuteWriter* writer) {
    writer->String(path);
    writer->Int(number);
  });
}

// The body of a multi or multiRead with `count` equal operations.
std::string RepeatedParts(OpCode type, const std::string& record, size_t count) {
  std::string body;
  JuteWriter writer(&body);
  for (size_t i = 0; i <= count; ++i) {
    writer.Int(i < count ? static_cast<int32_t>(type) : -1);
    writer.Bool(i == count);
    writer.Int(-1);
    if (i < count) body += record;
  }
  return body;
}

class ConnectedClient : public ::testing::Test {
 protected:
  ConnectedClient() { client->Connect(); }
  std::vector<Answer> Ask(const std::string& frames) {
    client->Send(frames);
    return client->Answers();
  }

  World world;
  std::unique_ptr<TestClient> client = world.NewClient();
};

// S6. The clock stands still, so no report comes by its interval.
TEST_F(ConnectedClient, PongsKeepTheirPlaceAmongTheReplies) {
  for (int round = 0; round < 3; ++round) {
    EXPECT_THAT(
        Ask(GetData(1, "/") + Ping() + GetData(2, "/") + SetData(3, "/", "x") + Ping() + Ping() + SetData(4, "/", "y")),
        ElementsAre(Is(1, 0), Is(-2, 0), Is(2, 0), Is(3, 0), Is(-2, 0), Is(-2, 0), Is(4, 0)));
  }
}

TEST_F(ConnectedClient, EveryPingOfAFloodIsAnswered) {
  std::string pings;
  for (int i = 0; i < 1500; ++i) pings += Ping();
  client->session().Take(pings);
  EXPECT_FALSE(client->session().wants_input());
  client->Advance(absl::Milliseconds(200));
  EXPECT_THAT(client->Answers(), SizeIs(1500));
}

TEST_F(ConnectedClient, AMultiMayHaveThousandsOfOperations) {
  const std::vector<Answer> answers =
      Ask(Request(1, OpCode::kMulti, RepeatedParts(OpCode::kCheck, PathAndNumber("/", -1), 20'000)));
  ASSERT_THAT(answers, ElementsAre(Is(1, 0)));
  EXPECT_EQ(answers[0].body.size(), 20'001u * 9);
}

TEST_F(ConnectedClient, AMultiReadMayHaveThousandsOfReadsAndMegabytesOfResults) {
  Ask(Create(1, "/a", std::string(1000, 'd')));
  const std::vector<Answer> answers =
      Ask(Request(2, OpCode::kMultiRead, RepeatedParts(OpCode::kGetData, PathRecord("/a"), 5000)));
  ASSERT_THAT(answers, ElementsAre(Is(2, 0)));
  EXPECT_EQ(answers[0].body.size(), 5000u * (9 + 4 + 1000 + 68) + 9);
}

TEST_F(ConnectedClient, AMultiReadBeyond64MiBIsRefusedAndTheSessionGoesOn) {
  Ask(Create(1, "/a", std::string(1'000'000, 'd')));
  EXPECT_THAT(
      Ask(Request(2, OpCode::kMultiRead, RepeatedParts(OpCode::kGetData, PathRecord("/a"), 10'000)) + GetData(3, "/")),
      ElementsAre(Is(2, ErrorNumber::kBadArguments), Is(3, 0)));
}

// L12
TEST_F(ConnectedClient, LargeRepliesBehindAWriteAreMadeAsFastAsTheyAreRead) {
  world.options.unsent_bytes_max = 8 << 20;
  client->reads = false;
  std::string frames = Create(0, "/a", std::string(1'000'000, 'd'));
  for (int i = 1; i <= 20; ++i) frames += GetData(i, "/a");
  client->session().Take(frames);
  client->Run();
  EXPECT_FALSE(client->session().finished());
  client->reads = true;
  client->Advance(absl::Milliseconds(100));
  EXPECT_THAT(client->Answers(), SizeIs(21));
}

TEST_F(ConnectedClient, AMalformedPathNamesNoNodeAndTheEmptyOneTheRoot) {
  for (const OpCode op : {OpCode::kExists, OpCode::kGetData, OpCode::kGetChildren, OpCode::kGetChildren2,
                          OpCode::kGetAcl, OpCode::kGetAllChildrenNumber}) {
    for (const char* path : {"zookeeper", "/zookeeper/", "//", "/zookeeper/.", "/\xff"})
      EXPECT_THAT(Ask(Request(1, op, PathRecord(path))), ElementsAre(Is(1, ErrorNumber::kNoNode))) << path;
    const ErrorNumber with_nul = op == OpCode::kExists ? ErrorNumber::kBadArguments : ErrorNumber::kNoNode;
    EXPECT_THAT(Ask(Request(1, op, PathRecord(std::string("/a\0b", 4)))), ElementsAre(Is(1, with_nul)));
    const std::vector<Answer> root = Ask(Request(1, op, PathRecord("")) + Request(2, op, PathRecord("/")));
    ASSERT_THAT(root, ElementsAre(Is(1, 0), Is(2, 0)));
    EXPECT_EQ(root[0].body == root[1].body, op != OpCode::kGetAllChildrenNumber);
  }
}

TEST_F(ConnectedClient, AWatchOnAMalformedPathNeverFiresButCanBeRemoved) {
  EXPECT_THAT(Ask(Request(1, OpCode::kGetChildren, PathRecord("", true)) +
                  Request(2, OpCode::kExists, PathRecord("/a/\n", true)) +
                  Request(3, OpCode::kAddWatch, PathAndNumber("/a/", 1))),
              ElementsAre(Is(1, 0), Is(2, ErrorNumber::kNoNode), Is(3, 0)));
  EXPECT_THAT(Ask(Create(4, "/a") + Create(5, "/a/b")), ElementsAre(Is(4, 0), Is(5, 0)));
  EXPECT_THAT(world.server.service()->Watches().at(0).paths,
              ElementsAre("malformed:", "malformed:/a/", "malformed:/a/\\n"));
  for (const char* path : {"", "/a/\n", "/a/"})
    EXPECT_THAT(Ask(Request(6, OpCode::kRemoveWatches, PathAndNumber(path, 3))), ElementsAre(Is(6, 0))) << path;
}

}  // namespace
}  // namespace synod::frontdoor::zookeeper::testing
