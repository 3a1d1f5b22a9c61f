#include "coordinator/migration/zkdata/image.h"

#include <zlib.h>

#include <algorithm>
#include <cstring>
#include <limits>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/znode_path.h"

namespace synod::zkdata {
namespace {

constexpr int64_t kContainerMark = std::numeric_limits<int64_t>::min();
constexpr uint64_t kTtlMark = uint64_t{0xff} << 56;
constexpr uint64_t kTtlValueMask = (uint64_t{1} << 40) - 1;

bool HasIndexedOwner(const Node& node) { return node.stored_owner != 0 && node.stored_owner != kContainerMark; }

// ZooKeeper 3.5.3 stored a TTL as the top bit and the value, which can also be a session of server 128.
bool MayBeOldTtl(int64_t owner) { return (static_cast<uint64_t>(owner) & ~kTtlValueMask) == uint64_t{1} << 63; }

uint32_t ContinueCrc(uint32_t crc, std::string_view bytes) {
  if (bytes.empty()) return crc;
  return static_cast<uint32_t>(crc32_z(crc, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

uint64_t NodeDigest(std::string_view path, const Node& node) {
  char stat[60];
  char* next = stat;
  const auto put = [&next](int64_t value, size_t size) {
    const uint64_t swapped = __builtin_bswap64(static_cast<uint64_t>(value));
    std::memcpy(next, reinterpret_cast<const char*>(&swapped) + sizeof swapped - size, size);
    next += size;
  };
  for (const int64_t value : {node.czxid, node.mzxid, node.pzxid, node.ctime_ms, node.mtime_ms}) put(value, 8);
  for (const int32_t value : {node.version, node.stored_cversion, node.aversion}) put(value, 4);
  put(node.stored_owner, 8);
  uint32_t crc = path == "/" ? 0 : ContinueCrc(0, path);
  if (node.data) crc = ContinueCrc(crc, *node.data);
  return ContinueCrc(crc, {stat, sizeof stat});
}

bool IsAsciiByte(char byte) { return static_cast<uint8_t>(byte) < 0x80; }

// As Java encodes it in ASCII: a question mark for each other character.
std::string AsJavaAscii(std::string_view path) {
  std::string ascii;
  for (const char byte : path) {
    if ((static_cast<uint8_t>(byte) & 0xc0) != 0x80) ascii += IsAsciiByte(byte) ? byte : '?';
  }
  return ascii;
}

void TouchPath(std::string_view path, Changes* changes) {
  if (changes != nullptr) changes->paths.insert(std::string(path));
}

// Adds the keys of two sorted maps whose values are not equal in both.
template <typename Map, typename Keys>
void AddDifferentKeys(const Map& a, const Map& b, Keys* keys) {
  auto i = a.begin();
  auto j = b.begin();
  while (i != a.end() || j != b.end()) {
    if (j == b.end() || (i != a.end() && i->first < j->first)) {
      keys->insert(keys->end(), (i++)->first);
    } else if (i == a.end() || j->first < i->first) {
      keys->insert(keys->end(), (j++)->first);
    } else {
      if (i->second != j->second) keys->insert(keys->end(), i->first);
      ++i;
      ++j;
    }
  }
}

}  // namespace

bool operator==(const Node& a, const Node& b) {
  const auto fields = [](const Node& n) {
    return std::tie(n.czxid, n.mzxid, n.pzxid, n.ctime_ms, n.mtime_ms, n.stored_owner, n.version, n.aversion,
                    n.stored_cversion, n.data);
  };
  return fields(a) == fields(b) && (a.acl == b.acl || (a.acl && b.acl && *a.acl == *b.acl));
}

int64_t StoredOwner(const Lifetime& lifetime) {
  switch (lifetime.kind) {
    case Lifetime::Kind::kEphemeral:
      return lifetime.session;
    case Lifetime::Kind::kContainer:
      return kContainerMark;
    case Lifetime::Kind::kTtl:
      return static_cast<int64_t>(kTtlMark | std::min(lifetime.ttl_ms, kTtlValueMask));
    case Lifetime::Kind::kPersistent:
      break;
  }
  return 0;
}

std::string SessionPassword(int64_t session) {
  // java.util.Random, seeded with the id and ZooKeeper's constant.
  constexpr uint64_t kMultiplier = 0x5deece66d;
  uint64_t state = static_cast<uint64_t>(session) ^ 0xb3415c00 ^ kMultiplier;
  std::string password;
  while (password.size() < 16) {
    state = state * kMultiplier + 11;
    for (int shift = 16; shift < 48; shift += 8) password += static_cast<char>(state >> shift);
  }
  return password;
}

std::optional<Lifetime> Image::LifetimeOf(const Node& node) const {
  const int64_t owner = node.stored_owner;
  if (owner == 0) return Lifetime{};
  if (owner == kContainerMark) return Lifetime{.kind = Lifetime::Kind::kContainer};
  // A session of server 255 can look like a TTL.
  if (sessions_.contains(owner)) return Lifetime{.kind = Lifetime::Kind::kEphemeral, .session = owner};
  const uint64_t ttl_ms = static_cast<uint64_t>(owner) ^ kTtlMark;
  if (ttl_ms > 0 && ttl_ms <= kTtlValueMask) return Lifetime{.kind = Lifetime::Kind::kTtl, .ttl_ms = ttl_ms};
  return std::nullopt;
}

void Image::Put(std::string path, Node node) {
  // With the hint, loading in order of paths needs no search.
  const size_t before = nodes_.size();
  const auto at = nodes_.emplace_hint(nodes_.end(), std::move(path), Node());
  if (nodes_.size() == before) Forget(at->first, at->second);
  at->second = std::move(node);
  Count(at->first, at->second, 1);
  if (HasIndexedOwner(at->second)) owned_.insert({at->second.stored_owner, at->first});
}

void Image::PutSession(int64_t id, int32_t timeout_ms) { sessions_[id] = timeout_ms; }

std::shared_ptr<const access::Acl> Image::Intern(const access::Acl& acl) {
  if (const auto found = acls_.find(acl); found != acls_.end()) return *found;
  // A mirror can run for weeks, so lists that nothing uses must not pile up.
  if (acls_.size() >= 2 * acls_after_sweep_ + 1024) {
    std::erase_if(acls_, [](const auto& list) { return list.use_count() == 1; });
    acls_after_sweep_ = acls_.size();
  }
  return *acls_.insert(std::make_shared<const access::Acl>(acl)).first;
}

bool Image::Apply(Txn txn, Changes* changes) {
  bool fits = true;
  for (TxnPart& part : txn.parts) {
    switch (part.kind) {
      case TxnPart::Kind::kCreate:
        fits &= Create(std::move(part), txn, changes);
        break;
      case TxnPart::Kind::kDelete:
        fits &= Delete(part.path, txn.zxid, changes);
        break;
      case TxnPart::Kind::kSetData:
      case TxnPart::Kind::kSetAcl:
        fits &= Update(std::move(part), txn, changes);
        break;
      case TxnPart::Kind::kCreateSession:
        PutSession(txn.session, part.number);
        if (changes != nullptr) changes->sessions.insert(txn.session);
        break;
      case TxnPart::Kind::kCloseSession:
        CloseSession(part, txn, changes);
        break;
    }
  }
  zxid_ = std::max(zxid_, txn.zxid);
  return fits;
}

bool Image::Create(TxnPart part, const Txn& txn, Changes* changes) {
  const auto parent = nodes_.find(ParentPath(part.path));
  if (parent == nodes_.end()) return false;
  Node& above = parent->second;
  const auto next = static_cast<int32_t>(static_cast<uint32_t>(above.stored_cversion) + 1);
  // Without a logged cversion, only the pzxid tells whether the snapshot has counted this creation.
  const int32_t cversion = part.number != -1 ? part.number : above.pzxid < txn.zxid ? next : above.stored_cversion;
  bool fits = cversion == next;
  if (cversion > above.stored_cversion) {
    Count(parent->first, above, -1);
    above.stored_cversion = cversion;
    above.pzxid = txn.zxid;
    Count(parent->first, above, 1);
    TouchPath(parent->first, changes);
  }
  // What a fuzzy snapshot has here is from this transaction or later ones, and replay will bring it back.
  if (nodes_.contains(part.path)) {
    EraseSubtree(part.path, changes);
    fits = false;
  }
  TouchPath(part.path, changes);
  Put(std::move(part.path), {.data = std::move(part.data),
                             .acl = Intern(part.acl),
                             .czxid = txn.zxid,
                             .mzxid = txn.zxid,
                             .pzxid = txn.zxid,
                             .ctime_ms = txn.time_ms,
                             .mtime_ms = txn.time_ms,
                             .stored_owner = part.stored_owner});
  return fits;
}

bool Image::Delete(const std::string& path, int64_t zxid, Changes* changes) {
  const auto parent = nodes_.find(ParentPath(path));
  if (parent == nodes_.end()) return false;
  if (parent->second.pzxid < zxid) {
    Count(parent->first, parent->second, -1);
    parent->second.pzxid = zxid;
    Count(parent->first, parent->second, 1);
  }
  // Also if the pzxid stays, because the number of children does not.
  TouchPath(parent->first, changes);
  return EraseSubtree(path, changes);
}

bool Image::Update(TxnPart part, const Txn& txn, Changes* changes) {
  const auto found = nodes_.find(part.path);
  // A server adds /zookeeper/config without a transaction.
  if (found == nodes_.end()) return part.path == "/zookeeper/config";
  Node& node = found->second;
  Count(part.path, node, -1);
  if (part.kind == TxnPart::Kind::kSetAcl) {
    node.acl = Intern(part.acl);
    node.aversion = part.number;
  } else {
    node.data = std::move(part.data);
    node.version = part.number;
    node.mzxid = txn.zxid;
    node.mtime_ms = txn.time_ms;
  }
  Count(part.path, node, 1);
  TouchPath(part.path, changes);
  return true;
}

void Image::CloseSession(const TxnPart& part, const Txn& txn, Changes* changes) {
  for (const std::string& path : part.paths) Delete(path, txn.zxid, changes);
  std::vector<std::string> others;
  for (auto it = owned_.lower_bound({txn.session, ""}); it != owned_.end() && it->first == txn.session; ++it)
    others.push_back(it->second);
  for (const std::string& path : others) Delete(path, txn.zxid, changes);
  if (sessions_.erase(txn.session) > 0 && changes != nullptr) changes->sessions.insert(txn.session);
}

bool Image::EraseSubtree(const std::string& path, Changes* changes) {
  const auto erase = [&](Nodes::iterator it) {
    TouchPath(it->first, changes);
    Forget(it->first, it->second);
    return nodes_.erase(it);
  };
  auto it = nodes_.find(path);
  if (it == nodes_.end()) return false;
  it = erase(it);
  if (it == nodes_.end() || !it->first.starts_with(path)) return true;
  // Siblings such as "/a-b" sort between "/a" and "/a/b".
  const std::string prefix = path + "/";
  const size_t before = nodes_.size();
  for (it = nodes_.lower_bound(prefix); it != nodes_.end() && it->first.starts_with(prefix);) it = erase(it);
  return nodes_.size() == before;
}

void Image::Count(std::string_view path, const Node& node, int sign) {
  if (path.starts_with("/zookeeper/")) return;
  const uint64_t digest = NodeDigest(path, node);
  const bool ascii = std::all_of(path.begin(), path.end(), IsAsciiByte);
  digest_ += static_cast<uint64_t>(sign) * digest;
  ascii_digest_ += static_cast<uint64_t>(sign) * (ascii ? digest : NodeDigest(AsJavaAscii(path), node));
}

void Image::Forget(const std::string& path, const Node& node) {
  Count(path, node, -1);
  if (HasIndexedOwner(node)) owned_.erase({node.stored_owner, path});
}

std::vector<std::string> Image::DropOrphans(Changes* changes) {
  std::vector<std::string> orphans;
  for (const auto& [owner, path] : owned_) {
    if (path == "/" || MayBeOldTtl(owner) || LifetimeOf(nodes_.find(path)->second)) continue;
    const std::string prefix = path + "/";
    const auto child = nodes_.lower_bound(prefix);
    if (child == nodes_.end() || !child->first.starts_with(prefix)) orphans.push_back(path);
  }
  for (const std::string& path : orphans) Delete(path, zxid_, changes);
  return orphans;
}

absl::Status Image::CheckSettled() const {
  if (!nodes_.contains(std::string_view("/"))) return absl::DataLossError("znode / is missing");
  std::string_view last = "/";
  std::string_view last_parent = "/";
  for (const auto& [path, node] : nodes_) {
    const auto damaged = [&path = path](const std::string& problem) {
      return absl::DataLossError(absl::StrCat("znode ", Printable(path), " ", problem));
    };
    const std::string_view parent = ParentPath(path);
    if (parent != last_parent && parent != last && !nodes_.contains(parent)) return damaged("has no parent");
    if (node.acl == nullptr) return damaged("refers to an ACL that is not in the snapshot; set its ACL in ZooKeeper");
    if (!LifetimeOf(node)) {
      return damaged(absl::StrCat("has the owner ", ZxidText(node.stored_owner), ", which is not a known session",
                                  MayBeOldTtl(node.stored_owner) ? " and may be a TTL of ZooKeeper 3.5.3" : "",
                                  "; delete or re-create the znode in ZooKeeper"));
    }
    last = path;
    last_parent = parent;
  }
  return absl::OkStatus();
}

Changes Difference(const Image& a, const Image& b) {
  Changes changes;
  AddDifferentKeys(a.nodes(), b.nodes(), &changes.paths);
  AddDifferentKeys(a.sessions(), b.sessions(), &changes.sessions);
  return changes;
}

}  // namespace synod::zkdata
