#include "coordinator/migration/zkdata/image.h"

#include <gtest/gtest.h>

#include <deque>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "coordinator/base/random.h"
#include "coordinator/base/znode_path.h"
#include "tests/support/zookeeper_files.h"

namespace synod::zkdata::sample {
namespace {

// A server that makes random valid transactions and applies them a part at a time. It shares no code with Image.
class ModelServer {
 public:
  explicit ModelServer(uint64_t seed) : random_(seed) { nodes["/"].acl = std::make_shared<access::Acl>(); }

  void Step() {
    const int64_t session = static_cast<int64_t>(random_.Below(3)) * 2 - 3;
    // A part joins the last transaction, as in a multi, or starts one.
    const bool joins = in_multi_ && random_.OneIn(2);
    if (!joins) log.push_back({session, static_cast<int64_t>(log.size() + 1), static_cast<int64_t>(random_.Below(99))});
    Txn& txn = log.back();
    in_multi_ = joins || (sessions.contains(session) && !random_.OneIn(10));
    if (in_multi_) return Write(txn);
    if (sessions.insert(session).second) return txn.parts.push_back({.kind = TxnPart::Kind::kCreateSession});
    sessions.erase(session);
    TxnPart close{.kind = TxnPart::Kind::kCloseSession};
    for (const auto& [path, node] : nodes) {
      if (node.stored_owner == session) close.paths.push_back(path);
    }
    for (const std::string& path : close.paths) Remove(path, txn.zxid);
    txn.parts.push_back(close);
  }

  std::vector<std::string> Children(const std::string& parent) const {
    std::vector<std::string> children;
    for (const auto& [path, node] : nodes) {
      if (path != "/" && ParentPath(path) == parent) children.push_back(path);
    }
    return children;
  }

  std::map<std::string, Node> nodes;
  std::set<int64_t> sessions;
  std::vector<Txn> log;

 private:
  void Remove(const std::string& path, int64_t zxid) {
    nodes[std::string(ParentPath(path))].pzxid = zxid;
    nodes.erase(path);
  }

  void Write(Txn& txn) {
    auto& [path, node] = *std::next(nodes.begin(), static_cast<int64_t>(random_.Below(nodes.size())));
    TxnPart part{.path = path, .data = std::to_string(random_.Below(99)), .acl = {{1, "id", std::to_string(txn.zxid)}}};
    const auto acl = std::make_shared<access::Acl>(part.acl);
    const uint64_t kind = random_.Below(8);
    // "a-" sorts between "a" and its children.
    const std::string child = ChildPath(path, random_.OneIn(2) ? "a" : "a-");
    if (kind < 3 && node.stored_owner == 0 && !nodes.contains(child) && path.size() < 7) {
      part.path = child;
      part.stored_owner = kind == 0 ? txn.session : 0;
      part.number = ++node.stored_cversion;
      node.pzxid = txn.zxid;
      nodes[child] = {part.data, acl, txn.zxid, txn.zxid, txn.zxid, txn.time_ms, txn.time_ms, part.stored_owner};
    } else if (kind >= 3 && kind < 7 && path != "/" && Children(path).empty()) {
      part.kind = TxnPart::Kind::kDelete;
      Remove(part.path, txn.zxid);
    } else if (kind % 2 == 0) {
      part.kind = TxnPart::Kind::kSetAcl;
      part.number = ++node.aversion;
      node.acl = acl;
    } else {
      part.kind = TxnPart::Kind::kSetData;
      part.number = ++node.version;
      node.data = part.data;
      node.mzxid = txn.zxid;
      node.mtime_ms = txn.time_ms;
    }
    txn.parts.push_back(part);
  }

  Random random_;
  bool in_multi_ = false;
};

// Z1
TEST(ZooKeeperImage, ReplayOverAVeryFuzzySnapshotGivesTheExactTree) {
  size_t misfits = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    ModelServer server(seed);
    Random random(~seed);
    const auto run = [&](uint64_t steps) {
      for (uint64_t left = random.Between(1, steps); left > 0; --left) server.Step();
    };
    run(80);
    const size_t start = server.log.size();
    Image image;
    run(5);
    for (const int64_t session : server.sessions) image.PutSession(session, 0);
    const auto acls_until = static_cast<int64_t>(server.log.size());
    for (std::deque<std::string> todo = {"/"}; !todo.empty(); todo.pop_front(), run(60)) {
      if (!server.nodes.contains(todo.front())) continue;
      Node node = server.nodes[todo.front()];
      if (!node.acl->empty() && std::stoll(node.acl->front().id) > acls_until) node.acl = nullptr;
      image.Put(todo.front(), node);
      for (const std::string& child : server.Children(todo.front())) todo.push_back(child);
    }
    const Image fuzzy = image;
    Changes touched;
    for (size_t i = start - 1; i < server.log.size(); ++i) misfits += image.Apply(server.log[i], &touched) ? 0 : 1;

    Image exact;
    for (const auto& [path, node] : server.nodes) exact.Put(path, node);
    for (const int64_t session : server.sessions) exact.PutSession(session, 0);
    const Changes wrong = Difference(image, exact);
    ASSERT_TRUE(wrong.paths.empty() && wrong.sessions.empty() && image.digest() == exact.digest()) << seed;
    ASSERT_TRUE(image.CheckSettled().ok()) << seed;
    const Changes changed = Difference(fuzzy, image);
    for (const std::string& path : changed.paths) ASSERT_TRUE(touched.paths.contains(path)) << seed << path;
    for (const int64_t session : changed.sessions) ASSERT_TRUE(touched.sessions.contains(session)) << seed;

    // From the beginning, everything fits, and a close needs no list.
    Image whole;
    whole.Put("/", {.acl = whole.Intern({})});
    for (Txn txn : server.log) {
      txn.parts.front().paths.clear();
      ASSERT_TRUE(whole.Apply(txn, nullptr)) << seed;
    }
    ASSERT_TRUE(Difference(whole, exact).paths.empty()) << seed;
  }
  EXPECT_GT(misfits, 400u) << "the snapshots are hardly fuzzy";
}

// Z1. A replay to the end hides this, because the last create sets the cversion again.
TEST(ZooKeeperImage, AReplayedCreateNeverLowersTheParentsCversion) {
  Image image;
  image.Put("/", {.acl = image.Intern({}), .pzxid = 9, .stored_cversion = 5});
  Txn txn{.zxid = 7};
  txn.parts.push_back({.path = "/third", .number = 3});
  EXPECT_FALSE(image.Apply(txn, nullptr));
  EXPECT_TRUE(image.nodes().contains("/third"));
  EXPECT_EQ(image.nodes().at("/").stored_cversion, 5);
  EXPECT_EQ(image.nodes().at("/").pzxid, 9);
}

TEST(ZooKeeperImage, DifferenceSeesEveryFieldAndBothSides) {
  const Image base = NewTree();
  for (int field = 0; field < 11; ++field) {
    Image other = base;
    Node node = base.nodes().at("/zookeeper");
    int64_t* const longs[] = {&node.czxid,    &node.mzxid,    &node.pzxid,
                              &node.ctime_ms, &node.mtime_ms, &node.stored_owner};
    int32_t* const ints[] = {&node.version, &node.aversion, &node.stored_cversion};
    if (field < 6) ++*longs[field];
    if (field >= 6 && field < 9) ++*ints[field - 6];
    if (field == 9) node.data.reset();
    if (field == 10) node.acl = other.Intern({});
    other.Put("/zookeeper", node);
    other.Put("/new", node);
    other.PutSession(-1, 1);
    for (const Changes& changes : {Difference(base, other), Difference(other, base)})
      EXPECT_TRUE(changes.paths.size() == 2 && changes.sessions.size() == 1) << field;
  }
}

TEST(ZooKeeperImage, DigestAndPasswordAreZooKeepers) {
  EXPECT_EQ(absl::BytesToHexString(SessionPassword(0x01000004b1eb0000)), "17b8b1b7583dd9554dfabc3f6109f606");
  Image image = NewTree();
  EXPECT_EQ(image.digest(), 1371985504u);  // as a new server logs it
  Image ascii = image;
  image.Put("/\u00e9\u4e2d", {});
  ascii.Put("/??", {});
  EXPECT_TRUE(image.MatchesDigest(image.digest()) && image.MatchesDigest(ascii.digest()));
  EXPECT_FALSE(ascii.MatchesDigest(image.digest()));
}

TEST(ZooKeeperImage, OwnersAreSessionsBeforeTheyAreTtls) {
  Image image = NewTree();
  const Node node{.acl = image.Intern({}), .stored_owner = StoredOwner({.kind = Lifetime::Kind::kTtl, .ttl_ms = 9})};
  EXPECT_EQ(image.LifetimeOf(node)->ttl_ms, 9u);
  image.PutSession(node.stored_owner, 1);
  EXPECT_EQ(image.LifetimeOf(node)->kind, Lifetime::Kind::kEphemeral);

  image.Put("/orphan", {.acl = node.acl, .stored_owner = kSession});
  EXPECT_FALSE(image.CheckSettled().ok());
  EXPECT_EQ(image.DropOrphans(nullptr), std::vector<std::string>{"/orphan"});
  EXPECT_TRUE(image.CheckSettled().ok());
  // No ACL, no parent, and a TTL of 3.5.3.
  for (const auto& [path, bad] : std::map<std::string, Node>{
           {"/a", {}}, {"/b/c", node}, {"/d", {.acl = node.acl, .stored_owner = INT64_MIN + 9}}}) {
    Image damaged = image;
    damaged.Put(path, bad);
    EXPECT_TRUE(damaged.DropOrphans(nullptr).empty());
    EXPECT_NE(damaged.CheckSettled().message().find(path), std::string::npos);
  }
}

TEST(ZooKeeperImage, ForgetsUnusedAcls) {
  Image image;
  const auto kept = image.Intern(OpenAcl());
  const std::weak_ptr<const access::Acl> unused = image.Intern({});
  for (uint32_t i = 0; i < 2'000; ++i) image.Intern({{i, "", ""}});
  EXPECT_TRUE(unused.expired());
  EXPECT_EQ(image.Intern(OpenAcl()), kept);
}

}  // namespace
}  // namespace synod::zkdata::sample
