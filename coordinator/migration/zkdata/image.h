// The state of a ZooKeeper ensemble in memory: znodes and sessions, with the fields as ZooKeeper stores them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "coordinator/access/acl.h"
#include "coordinator/migration/zkdata/txn.h"

namespace synod::zkdata {

struct Node {
  std::optional<std::string> data;         // nullopt is null data
  std::shared_ptr<const access::Acl> acl;  // null only in a fuzzy snapshot that replay has not settled
  int64_t czxid = 0;
  int64_t mzxid = 0;
  int64_t pzxid = 0;
  int64_t ctime_ms = 0;
  int64_t mtime_ms = 0;
  int64_t stored_owner = 0;  // 0, a session, or the mark of a container or TTL znode; see Image::LifetimeOf
  int32_t version = 0;
  int32_t aversion = 0;
  int32_t stored_cversion = 0;  // counts only creations, so it is the next sequence number
};
// Compares the contents of the ACLs.
bool operator==(const Node& a, const Node& b);

struct Lifetime {
  enum class Kind : uint8_t { kPersistent, kEphemeral, kContainer, kTtl };
  Kind kind = Kind::kPersistent;
  int64_t session = 0;  // kEphemeral
  uint64_t ttl_ms = 0;  // kTtl
};
int64_t StoredOwner(const Lifetime& lifetime);

// The 16 bytes that ZooKeeper derives from a session id.
std::string SessionPassword(int64_t session);

// What differs from an earlier state. Look a key up in the image to learn whether it was written or deleted.
struct Changes {
  absl::btree_set<std::string> paths;
  absl::btree_set<int64_t> sessions;
};

// A value: it can be copied and moved. Not thread-safe.
class Image {
 public:
  // By path, so a parent precedes its children. The root is "/".
  using Nodes = absl::btree_map<std::string, Node, std::less<>>;
  // The timeout in milliseconds by session id. Ids can be negative.
  using Sessions = absl::btree_map<int64_t, int32_t>;

  const Nodes& nodes() const { return nodes_; }
  const Sessions& sessions() const { return sessions_; }
  int64_t zxid() const { return zxid_; }
  // ZooKeeper's tree digest, version 2. Kept up to date by every change.
  uint64_t digest() const { return digest_; }
  // Whether ZooKeeper can have computed `digest` for this tree. It hashes paths in the JVM's default character set,
  // which is UTF-8 or, before Java 18 in the C locale, ASCII.
  bool MatchesDigest(uint64_t digest) const { return digest == digest_ || digest == ascii_digest_; }
  // nullopt: the owner is neither a session of this image nor a container or TTL mark.
  std::optional<Lifetime> LifetimeOf(const Node& node) const;

  void set_zxid(int64_t zxid) { zxid_ = zxid; }
  // Adds or replaces one znode and changes no other.
  void Put(std::string path, Node node);
  void PutSession(int64_t id, int32_t timeout_ms);
  // One shared copy of each distinct list.
  std::shared_ptr<const access::Acl> Intern(const access::Acl& acl);

  // Replays a transaction, also over a fuzzy snapshot that already holds some of it, and raises zxid(). It does not
  // check order or digest. What it touches is added to `changes`, which may be null. False: it did not fit the tree,
  // which is normal only while a snapshot is fuzzy (Z1).
  bool Apply(Txn txn, Changes* changes);
  // Deletes the ephemerals whose session is unknown, as a ZooKeeper leader does when it starts. Returns their paths.
  std::vector<std::string> DropOrphans(Changes* changes);
  // DataLoss, with the znode's path: a missing parent, an unresolved ACL or an unknown owner.
  absl::Status CheckSettled() const;

 private:
  struct ByContents {
    using is_transparent = void;
    static const access::Acl& Of(const access::Acl& acl) { return acl; }
    static const access::Acl& Of(const std::shared_ptr<const access::Acl>& acl) { return *acl; }
    bool operator()(const auto& a, const auto& b) const { return Of(a) < Of(b); }
  };

  bool Create(TxnPart part, const Txn& txn, Changes* changes);
  bool Delete(const std::string& path, int64_t zxid, Changes* changes);
  bool Update(TxnPart part, const Txn& txn, Changes* changes);
  void CloseSession(const TxnPart& part, const Txn& txn, Changes* changes);
  // False: there is no such znode, or it had children.
  bool EraseSubtree(const std::string& path, Changes* changes);
  // Adds a znode to the digests (`sign` 1) or takes it out (-1).
  void Count(std::string_view path, const Node& node, int sign);
  // Takes a znode out of the digests and the owner index.
  void Forget(const std::string& path, const Node& node);

  Nodes nodes_;
  Sessions sessions_;
  absl::btree_set<std::pair<int64_t, std::string>> owned_;  // owner and path, unless persistent or a container
  std::set<std::shared_ptr<const access::Acl>, ByContents> acls_;
  size_t acls_after_sweep_ = 0;
  int64_t zxid_ = 0;
  uint64_t digest_ = 0;
  uint64_t ascii_digest_ = 0;
};

// Every znode and session that is not equal in both.
Changes Difference(const Image& a, const Image& b);

}  // namespace synod::zkdata
