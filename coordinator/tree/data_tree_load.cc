// The snapshot side of DataTree: closing, writing, loading (D7, D8, D9).
#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/tree/data_tree.h"
#include "coordinator/tree/data_tree_impl.h"
#include "coordinator/tree/path.h"
#include "coordinator/tree/znode_record.h"

namespace synod::tree {
namespace {

absl::Status Damaged(std::string_view path, absl::string_view what) {
  return absl::DataLossError(absl::StrCat("znode ", absl::string_view(path.data(), path.size()), ": ", what));
}

}  // namespace

void DataTree::CloseChanges() { impl_->writer.changes_for_snapshot().Close(); }

bool DataTree::WriteClosed(const std::function<void(std::string key, std::optional<std::string> value)>& emit,
                           const std::function<bool()>& keep_going) {
  return impl_->writer.changes_for_snapshot().Write(emit, keep_going);
}

void DataTree::ReopenChanges() {
  impl_->writer.changes_for_snapshot().Reopen([this](std::string_view path) { return impl_->table.Find(path); });
}

size_t DataTree::changed_nodes() const { return impl_->writer.changes().size(); }

std::unique_ptr<DataTree> DataTree::ForLoading(access::AclTable* acls) {
  std::unique_ptr<DataTree> tree(new DataTree(std::make_unique<Impl>(acls)));
  tree->impl_->loading = true;
  return tree;
}

absl::Status DataTree::LoadRecord(std::string_view key, std::string_view value) {
  SYNOD_CHECK(impl_->loading) << "LoadRecord into a tree that is not being loaded";
  if (key.empty() || key[0] != kZnodeKeyPrefix) return absl::DataLossError("not the key of a znode");
  std::string_view path = key.substr(1);
  if (!IsValidPath(path)) return Damaged(path, "malformed path");
  const uint64_t hash = ZnodeTable::HashOf(path);
  impl_->table.Prefetch(hash);  // cold for nearly every record
  ZnodeRecord record;
  if (absl::Status status = DecodeZnode(value, &record); !status.ok()) return Damaged(path, status.message());
  Handle parent = kNoHandle;
  if (path != "/") {
    // Records come in the order of paths, so one parent serves many.
    if (impl_->last_parent == kNoHandle || impl_->last_parent_path != ParentPath(path)) {
      impl_->last_parent_path = ParentPath(path);
      impl_->last_parent = impl_->table.Find(impl_->last_parent_path);
    }
    parent = impl_->last_parent;
    if (parent == kNoHandle) return Damaged(path, "its parent is missing");
    if (impl_->table.store().at(parent).kind == NodeKind::kEphemeral) return Damaged(path, "its parent is ephemeral");
  } else if (record.kind == NodeKind::kEphemeral) {
    return Damaged(path, "ephemeral");
  }
  if (impl_->acls != nullptr && impl_->acls->Find(record.acl) == nullptr)
    return Damaged(path, "refers to an unknown ACL");
  if (impl_->table.Find(path, hash) != kNoHandle) return Damaged(path, "duplicate record");
  impl_->writer.LoadNode(parent, path, record);
  return absl::OkStatus();
}

absl::Status DataTree::FinishLoading(bool exact_counters) {
  SYNOD_CHECK(impl_->loading);
  for (std::string_view path : {"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"}) {
    Handle handle = impl_->table.Find(path);
    if (handle == kNoHandle) return Damaged(path, "missing");
    if (impl_->table.store().at(handle).kind == NodeKind::kEphemeral) return Damaged(path, "ephemeral");
  }
  const Handle root = impl_->table.Find("/");
  const Handle zookeeper = impl_->table.Find("/zookeeper");
  for (Handle h = 1; !exact_counters && h < impl_->table.store().end_handle(); ++h) {
    // Every child but the system nodes was counted when it was created.
    uint64_t uncounted = h == root ? 1 : h == zookeeper ? 2 : 0;
    const Directory* d = impl_->table.store().directory(h);
    if (d != nullptr && d->children.size() > d->create_counter + uncounted) {
      return Damaged(impl_->table.store().Path(h), "more children than were ever created");
    }
  }
  impl_->loading = false;
  impl_->last_parent = kNoHandle;
  impl_->last_parent_path = {};
  return absl::OkStatus();
}

}  // namespace synod::tree
