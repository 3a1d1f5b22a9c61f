#include "coordinator/state/tree/znode_table.h"

#include <algorithm>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/state/tree/path.h"

namespace synod::tree {

uint64_t ZnodeTable::HashOf(std::string_view path) {
  uint64_t hash = kRootPathHash;
  for (size_t start = 1; path.size() > 1;) {
    size_t slash = path.find('/', start);
    hash = ChildPathHash(hash, path.substr(start, slash - start));
    if (slash == std::string_view::npos) break;
    start = slash + 1;
  }
  return hash;
}

Handle ZnodeTable::Find(std::string_view path) const {
  if (path.empty() || path[0] != '/') return kNoHandle;
  return Find(path, HashOf(path));
}

Handle ZnodeTable::FindChild(Handle parent, std::string_view name) const {
  if (store_.directory(parent) == nullptr) return kNoHandle;
  return index_.Find(ChildPathHash(store_.PathHash(parent), name),
                     [&](Handle h) { return store_.at(h).parent == parent && store_.name(h) == name; });
}

Error ZnodeTable::Lookup(std::string_view path, Handle* handle) const {
  *handle = Find(path);
  if (*handle != kNoHandle) return Error::kOk;  // only well-formed paths lead to a node
  return IsValidPath(path) ? Error::kNoNode : Error::kBadArguments;
}

Error ZnodeTable::LookupAllowed(const access::Caller& caller, std::string_view path, uint32_t wanted,
                                Handle* handle) const {
  if (Error error = Lookup(path, handle); error != Error::kOk) return error;
  return Allows(caller, *handle, wanted) ? Error::kOk : Error::kNoAuth;
}

Error ZnodeTable::LookupToDelete(const access::Caller& caller, std::string_view path, int32_t version,
                                 Handle* handle) const {
  if (IsSystemPath(path)) return Error::kBadArguments;
  *handle = Find(path);
  if (*handle == kNoHandle && !IsValidPath(path)) return Error::kBadArguments;
  Handle parent = *handle != kNoHandle ? store_.at(*handle).parent : Find(ParentPath(path));
  if (parent == kNoHandle) return Error::kNoNode;
  if (!Allows(caller, parent, access::kDelete)) return Error::kNoAuth;
  if (*handle == kNoHandle) return Error::kNoNode;
  return version == -1 || version == store_.at(*handle).version ? Error::kOk : Error::kBadVersion;
}

Handle ZnodeTable::ResumeAfter(const access::Caller& caller, Handle top, std::string_view below_top) const {
  Handle node = top;
  while (!below_top.empty()) {
    if (!Allows(caller, node, access::kRead)) return store_.NextInOrder(node, top, true);
    below_top.remove_prefix(1);  // the slash
    std::string_view name = below_top.substr(0, below_top.find('/'));
    below_top.remove_prefix(name.size());
    Handle child = FindChild(node, name);
    if (child == kNoHandle) {
      child = store_.FirstChildNotBefore(node, name);
      return child != kNoHandle ? child : store_.NextInOrder(node, top, true);
    }
    node = child;
  }
  return store_.NextInOrder(node, top, !Allows(caller, node, access::kRead));
}

void ZnodeTable::Attach(Handle handle) {
  Link(handle);
  const Znode& node = store_.at(handle);
  store_.AddBelow(node.parent, 1, NodeStore::Fields(node).data.size());
  index_.Insert(store_.PathHash(handle), handle);
}

void ZnodeTable::AttachLoaded(Handle handle, uint64_t path_hash, size_t data_bytes) {
  const Znode& node = store_.at(handle);
  if (node.parent != kNoHandle && node.parent == loaded_run_.parent) {
    store_.AddLastChild(node.parent, handle);
    if (node.kind != NodeKind::kPersistent) EnterKindIndex(handle);
  } else {
    EndLoadedRun();
    loaded_run_.parent = node.parent;
    Link(handle);
  }
  ++loaded_run_.nodes;
  loaded_run_.data_bytes += data_bytes;
  loaded_hashes_.push_back(NodeIndex::Fold(path_hash));
  SYNOD_CHECK(handle == loaded_hashes_.size());
}

void ZnodeTable::EndLoadedRun() {
  const LoadedRun run = std::exchange(loaded_run_, {});
  store_.AddBelow(run.parent, run.nodes, run.data_bytes);
}

void ZnodeTable::IndexLoaded() {
  EndLoadedRun();
  index_.InsertAll(std::exchange(loaded_hashes_, {}));
}

[[gnu::noinline]] void ZnodeTable::Link(Handle handle) {
  Znode& node = store_.at(handle);
  if (node.parent == kNoHandle) {
    SYNOD_CHECK(root_ == kNoHandle) << "a second root";
    root_ = handle;
  } else {
    LeaveIdle(node.parent);
    store_.AddChild(node.parent, handle);
  }
  EnterKindIndex(handle);
}

[[gnu::noinline]] void ZnodeTable::EnterKindIndex(Handle handle) {
  const Znode& node = store_.at(handle);
  if (node.kind == NodeKind::kEphemeral) ephemerals_.Add(SessionId(node.ephemeral_owner), handle);
  if (node.kind == NodeKind::kTtl) ++ttl_count_;
  EnterIdle(handle);
}

void ZnodeTable::LeaveKindIndex(Handle handle) {
  const Znode& node = store_.at(handle);
  LeaveIdle(handle);
  if (node.kind == NodeKind::kEphemeral) ephemerals_.Remove(SessionId(node.ephemeral_owner), handle);
  if (node.kind == NodeKind::kTtl) --ttl_count_;
}

void ZnodeTable::Detach(Handle handle) {
  Znode& node = store_.at(handle);
  SYNOD_CHECK(handle != root_ && store_.child_count(handle) == 0) << "only a leaf can be detached";
  LeaveKindIndex(handle);
  index_.Erase(store_.PathHash(handle), handle);
  store_.RemoveChild(node.parent, handle);
  store_.AddBelow(node.parent, uint64_t{0} - 1, uint64_t{0} - NodeStore::Fields(node).data.size());
  EnterIdle(node.parent);
}

std::optional<IdleKey> ZnodeTable::IdleKeyOf(Handle handle) const {
  const Znode& node = store_.at(handle);
  if (node.kind < NodeKind::kContainer || store_.child_count(handle) != 0) return std::nullopt;
  if (node.kind == NodeKind::kContainer) {
    const bool used = node.directory != nullptr && node.directory->create_counter != 0;
    // An imported znode may have any zxids, and 0 stands for none.
    const int64_t since = std::max({used ? node.directory->pzxid : node.mzxid, node.czxid, int64_t{1}});
    return IdleKey{used ? IdleKind::kEmptied : IdleKind::kUnused, static_cast<uint64_t>(since)};
  }
  BlobFields fields = NodeStore::Fields(node);
  constexpr uint64_t kUsPerMs = 1000;
  if (static_cast<int64_t>(fields.renewed_us) < 0) {
    const uint64_t ttl_us = fields.ttl_ms * kUsPerMs;
    return IdleKey{IdleKind::kTtl, ttl_us - std::min(ttl_us, uint64_t{0} - fields.renewed_us)};
  }
  if (fields.ttl_ms > (UINT64_MAX - fields.renewed_us) / kUsPerMs) return IdleKey{IdleKind::kTtl, UINT64_MAX};
  return IdleKey{IdleKind::kTtl, fields.renewed_us + fields.ttl_ms * kUsPerMs};
}

void ZnodeTable::LeaveIdle(Handle handle) {
  if (store_.at(handle).kind < NodeKind::kContainer) return;
  if (const std::optional<IdleKey> key = IdleKeyOf(handle)) idle_.Remove(*key, handle);
}

void ZnodeTable::EnterIdle(Handle handle) {
  if (store_.at(handle).kind < NodeKind::kContainer) return;
  if (const std::optional<IdleKey> key = IdleKeyOf(handle)) idle_.Add(*key, handle);
}

}  // namespace synod::tree
