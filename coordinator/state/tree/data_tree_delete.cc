// Deletions of many nodes at once, and of nodes nobody asked to keep.
#include <algorithm>

#include "coordinator/state/tree/data_tree.h"
#include "coordinator/state/tree/data_tree_impl.h"

namespace synod::tree {

Error DataTree::DeleteTree(const ChangeContext& context, std::string_view path, int32_t version, uint64_t max_nodes,
                           bool partial, TreeDeleted* result, uint64_t max_path_bytes) {
  Handle top;
  if (Error error = impl_->table.LookupToDelete(context.caller, path, version, &top); error != Error::kOk) return error;
  uint64_t total = 1 + impl_->table.store().descendants(top);
  if (total > max_nodes && !partial) return Error::kTooLarge;

  // First all questions, then all deletions. A node comes after its children, children by name.
  std::vector<Handle> nodes;
  uint64_t count = std::min(total, max_nodes);
  uint64_t path_bytes = 0;
  nodes.reserve(count);
  Handle allowed = kNoHandle;  // the last parent that was asked
  for (Handle node = count == 0 ? kNoHandle : impl_->table.store().FirstLeaf(top); nodes.size() < count;) {
    Handle parent = impl_->table.store().at(node).parent;
    if (node != top && parent != allowed) {
      if (!impl_->table.Allows(context.caller, parent, access::kDelete)) return Error::kNoAuth;
      allowed = parent;
    }
    const size_t length = impl_->table.store().PathLength(node);
    if (!nodes.empty() && path_bytes + length > max_path_bytes) {
      if (!partial) return Error::kTooLarge;
      count = nodes.size();
      break;
    }
    path_bytes += length;
    nodes.push_back(node);
    if (node == top) break;
    Handle sibling = impl_->table.store().NextSibling(node);
    node = sibling != kNoHandle ? impl_->table.store().FirstLeaf(sibling) : parent;
  }
  for (Handle node : nodes) impl_->writer.RemoveNode(context, node, impl_->table.store().Path(node));
  if (result != nullptr) *result = TreeDeleted{count, total - count, path_bytes};
  return Error::kOk;
}

Error DataTree::RemoveRecursive(const ChangeContext& context, std::string_view path, uint64_t max_nodes,
                                uint64_t max_path_bytes, TreeDeleted* result) {
  Handle top;
  if (Error error = impl_->table.LookupToDelete(context.caller, path, -1, &top); error != Error::kOk) return error;
  if (impl_->table.store().descendants(top) >= max_nodes) return Error::kTooLarge;
  for (Handle node = top; node != kNoHandle; node = impl_->table.store().NextInOrder(node, top, false)) {
    if (!impl_->table.Allows(context.caller, node, access::kDelete)) return Error::kNoAuth;
  }
  return DeleteTree(context, path, -1, max_nodes, /*partial=*/false, result, max_path_bytes);
}

bool DataTree::DeleteEphemerals(const ChangeContext& context, SessionId owner, size_t max_nodes,
                                uint64_t max_path_bytes) {
  uint64_t path_bytes = 0;
  for (;; --max_nodes) {
    Handle oldest = impl_->table.ephemerals().Oldest(owner);
    if (oldest == kNoHandle) return true;
    if (max_nodes == 0 || path_bytes >= max_path_bytes) return false;
    const std::string path = impl_->table.store().Path(oldest);
    path_bytes += path.size();
    impl_->writer.RemoveNode(context, oldest, path);
  }
}

Error DataTree::RemoveIdle(const ChangeContext& context, const IdleNode& node) {
  Handle handle;
  if (Error error = impl_->table.Lookup(node.path, &handle); error != Error::kOk) return error;
  const Znode& znode = impl_->table.store().at(handle);
  if (Zxid(znode.czxid) != node.czxid || Zxid(znode.mzxid) != node.mzxid) return Error::kBadVersion;
  if (impl_->table.store().child_count(handle) != 0) return Error::kNotEmpty;
  const std::optional<IdleKey> key = impl_->table.IdleKeyOf(handle);
  if (!key.has_value()) return Error::kBadArguments;
  // Only the leader knows a container's age, and how long it must be kept (L5).
  const bool due =
      key->kind == IdleKind::kTtl ? key->at <= context.log_clock_us : node.unused == (key->kind == IdleKind::kUnused);
  if (!due) return Error::kBadArguments;
  impl_->writer.RemoveNode(context, handle, node.path);
  return Error::kOk;
}

std::vector<IdleNode> DataTree::FindIdle(const IdleBounds& bounds, size_t max) const {
  const ZnodeTable& table = impl_->table;
  const IdleIndex::Bounds limits = {bounds.log_clock_us, static_cast<uint64_t>(bounds.emptied.value()),
                                    static_cast<uint64_t>(bounds.unused.value())};
  std::vector<IdleNode> nodes;
  for (const auto& [kind, handle] : table.idle().Due(limits, max)) {
    const Znode& node = table.store().at(handle);
    nodes.push_back({table.store().Path(handle), Zxid(node.czxid), Zxid(node.mzxid), kind == IdleKind::kUnused});
  }
  return nodes;
}

AgingZnodes DataTree::Aging() const {
  const IdleIndex& idle = impl_->table.idle();
  return {impl_->table.ttl_count(), Zxid(static_cast<int64_t>(idle.Last(IdleKind::kEmptied))),
          Zxid(static_cast<int64_t>(idle.Last(IdleKind::kUnused)))};
}

}  // namespace synod::tree
