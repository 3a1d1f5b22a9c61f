#include "coordinator/server/service/admin/inspection.h"

#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include "tests/unit/coordinator/server/service/watch_fakes.h"

namespace synod::service::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

class Inspected : public ::testing::Test {
 protected:
  Inspected() { w.Follow(2); }
  static statemachine::StateMachineOptions SmallCloseSteps() {
    statemachine::StateMachineOptions options;
    options.ephemerals_per_command = 1;
    return options;
  }
  void Expire(SessionId session) {
    expired.reset();
    inspection.Expire(session, [this](ExpireResult result) { expired = result; });
    w.loop.Run();
  }
  // "name reads writes bytes watches" of each path and client, as counts.
  std::vector<std::string> Counts() {
    const LoadReport report = inspection.Load(LoadOrder::kOperations, 10);
    std::vector<std::string> rows;
    const auto add = [&](std::string row, const LoadRates& rates) {
      for (double rate : {rates.reads, rates.writes, rates.bytes, rates.watches})
        absl::StrAppend(&row, " ", std::lround(rate * absl::ToDoubleSeconds(report.window)));
      rows.push_back(std::move(row));
    };
    add("total", report.total);
    for (const PathLoad& path : report.paths) add(path.path, path.rates);
    for (const ClientLoad& client : report.clients) add("@" + client.address, client.rates);
    return rows;
  }
  SearchResult Search(const access::IdentitySet& who, SearchRequest request) {
    SearchResult result;
    EXPECT_TRUE(inspection.Search(who, std::move(request), [&](SearchResult found) { result = std::move(found); }));
    w.loop.Run();
    return result;
  }
  std::vector<std::string> Largest(const access::IdentitySet& who, const std::string& path, SubtreeOrder order) {
    std::vector<std::string> rows;
    EXPECT_TRUE(inspection.LargestSubtrees(who, path, order, 2, [&](const SubtreeList& list) {
      EXPECT_TRUE(list.complete);
      for (const SubtreeSize& s : list.subtrees) rows.push_back(absl::StrCat(s.path, " ", s.znodes, " ", s.bytes));
    }));
    w.loop.Run();
    return rows;
  }
  std::vector<std::string> Changes(const access::IdentitySet& who, const std::string& path, size_t limit) {
    std::vector<std::string> rows;
    EXPECT_TRUE(inspection.LatestChanges(who, path, limit, [&](const ChangeList& list) {
      for (const Change& c : list.changes) rows.push_back(TypeName(c.type) + " " + c.path + (c.time_ms ? " t" : ""));
    }));
    w.loop.Run();
    return rows;
  }

  std::optional<ExpireResult> expired;
  World w{TestConfig(), SmallCloseSteps()};
  Inspection& inspection = w.service.inspection();
};

TEST_F(Inspected, CountsEachRequestOnceAndForgetsIt) {
  FakeDoor& door = w.Connect();
  w.Submit(door, {Write(1, MultiOp{{Create("/a", "12345"), Create("/b")}}), Read(7, GetData{"/a", true})});
  w.Follow(3);  // the write is submitted again
  w.ApplyAll();
  w.ApplyOther(Set("/a", "x"));
  w.service.Call({Read(1, MultiRead{{GetData{"/a"}, Exists{"/b"}}}), Zxid(0), {}, "10.0.0.9"}, [](const Reply&) {});
  w.loop.Run();
  EXPECT_THAT(Counts(), ElementsAre("total 3 2 21 2", "/a 2 1 17 2", "/b 1 1 4 0", "@ 1 2 16 2", "@10.0.0.9 2 0 5 0"));
  w.AdvanceAcknowledged(absl::Seconds(11));
  EXPECT_THAT(Counts(), ElementsAre("total 0 0 0 0"));
}

TEST_F(Inspected, ListsSessionsAndWatchers) {
  FakeDoor& first = w.Connect();
  ConnectRequest as_ann = World::NewSession();
  as_ann.credentials = {Digest(kAnn)};
  FakeDoor door;
  door.id = w.service.Open(&door, {.numbers_own_writes = false, .address = "::1", .port = 5000});
  w.service.Connect(door.id, as_ann);
  w.ApplyAll();
  w.Submit(door, {Write(0, CreateWith("/a", ReadByAnn())), Write(0, Ephemeral("/a/e")), Write(0, Ephemeral("/e")),
                  Read(1, GetData{"/a/e", true}), Read(2, AddWatch{"/", WatchKind::kPersistentRecursive}),
                  Read(3, AddWatch{"/a", WatchKind::kPersistent})});
  w.ApplyAll();
  const SessionId id = door.connected.session;
  EXPECT_TRUE(inspection.Sessions(std::nullopt, 1).more);
  const SessionPage page = inspection.Sessions(first.connected.session, 1);
  EXPECT_FALSE(page.more);
  EXPECT_THAT(page.sessions.at(0).identities, ElementsAre("digest:ann", "ip:::1"));
  EXPECT_EQ(page.sessions.at(0).ephemerals, 2u);
  EXPECT_EQ(inspection.FindConnection(id).value().address, "[::1]:5000");
  EXPECT_EQ(inspection.FindConnection(id).value().watches, 3u);
  EXPECT_THAT(inspection.Ephemerals({}, id, "", 10).paths, ElementsAre("/e"));
  EXPECT_EQ(inspection.Ephemerals(IdentityOf(kAnn), id, "", 1).next, "/a/e");

  FakeStream stream;
  OpenStream(&w, &stream, Watching("/a", true));
  std::vector<WatcherKind> kinds;
  for (const WatcherInfo& watcher : inspection.Watchers("/a/e", 10).watchers) kinds.push_back(watcher.kind);
  EXPECT_THAT(kinds, UnorderedElementsAre(WatcherKind::kData, WatcherKind::kRecursive, WatcherKind::kStream));
  EXPECT_EQ(inspection.Watchers("/a/e", 1).watchers.size(), 1u);
  EXPECT_EQ(inspection.Watchers("/a/e", 1).total, 3u);
  w.service.ConnectionClosed(door.id, false);
}

// S11
TEST_F(Inspected, ExpiryFollowsAttachesAndLeadersAndWaitsForTheLastEphemeral) {
  FakeDoor& door = w.Connect();
  w.Submit(door, {Write(1, Ephemeral("/a")), Write(2, Ephemeral("/b"))});
  w.ApplyAll();
  const SessionId id = door.connected.session;
  Expire(id);
  w.AttachElsewhere(id);
  w.Lose();
  w.Follow(3);
  w.ApplyAll();
  EXPECT_TRUE(w.machine.sessions().Find(id)->closing());
  EXPECT_EQ(expired, std::nullopt);
  w.ApplyOther(statemachine::ContinueCloseOp{id});
  EXPECT_EQ(expired, ExpireResult::kExpired);
  Expire(id);
  EXPECT_EQ(expired, ExpireResult::kNoSession);
}

// S11
TEST_F(Inspected, ExpiryTellsTheClientOrSaysWhetherItMayStillHappen) {
  FakeDoor& door = w.Connect();
  Expire(door.connected.session);
  w.LoseLeader();
  w.loop.Advance(absl::Milliseconds(2100));
  EXPECT_EQ(expired, ExpireResult::kUnknown);
  Expire(door.connected.session);
  EXPECT_EQ(expired, ExpireResult::kUnavailable);
  w.ApplyAll();
  EXPECT_EQ(door.closed, CloseReason::kSessionExpired);
}

TEST_F(Inspected, ScansSpanSlicesAndApplyAcls) {
  w.ApplyOther(Create("/t"));
  w.ApplyOther(CreateWith("/t/secret", ReadByAnn()));
  w.ApplyOther(CreateWith("/t/secret/Needle", ReadByAnn(), "123456"));
  for (int i = 0; i < 5000; ++i) w.ApplyOther(Create(absl::StrCat("/t/", i), i == 4999 ? "123" : ""));
  w.ApplyOther(Create("/t/9/a-needle"));
  w.ApplyOther(Delete("/t/0"));
  const access::IdentitySet ann = IdentityOf(kAnn);
  EXPECT_THAT(Largest({}, "/t", SubtreeOrder::kZnodes), ElementsAre("/t/9 2 0", "/t/1 1 0"));
  EXPECT_THAT(Largest(ann, "/t", SubtreeOrder::kBytes), ElementsAre("/t/secret 2 6", "/t/4999 1 3"));

  const SearchResult all = Search({}, {"/t", "NEEDLE", "", 10});
  EXPECT_THAT(all.paths, ElementsAre("/t/9/a-needle"));
  EXPECT_EQ(all.scanned, 5001u);
  EXPECT_EQ(all.next, "");
  const std::string next = Search(ann, {"/", "needle", "", 1}).next;
  EXPECT_THAT(Search(ann, {"/", "needle", next, 1}).paths, ElementsAre("/t/secret/Needle"));
  EXPECT_THAT(Search({}, {"/", "needle", "/t/secret/A", 1}).paths, IsEmpty());
  EXPECT_EQ(Search({}, {"/t/secret", "n", "", 1}).error, tree::Error::kNoAuth);

  EXPECT_THAT(Changes({}, "/t", 2), ElementsAre("deleted /t/0", "created /t/9/a-needle t"));
  EXPECT_EQ(Changes({}, "/", 10'000).size(), 5003u);
  EXPECT_THAT(Changes(ann, "/t/secret", 9), ElementsAre("created /t/secret/Needle t", "created /t/secret t"));
  EXPECT_THAT(Changes({}, "/t/secret", 9), IsEmpty());

  EXPECT_TRUE(inspection.MaySee({}, "/t/secret") && inspection.MaySee({}, "/none") && inspection.MaySee({}, ""));
  EXPECT_FALSE(inspection.MaySee({}, "/t/secret/no/such"));
  EXPECT_FALSE(inspection.MaySee({}, "/deleted/name"));
  EXPECT_TRUE(inspection.MaySee(ann, "/t/secret/none"));
  EXPECT_TRUE(inspection.MayRead(ann, "/t/secret") && inspection.MayRead({}, "/no/such"));
  EXPECT_FALSE(inspection.MayRead({}, "/t/secret"));
}

TEST_F(Inspected, SendsOnlyToPeersThatAnnouncedAReceiver) {
  std::string received;
  inspection.SetReceiver([&](ServerId, std::string_view bytes) { received = bytes; });
  const ServerId peer(2);
  EXPECT_EQ(inspection.Send(peer, "x").code(), absl::StatusCode::kUnavailable);
  w.node.rest.connected = {peer};
  w.service.OnPeerUp(peer);
  EXPECT_EQ(inspection.Send(peer, "x").code(), absl::StatusCode::kUnimplemented);
  for (const auto& [to, bytes] : w.node.sent) EXPECT_TRUE(DecodeAck(bytes).ok()) << "an older release would warn";
  w.service.OnServiceMessage(peer, std::string(w.node.sent.at(0).second));
  ASSERT_TRUE(inspection.Send(peer, "hello").ok());
  w.service.OnServiceMessage(peer, w.node.sent.back().second);
  EXPECT_EQ(received, "hello");
  w.service.OnPeerUp(peer);  // it may have been rolled back
  EXPECT_EQ(inspection.Send(peer, "x").code(), absl::StatusCode::kUnimplemented);
}

}  // namespace
}  // namespace synod::service::testing
