// State-machine version 5: the mirror, the offline builder, and the exact Stat of an import.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "coordinator/base/random.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/state/statemachine/exact_import.h"
#include "coordinator/state/statemachine/restore.h"
#include "tests/unit/coordinator/state/statemachine/harness.h"

namespace synod::statemachine {
namespace {

constexpr MirrorPosition kMirrored{Zxid(0x500000007), 42};
constexpr SessionId kNegativeId(-0x7000000000000001);

MirroredZnode Exact(std::string path, tree::ExactFields fields = {}) {
  return {std::move(path), "", std::nullopt, fields};
}

class Mirror : public ::testing::Test {
 protected:
  using Error = tree::Error;

  const MirrorState& state() const { return h_.machine.settings().mirror; }
  Outcome Begin(uint64_t caller = 1) { return h_.Unary(BeginMirrorOp{"zk", caller}); }
  // As the next batch of the present generation.
  Outcome Send(MirrorBatchOp batch) {
    batch.generation = state().generation;
    batch.sequence = state().sequence + 1;
    return h_.Unary(std::move(batch));
  }
  Outcome Finish(Zxid zxid = Zxid(0)) {
    Send({.position = kMirrored});
    return h_.Unary(FinishMirrorOp{state().generation, kMirrored, zxid});
  }
  void ExpectLoads(const interfaces::SnapshotMeta& meta) {
    StateMachine loaded;
    const absl::Status status = Load(store_, meta, &loaded);
    ASSERT_TRUE(status.ok()) << status.ToString();
    EXPECT_EQ(loaded.ComputeDigest(), meta.digest);
  }

  Harness h_;
  Store store_;
};

TEST_F(Mirror, BeginsOnlyOnAnEmptyTreeAndFencesEarlierCallers) {  // Z2
  const SessionId own = h_.NewSession();
  h_.Unary(CreateOp{"/a"});
  EXPECT_EQ(Send({}).error, Error::kBadVersion);
  EXPECT_EQ(Begin().error, Error::kNotEmpty);
  h_.Unary(DeleteOp{"/a"});
  EXPECT_EQ(Begin().error, Error::kOk);
  EXPECT_EQ(h_.machine.sessions().Find(own), nullptr);
  EXPECT_TRUE(Begin().repeated);

  const MirrorBatchOp first{.generation = 1, .sequence = 1, .znodes = {Exact("/a")}};
  EXPECT_EQ(h_.Unary(MirrorBatchOp{1, 2}).error, Error::kBadVersion);
  EXPECT_FALSE(h_.Unary(first).repeated);
  Send({.deleted_paths = {"/a"}, .position = kMirrored, .finishing = true});
  EXPECT_TRUE(h_.Unary(first).repeated);
  EXPECT_FALSE(h_.Exists("/a"));
  EXPECT_EQ(state().phase, MirrorPhase::kFinishing);

  h_.Unary(BeginMirrorOp{"", 2});
  EXPECT_EQ(state(), (MirrorState{MirrorPhase::kMirroring, 2, 2, 0, "zk", kMirrored, Zxid(0)}));
  EXPECT_EQ(h_.Unary(first).error, Error::kSessionMoved);
  EXPECT_EQ(h_.Unary(FinishMirrorOp{1, kMirrored}).error, Error::kSessionMoved);
  EXPECT_EQ(h_.Unary(FinishMirrorOp{2, {kMirrored.zxid, 43}}).error, Error::kBadVersion);
  EXPECT_EQ(h_.Unary(SetSettingOp{std::string(kMirrorSetting), ""}).error, Error::kBadArguments);
  EXPECT_EQ(h_.machine.Restore({Zxid(1 << 30)}).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(h_.Unary(FinishMirrorOp{2, kMirrored}).error, Error::kOk);
  EXPECT_TRUE(h_.Unary(FinishMirrorOp{2, kMirrored}).repeated);
  EXPECT_EQ(Send({}).error, Error::kBadVersion);
  EXPECT_TRUE(h_.machine.Restore({kMirrored.zxid + 100}).ok());
  EXPECT_EQ(Begin(3).error, Error::kBadVersion);
}

TEST_F(Mirror, NothingElseChangesTheTreeOrTheSessionsUntilItFinishes) {  // Z2
  Begin();
  Send({.sessions = {{kNegativeId, 4000, kPassword}},
        .znodes = {Exact("/c", {.children_created = 1, .container = true}),
                   Exact("/e", {.ephemeral_owner = kNegativeId})}});
  EXPECT_TRUE(h_.seen.events_of.back().empty());
  const uint64_t digest = h_.machine.tree().digest() + h_.machine.sessions().digest();
  for (const Outcome& outcome : {h_.Unary(CreateOp{"/a"}), h_.Numbered(kNegativeId, 1, SyncOp{"/"}),
                                 h_.Unary(CreateSessionOp{4000, 0, kPassword, 1}), h_.Attach(kNegativeId, 1, 7),
                                 h_.Unary(ExpireSessionOp{kNegativeId, OwnerGeneration(1)}),
                                 h_.Unary(RemoveIdleOp{"/c"}), h_.Unary(JumpZxidOp{})}) {
    EXPECT_EQ(outcome.error, kClosedWhileMirroring);
  }
  EXPECT_EQ(h_.machine.tree().digest() + h_.machine.sessions().digest(), digest);

  Finish();
  EXPECT_EQ(h_.Unary(RemoveIdleOp{"/c"}).error, Error::kOk);
  EXPECT_EQ(h_.Attach(kNegativeId, 1, 7, true).error, Error::kOk);
  EXPECT_EQ(h_.Numbered(kNegativeId, 1, CheckOp{"/e"}).result.stat.ephemeral_owner, kNegativeId);
  ExpectLoads(h_.Snapshot(&store_));
  h_.Numbered(kNegativeId, 2, CloseSessionOp{});
  EXPECT_FALSE(h_.Exists("/e"));
  ExpectLoads(h_.Snapshot(&store_));
}

TEST_F(Mirror, ZxidsSessionIdsCountersAndTtlsContinue) {  // Z3
  ASSERT_TRUE(h_.machine.Restore({Zxid(1000), 77}).ok());
  Begin();
  const SessionId next = h_.machine.next_session_id();
  const Zxid highest(0x600000001);
  Send({.sessions = {{next, 1, kPassword}, {next + 1, 1, kPassword}, {SessionId((int64_t{1} << 56) - 1), 1, kPassword}},
        .znodes = {Exact("/", {.pzxid = Zxid(5), .children_created = 4}),
                   Exact("/wrapped", {.mzxid = highest, .children_created = 0x80000001}),
                   Exact("/ttl", {.mtime_ms = -9000, .ttl_ms = 12'000}),
                   Exact("/over", {.mtime_ms = INT64_MIN, .ttl_ms = 5000}),
                   Exact("/orphan", {.ephemeral_owner = kNegativeId})}});
  EXPECT_EQ(Finish().reason, "the ephemeral znode /orphan belongs to session 0x8fffffffffffffff, which does not exist");
  Send({.deleted_paths = {"/orphan"}});
  EXPECT_EQ(Finish(kMaxImportedZxid + 1).error, Error::kBadArguments);
  EXPECT_EQ(Finish(kMirrored.zxid).zxid, highest + 1);
  EXPECT_EQ(h_.machine.window().begin(), (Cursor{highest + 1}));
  EXPECT_EQ(h_.NewSession(), next + 2);
  EXPECT_EQ(h_.StatOf("/").pzxid, Zxid(5));
  EXPECT_EQ(h_.StatOf("/").cversion, 2 * 4 - 4);
  EXPECT_EQ(h_.StatOf("/ttl").cversion, 0);
  EXPECT_EQ(h_.StatOf("/wrapped").cversion, 2);
  EXPECT_EQ(h_.Unary(CreateOp{"/wrapped/", "", CreateMode::kPersistentSequential}).result.path, "/wrapped/2147483649");
  // The wall clock is at 1 s, so /ttl has 2 s left.
  EXPECT_EQ(h_.machine.tree().FindIdle({2'999'999, h_.machine.last_zxid()}, 9).size(), 1u);
  EXPECT_EQ(h_.machine.tree().FindIdle({3'000'000, h_.machine.last_zxid()}, 9).size(), 2u);
}

TEST_F(Mirror, TheZxidDoesNotGoBackToThatOfASmallSource) {  // Z3
  Begin();
  for (int i = 0; i < 9; ++i) Send({.position = MirrorPosition{Zxid(3)}});
  EXPECT_EQ(h_.Unary(FinishMirrorOp{1, {Zxid(3)}, Zxid(3)}).zxid, Zxid(11));
}

TEST_F(Mirror, QuotasAreRegisteredAndEnforcedOnlyAfterwards) {  // Z2
  Begin();
  MirroredZnode limits = Exact("/zookeeper/quota/q/zookeeper_limits");
  limits.data = "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1";
  const std::string usage = "/zookeeper/quota/q/zookeeper_stats";
  EXPECT_EQ(Send({.znodes = {Exact("/zookeeper/quota/q"), limits, Exact(usage), Exact("/q"), Exact("/q/a")}}).reason,
            "");
  EXPECT_EQ(h_.DataOf(usage), "count=2,bytes=0");
  Send({.znodes = {{"/q/a", "four"}}});
  EXPECT_EQ(h_.DataOf(usage), "count=2,bytes=4");
  Finish();
  EXPECT_EQ(h_.Unary(CreateOp{"/q/b"}).error, Error::kQuotaExceeded);
}

TEST_F(Mirror, ABatchBeyondTheLimitsIsRefusedWhole) {  // Z2
  Begin();
  for (const MirroredZnode& bad :
       std::vector<MirroredZnode>{Exact("/zookeeper/config"),
                                  Exact("/", {.container = true}),
                                  Exact("/a/"),
                                  Exact(""),
                                  {"/a", "", access::Acl{}},
                                  {"/a", "", access::Acl(257)},
                                  Exact("/a", {.czxid = Zxid(-1)}),
                                  Exact("/a", {.container = true, .ttl_ms = 1}),
                                  Exact("/a", {.ttl_ms = kMaxTtlMs + 1}),
                                  Exact("/a", {.children_created = 1, .ephemeral_owner = kNegativeId})}) {
    EXPECT_EQ(Send({.znodes = {Exact("/good"), bad}}).error, Error::kBadArguments) << bad.path;
  }
  EXPECT_EQ(Send({.deleted_paths = {"/zookeeper/quota"}}).error, Error::kBadArguments);
  EXPECT_EQ(Send({.sessions = {{SessionId(0), 1, kPassword}}}).error, Error::kBadArguments);
  EXPECT_EQ(Send({.znodes = {{"/a", std::string(1 << 20, 'x')}}}).error, Error::kTooLarge);
  EXPECT_EQ(Send({.deleted_sessions = std::vector<SessionId>(kMaxMirrorBatchItems + 1)}).error, Error::kTooLarge);
  EXPECT_FALSE(h_.machine.tree().HasUserZnodes());
  EXPECT_EQ(state().sequence, 0u);
}

using ExactTree = std::map<std::string, std::tuple<NodeData, access::Acl, tree::ExactFields>>;

ExactTree ExactTreeOf(const StateMachine& machine) {
  ExactTree all;
  machine.tree().ForEachZnode([&](const tree::ZnodeView& znode) {
    all[std::string(znode.path)] = {NodeData(znode.data), machine.acls().Get(znode.acl), znode.fields};
  });
  return all;
}

// Returns nullopt if a step leaves a znode without a parent that can have children.
std::optional<ExactTree> AfterBatch(ExactTree all, const MirrorBatchOp& batch) {
  const auto whole = [&all] {
    return std::all_of(all.begin(), all.end(), [&all](const auto& znode) {
      const auto parent = all.find(std::string(ParentPath(znode.first)));
      return parent != all.end() && std::get<2>(parent->second).ephemeral_owner == SessionId(0);
    });
  };
  for (const std::string& path : batch.deleted_paths) {
    all.erase(path);
    if (!whole()) return std::nullopt;
  }
  for (const MirroredZnode& znode : batch.znodes) {
    all[znode.path] = {znode.data, *znode.acl, znode.fields};
    if (!whole()) return std::nullopt;
  }
  return all;
}

MirrorBatchOp RandomBatch(Random& random) {
  const auto number = [&random] { return static_cast<int32_t>(random.Below(4)); };
  const auto session = [&] { return SessionId(random.OneIn(2) ? 1 + number() : -1 - number()); };
  const auto path = [&] {
    std::string text;
    for (int32_t depth = number() % 3; depth >= 0; --depth) text += random.OneIn(2) ? "/a" : "/b";
    return text;
  };
  MirrorBatchOp batch;
  for (int32_t n = number(); n > 0; --n) {
    tree::ExactFields fields{Zxid(number()), Zxid(number()), Zxid(number()), number(),
                             number(),       -number(),      number(),       random.Below(3)};
    const int32_t kind = number();
    if (kind == 1) fields = {.czxid = fields.czxid, .pzxid = fields.czxid, .ephemeral_owner = session()};
    fields.container = kind == 2;
    fields.ttl_ms = kind == 3 ? 1 + random.Below(5000) : 0;
    batch.znodes.push_back(
        {path(), std::string(random.Below(90), 'x'), access::Acl{ForAnyone(28 + random.Below(4))}, fields});
    if (random.OneIn(4)) batch.znodes.back().data.reset();
    if (random.OneIn(2)) batch.deleted_paths.push_back(path());
    if (random.OneIn(2)) batch.sessions.push_back({session(), 4000, kPassword});
    if (random.OneIn(2)) batch.deleted_sessions.push_back(session());
  }
  return batch;
}

// Imported sessions reuse the ids of the ensemble's own, whose replies are still in the store.
TEST_F(Mirror, RandomBatchesMatchTheModelAndEverySnapshotLoads) {  // Z2, D7
  for (uint64_t seed = 1; seed <= 30 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Harness h;
    store_.clear();
    for (uint64_t connection = 1; connection <= 4; ++connection) h.Numbered(h.NewSession(connection), 1, SyncOp{"/"});
    h.Snapshot(&store_);
    h.Unary(BeginMirrorOp{"zk", 1});
    ExactTree model = ExactTreeOf(h.machine);
    std::optional<interfaces::SnapshotMeta> closed;
    for (int step = 0; step < 100; ++step) {
      if (!closed && random.OneIn(2)) closed = h.machine.CloseSnapshot();
      MirrorBatchOp batch = RandomBatch(random);
      batch.generation = 1;
      batch.sequence = h.machine.settings().mirror.sequence + 1;
      const std::optional<ExactTree> next = AfterBatch(model, batch);
      ASSERT_EQ(h.Unary(batch).error, next ? Error::kOk : Error::kBadArguments);
      if (next) model = *next;
      ASSERT_TRUE(ExactTreeOf(h.machine) == model);
      ASSERT_EQ(h.machine.digest(), h.machine.ComputeDigest());
      if (!closed || random.OneIn(2)) continue;
      std::vector<interfaces::SnapshotRecord> cut;
      while (!h.machine.WriteClosed(absl::Milliseconds(1), &cut)) continue;
      if (random.OneIn(3)) {
        h.machine.AbandonSnapshot();
      } else {
        ApplyCut(cut, &store_);
        ExpectLoads(*closed);
      }
      closed.reset();
    }
  }
}

TEST_F(Mirror, TheBuilderMakesASnapshotThatContinuesTheSource) {  // Z3
  StateBuilder builder(/*now_ms=*/10'000);
  const access::Acl acl = {ForDigest("bob")};
  const tree::ExactFields ttl{Zxid(1), Zxid(2), Zxid(3), 4, 9000, 6, 7, 8, SessionId(0), false, 3000};
  EXPECT_EQ(builder.PutZnode("/a/b", "", acl, {}).message(), "znode /a/b: its parent does not exist");
  ASSERT_TRUE(builder.PutZnode("/ttl", std::nullopt, acl, ttl).ok());
  ASSERT_TRUE(builder.PutZnode("/e", "", acl, {.ephemeral_owner = kNegativeId}).ok());
  ASSERT_TRUE(builder.PutSession({kNegativeId, 4000, kPassword}).ok());
  const auto meta = builder.Finish(
      kMirrored.zxid, [&](std::string key, std::string value) { store_[std::move(key)] = std::move(value); });
  ASSERT_TRUE(meta.ok());
  ASSERT_TRUE(Load(store_, *meta, &h_.machine).ok());
  EXPECT_TRUE(ExactTreeOf(h_.machine)["/ttl"] == std::tuple(NodeData(), acl, ttl));
  EXPECT_EQ(h_.machine.tree().FindIdle({1'999'999, h_.machine.last_zxid()}, 9).size(), 0u);
  EXPECT_EQ(h_.machine.tree().FindIdle({2'000'000, h_.machine.last_zxid()}, 9).size(), 1u);
  EXPECT_EQ(h_.Attach(kNegativeId, 1, 7).zxid, kMirrored.zxid + 1);
}

TEST_F(Mirror, AnImportSetsAStatAndRaisesTheZxid) {  // K8, Z3
  const Zxid created = h_.Unary(CreateOp{"/a", "data"}).zxid;
  h_.Unary(
      CreateOp{"/a/b", "", CreateMode::kPersistent, access::Acl{ForAnyone(access::kAllPermissions - access::kAdmin)}});
  SetStatOp op{"/a", -5, INT64_MAX, INT32_MAX, -7, 0, created};
  const auto as_super = [this](Operation operation) {
    return h_.Apply({.identities = {access::Identity{"super", ""}}, .operation = std::move(operation)});
  };
  const Outcome set = as_super(op);
  EXPECT_EQ(set.result.stat, (tree::Stat{created, set.zxid, created + 1, -5, INT64_MAX, INT32_MAX, -1, -7, {}, 4, 1}));
  EXPECT_EQ(h_.seen.events_of.back().size(), 1u);
  EXPECT_EQ(h_.DataOf("/a"), "data");
  ExpectLoads(h_.Snapshot(&store_));
  EXPECT_EQ(as_super(op).error, Error::kBadVersion);
  op.if_mzxid = Zxid(0);
  op.keep_higher_sequence = true;
  for (const uint64_t next : {INT32_MAX, 3}) {
    op.next_sequence = next;
    EXPECT_EQ(as_super(op).result.stat.mzxid, set.zxid);
    EXPECT_TRUE(h_.seen.events_of.back().empty());
  }
  EXPECT_EQ(h_.Unary(CreateOp{"/a/", "", CreateMode::kPersistentSequential}).result.path, "/a/2147483647");
  EXPECT_EQ(h_.Unary(SetStatOp{"/a/b"}).error, Error::kNoAuth);
  EXPECT_EQ(h_.Unary(SetStatOp{"/zookeeper/config"}).error, Error::kBadArguments);

  // What would hinder a restore needs the super user.
  constexpr int32_t kMost = 2'000'000'000;
  EXPECT_EQ(h_.Unary(SetStatOp{"/a", 0, 0, kMost, kMost, kMost}).error, Error::kOk);
  EXPECT_EQ(h_.Unary(SetStatOp{"/a", 0, 0, kMost + 1, 0, 0}).error, Error::kNoAuth);
  EXPECT_EQ(h_.Unary(SetStatOp{"/a", 0, 0, 0, kMost + 1, 0}).error, Error::kNoAuth);
  EXPECT_EQ(h_.Unary(SetStatOp{"/a", 0, 0, 0, 0, kMost + 1}).error, Error::kNoAuth);
  EXPECT_EQ(h_.Unary(RaiseZxidOp{kMaxImportedZxid}).error, Error::kNoAuth);

  EXPECT_EQ(as_super(RaiseZxidOp{kMaxImportedZxid + 1}).error, Error::kBadArguments);
  EXPECT_EQ(as_super(RaiseZxidOp{kMaxImportedZxid}).zxid, kMaxImportedZxid + 1);
  EXPECT_EQ(h_.Unary(RaiseZxidOp{kMaxImportedZxid}).zxid, kMaxImportedZxid + 2);
  EXPECT_GT(h_.NewSession().value(), kMaxImportedZxid.value());
}

}  // namespace
}  // namespace synod::statemachine
