// The snapshot side of DataTree: closing, writing, loading (D7, D8, D9).
#include "coordinator/base/check.h"
#include "coordinator/state/tree/data_tree.h"
#include "coordinator/state/tree/data_tree_impl.h"
#include "coordinator/state/tree/znode_record.h"

namespace synod::tree {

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
  Impl& impl = *tree->impl_;
  impl.loader.emplace(acls, impl.table, impl.quotas, impl.writer);
  return tree;
}

absl::Status DataTree::LoadRecord(std::string_view key, std::string_view value) {
  SYNOD_CHECK(impl_->loader.has_value()) << "LoadRecord into a tree that is not being loaded";
  if (key.empty() || key[0] != kZnodeKeyPrefix) return absl::DataLossError("not the key of a znode");
  return impl_->loader->Add(key.substr(1), value);
}

absl::Status DataTree::FinishLoading(bool exact_counters) {
  SYNOD_CHECK(impl_->loader.has_value());
  absl::Status status = impl_->loader->Finish(exact_counters);
  impl_->loader.reset();
  return status;
}

}  // namespace synod::tree
