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
  index_.Insert(store_.PathHash(handle), handle);
}

void ZnodeTable::AttachLoaded(Handle handle, uint64_t path_hash) {
  Link(handle);
  loaded_hashes_.push_back(NodeIndex::Fold(path_hash));
  SYNOD_CHECK(handle == loaded_hashes_.size());
}

void ZnodeTable::IndexLoaded() { index_.InsertAll(std::exchange(loaded_hashes_, {})); }

void ZnodeTable::Link(Handle handle) {
  Znode& node = store_.at(handle);
  if (node.parent == kNoHandle) {
    SYNOD_CHECK(root_ == kNoHandle) << "a second root";
    root_ = handle;
  } else {
    LeaveIdle(node.parent);
    store_.AddChild(node.parent, handle);
    store_.AddBelow(node.parent, 1, NodeStore::Fields(node).data.size());
  }
  EnterKindIndex(handle);
}

void ZnodeTable::EnterKindIndex(Handle handle) {
  const Znode& node = store_.at(handle);
  if (node.kind == NodeKind::kEphemeral) ephemerals_.Add(SessionId(node.ephemeral_owner), handle);
  EnterIdle(handle);
}

void ZnodeTable::LeaveKindIndex(Handle handle) {
  const Znode& node = store_.at(handle);
  LeaveIdle(handle);
  if (node.kind == NodeKind::kEphemeral) ephemerals_.Remove(SessionId(node.ephemeral_owner), handle);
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

std::optional<uint64_t> ZnodeTable::IdleSince(Handle handle) const {
  const Znode& node = store_.at(handle);
  if (node.kind < NodeKind::kContainer || store_.child_count(handle) != 0) return std::nullopt;
  if (node.kind == NodeKind::kContainer) {
    // As in ZooKeeper, a container that never had a child is kept.
    if (node.directory == nullptr || node.directory->create_counter == 0) return std::nullopt;
    return node.directory->childless_since;
  }
  BlobFields fields = NodeStore::Fields(node);
  constexpr uint64_t kUsPerMs = 1000;
  if (static_cast<int64_t>(fields.renewed_us) < 0) {
    const uint64_t ttl_us = fields.ttl_ms * kUsPerMs;
    return ttl_us - std::min(ttl_us, uint64_t{0} - fields.renewed_us);
  }
  if (fields.ttl_ms > (UINT64_MAX - fields.renewed_us) / kUsPerMs) return UINT64_MAX;
  return fields.renewed_us + fields.ttl_ms * kUsPerMs;
}

void ZnodeTable::LeaveIdle(Handle handle) {
  if (store_.at(handle).kind < NodeKind::kContainer) return;
  if (std::optional<uint64_t> since = IdleSince(handle)) idle_.Remove(*since, handle);
}

void ZnodeTable::EnterIdle(Handle handle) {
  if (store_.at(handle).kind < NodeKind::kContainer) return;
  if (std::optional<uint64_t> since = IdleSince(handle)) idle_.Add(*since, handle);
}

}  // namespace synod::tree
