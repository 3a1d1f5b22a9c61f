#include "coordinator/migration/mirror/plan.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/migration/convert/convert.h"
#include "coordinator/migration/mirror/history.h"
#include "coordinator/raft/interfaces/command_batch.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod::mirror {
namespace {

using Kind = zkdata::TxnPart::Kind;
const access::Acl kOpen = {{access::kAllPermissions, "world", "anyone"}};

// A ZooKeeper that commits random valid transactions on a few paths, so that they are often deleted and re-created.
struct Source {
  explicit Source(uint32_t seed, int64_t clock_ms = 1000) : random(seed), now_ms(clock_ms) {
    for (const char* path : {"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"})
      image.Put(path, {.data = "", .acl = image.Intern(kOpen)});
    image.set_zxid(int64_t{1} << 32);
  }

  void Commit(zkdata::TxnPart part, int64_t session = 0) {
    image.Apply({.session = session, .zxid = image.zxid() + 1, .time_ms = ++now_ms, .parts = {std::move(part)}},
                &changes);
  }
  void Create(const std::string& path, int64_t owner = 0, size_t bytes = 1) {
    Commit({.path = path, .data = std::string(bytes, 'x'), .acl = kOpen, .stored_owner = owner, .number = -1});
  }

  void CommitAny() {
    const int64_t session = std::vector<int64_t>{1, int64_t{1} << 56, -(int64_t{1} << 60)}[random() % 3];
    const bool open = image.sessions().contains(session);
    if (random() % 6 == 0)
      return Commit({.kind = open ? Kind::kCloseSession : Kind::kCreateSession, .number = 4000}, session);
    std::string parent;
    std::string path;
    // "a-" sorts between "a" and its children.
    for (size_t depth = 1 + random() % 3; depth > 0; --depth) path = (parent = path) + (random() % 2 ? "/a" : "/a-");
    const auto node = image.nodes().find(path);
    if (node == image.nodes().end()) {
      const auto above = image.nodes().find(parent.empty() ? "/" : parent);
      if (above == image.nodes().end() || image.sessions().contains(above->second.stored_owner)) return;
      const int64_t owners[] = {0, open ? session : 0, zkdata::StoredOwner({zkdata::Lifetime::Kind::kContainer}),
                                zkdata::StoredOwner({zkdata::Lifetime::Kind::kTtl, 0, 500})};
      return Create(path, owners[random() % 4], random() % 200);
    }
    const bool leaf = !image.nodes().contains(path + "/a") && !image.nodes().contains(path + "/a-");
    if (leaf && random() % 4 != 0) return Commit({.kind = Kind::kDelete, .path = path});
    if (random() % 2) return Commit({.kind = Kind::kSetData, .path = path, .number = node->second.version + 1});
    Commit({.kind = Kind::kSetAcl,
            .path = path,
            .acl = {{access::kRead, "ip", "10.0.0.1"}},
            .number = node->second.aversion + 1});
  }

  std::mt19937 random;
  int64_t now_ms;
  zkdata::Image image;
  zkdata::Changes changes;
};

struct Synod {
  Synod() { Run(statemachine::BeginMirrorOp{"source", 1}); }

  void Run(statemachine::Operation operation) {
    const std::string command = statemachine::EncodeCommand({.operation = std::move(operation), .version = 5});
    ASSERT_TRUE(machine.Apply(LogIndex(++index), Term(1), {.commands = {command}}).ok());
  }
  // Whether the state machine has accepted it.
  bool Apply(const v1::MirrorBatch& batch) {
    const uint64_t sequence = machine.settings().mirror.sequence + 1;
    statemachine::MirrorBatchOp op{.generation = 1, .sequence = sequence};
    for (const auto& s : batch.sessions()) op.sessions.push_back({SessionId(s.id()), s.timeout_ms(), s.password()});
    op.deleted_paths.assign(batch.deleted_paths().begin(), batch.deleted_paths().end());
    for (const auto& z : batch.znodes()) {
      access::Acl acl;
      for (const auto& entry : z.acl()) acl.push_back({entry.permissions(), entry.scheme(), entry.id()});
      op.znodes.push_back(
          {z.path(),
           z.null_data() ? std::nullopt : std::optional(z.data()),
           acl,
           {Zxid(z.czxid()), Zxid(z.mzxid()), Zxid(z.pzxid()), z.ctime_ms(), z.mtime_ms(), z.version(), z.aversion(),
            z.children_created(), SessionId(z.ephemeral_owner()), z.container(), z.ttl_ms()}});
    }
    for (const int64_t id : batch.deleted_sessions()) op.deleted_sessions.emplace_back(id);
    Run(std::move(op));
    return machine.settings().mirror.sequence == sequence;
  }

  statemachine::StateMachine machine;
  uint64_t index = 0;
};

TEST(MirrorPlan, CoalescedAndInterruptedUpdatesMakeTheStateMachineEqualToTheSource) {
  for (uint32_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Source source(seed);
    Synod synod;
    bool restarted = true;
    for (int update = 0; update < 20; ++update) {
      for (size_t left = source.random() % 40; left > 0; --left) source.CommitAny();
      if (restarted) source.changes = zkdata::Difference(migration::ToImage(synod.machine), source.image);
      const auto batches = PlanUpdate(source.image, std::exchange(source.changes, {}), {1 + source.random() % 4, 400});
      ASSERT_TRUE(batches.ok()) << batches.status();
      restarted = source.random() % 4 == 0;
      const size_t sent = restarted ? source.random() % batches->size() : batches->size();
      for (size_t i = 0; i < sent; ++i) {
        ASSERT_TRUE(synod.Apply((*batches)[i])) << (*batches)[i].DebugString();
        ASSERT_EQ((*batches)[i].has_position(), i + 1 == batches->size());
        ASSERT_EQ(migration::ToImage(synod.machine).CheckSettled(), absl::OkStatus());
      }
      if (restarted) continue;
      const zkdata::Image stored = migration::ToImage(synod.machine);
      ASSERT_EQ(CheckStored(source.image, stored), absl::OkStatus());
      ASSERT_EQ(stored.digest(), batches->back().position().digest());
    }
  }
}

TEST(MirrorPlan, BatchesAreBoundedAndALargeZnodeTravelsAlone) {
  Source source(1);
  for (const char* path : {"/a", "/b", "/c", "/e"}) source.Create(path);
  source.Create("/d", 0, 5000);
  const auto batches = PlanUpdate(source.image, source.changes, {3, 1000});
  std::vector<int> sizes;
  for (const v1::MirrorBatch& batch : *batches) sizes.push_back(batch.znodes_size());
  EXPECT_EQ(sizes, (std::vector<int>{3, 1, 1, 1}));
}

TEST(MirrorHistory, OnlyALaterStateOfTheSameEnsembleContinuesAMirror) {
  Source source(1);
  Source other(1, 5000);
  for (Source* each : {&source, &other}) each->Create("/kept");
  Source fork = source;
  source.Commit({.kind = Kind::kSetData, .path = "/kept", .number = 1});
  const zkdata::Image earlier = source.image;
  for (int i = 0; i < 50; ++i) source.CommitAny();
  EXPECT_EQ(CheckSameEnsemble(earlier, true, source.image), absl::OkStatus());
  EXPECT_FALSE(CheckSameEnsemble(source.image, true, earlier).ok());

  for (Source* each : {&fork, &other}) {
    each->image.set_zxid(int64_t{2} << 32);
    EXPECT_FALSE(CheckSameEnsemble(earlier, true, each->image).ok());
  }
  EXPECT_FALSE(CheckSameEnsemble(earlier, false, other.image).ok());
  other.Commit({.kind = Kind::kDelete, .path = "/kept"});
  other.Create("/kept");
  EXPECT_FALSE(CheckSameEnsemble(earlier, true, other.image).ok());
}

TEST(MirrorHistory, TheVerificationSeesWhatTheDigestDoesNot) {
  Source source(1);
  source.Create("/a");
  Source stored = source;
  zkdata::Node node = stored.image.nodes().at("/a");
  node.acl = stored.image.Intern({{access::kRead, "world", "anyone"}});
  stored.image.Put("/a", node);
  EXPECT_EQ(CheckStored(source.image, stored.image).message(), "the znode /a differs");
  stored = source;
  stored.image.PutSession(7, 4000);
  EXPECT_EQ(CheckStored(source.image, stored.image).message(), "the session 0x7 differs");
}

}  // namespace
}  // namespace synod::mirror
