// The writes of DataTree.
#include "coordinator/state/tree/data_tree.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_format.h"
#include "coordinator/state/tree/data_tree_impl.h"
#include "coordinator/state/tree/path.h"

namespace synod::tree {

DataTree::DataTree(access::AclTable* acls) : impl_(std::make_unique<Impl>(acls)) { impl_->writer.AddSystemNodes(); }
DataTree::DataTree(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
DataTree::~DataTree() = default;

Error DataTree::Create(const ChangeContext& context, const CreateArgs& args, std::string* final_path, Stat* stat) {
  if (args.path.find('/') == std::string_view::npos || args.path.find('\0') != std::string_view::npos) {
    return Error::kBadArguments;
  }
  Handle parent = impl_->table.Find(ParentPath(args.path));
  if (parent == kNoHandle) return Error::kNoNode;
  if (!impl_->table.Allows(context.caller, parent, access::kCreate)) return Error::kNoAuth;
  std::string_view path = args.path;
  std::string numbered;
  if (args.sequential) {
    numbered = path;
    absl::StrAppendFormat(&numbered, "%010d", impl_->table.store().NextSequence(parent));
    path = numbered;
  }
  if (!IsValidPath(path)) return Error::kBadArguments;
  if (path == "/" || impl_->table.FindChild(parent, BaseName(path)) != kNoHandle) return Error::kNodeExists;
  if (impl_->table.store().at(parent).kind == NodeKind::kEphemeral) return Error::kNoChildrenForEphemerals;
  std::optional<QuotaExcess> excess;
  if (!impl_->quotas.empty()) {
    auto bytes = static_cast<int64_t>(args.data.value_or(std::string_view()).size());
    Error error = impl_->quotas.Check(context, path, kNoHandle, parent, 1, bytes, &excess);
    if (error != Error::kOk) return error;
  }
  Handle handle = impl_->writer.CreateNode(context, parent, path, args);
  if (excess.has_value()) impl_->writer.AddQuotaExcess(*std::move(excess));
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  if (final_path != nullptr) final_path->assign(path);
  return Error::kOk;
}

Error DataTree::Delete(const ChangeContext& context, std::string_view path, int32_t version) {
  Handle handle;
  if (Error error = impl_->table.LookupToDelete(context.caller, path, version, &handle); error != Error::kOk)
    return error;
  if (impl_->table.store().child_count(handle) != 0) return Error::kNotEmpty;
  impl_->writer.RemoveNode(context, handle, path);
  return Error::kOk;
}

Error DataTree::SetData(const ChangeContext& context, std::string_view path, std::optional<std::string_view> data,
                        int32_t version, Stat* stat) {
  Handle handle;
  Error error = impl_->table.LookupAllowed(context.caller, path, access::kWrite, &handle);
  if (error != Error::kOk) return error;
  std::optional<QuotaExcess> excess;
  if (!impl_->quotas.empty()) {
    size_t old_bytes = NodeStore::Fields(impl_->table.store().at(handle)).data.size();
    auto growth = static_cast<int64_t>(data.value_or(std::string_view()).size() - old_bytes);
    error = impl_->quotas.Check(context, path, handle, kNoHandle, 0, growth, &excess);
    if (error != Error::kOk) return error;
  }
  if (version != -1 && version != impl_->table.store().at(handle).version) return Error::kBadVersion;
  impl_->writer.SetNode(context, handle, path, data);
  if (excess.has_value()) impl_->writer.AddQuotaExcess(*std::move(excess));
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  return Error::kOk;
}

Error DataTree::SetAcl(const ChangeContext& context, std::string_view path, AclId acl, int32_t version, Stat* stat) {
  Handle handle;
  Error error = impl_->table.LookupAllowed(context.caller, path, access::kAdmin, &handle);
  if (error != Error::kOk) return error;
  if (version != -1 && version != NodeStore::Fields(impl_->table.store().at(handle)).aversion)
    return Error::kBadVersion;
  impl_->writer.SetNodeAcl(handle, acl);
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  return Error::kOk;
}

void DataTree::Begin() { impl_->writer.Begin(); }
void DataTree::Commit() { impl_->writer.Commit(); }
void DataTree::Rollback() { impl_->writer.Rollback(); }

std::vector<Event> DataTree::TakeEvents() {
  std::vector<Event> events;
  TakeEvents(&events);
  return events;
}

void DataTree::TakeEvents(std::vector<Event>* events) { impl_->writer.TakeEvents(events); }

void DataTree::Prefetch(std::string_view path) const {
  if (path.starts_with('/')) impl_->table.Prefetch(ZnodeTable::HashOf(path));
}

std::vector<QuotaExcess> DataTree::TakeQuotaExcesses() {
  std::vector<QuotaExcess> all = impl_->writer.TakeQuotaExcesses();
  if (all.size() < 2) return all;
  // Of each path the last, which is how the command left it.
  absl::flat_hash_set<std::string> seen;
  std::vector<QuotaExcess> last;
  for (auto excess = all.rbegin(); excess != all.rend(); ++excess) {
    if (seen.insert(excess->path).second) last.push_back(std::move(*excess));
  }
  std::reverse(last.begin(), last.end());
  return last;
}

uint64_t DataTree::digest() const { return impl_->writer.digest(); }

uint64_t DataTree::ComputeDigest() const {
  uint64_t sum = 0;
  for (Handle h = 1; h < impl_->table.store().end_handle(); ++h) {
    if (impl_->table.store().at(h).alive()) sum += impl_->writer.Digest(h);
  }
  return sum;
}

size_t DataTree::node_count() const { return impl_->table.size(); }
void DataTree::ReportEphemeralChanges(std::vector<SessionId>* owners) { impl_->table.ReportEphemeralChanges(owners); }
size_t DataTree::ephemeral_count() const { return impl_->table.ephemerals().size(); }
size_t DataTree::data_bytes() const { return impl_->writer.data_bytes(); }
size_t DataTree::memory_bytes() const {
  return impl_->table.memory_bytes() + impl_->writer.changes().memory_bytes() + impl_->quotas.memory_bytes() +
         sizeof(Impl);
}

}  // namespace synod::tree
