// The reads of DataTree.
#include <algorithm>

#include "coordinator/base/check.h"
#include "coordinator/state/tree/data_tree.h"
#include "coordinator/state/tree/data_tree_impl.h"
#include "coordinator/state/tree/path.h"

namespace synod::tree {
namespace {

// The walk of EphemeralsBelow and FindBelow. It enters only the directories that the caller may list.
Error CollectBelow(const ZnodeTable& table, const access::Caller& caller, std::string_view path, std::string_view after,
                   size_t limit, size_t visit_max, absl::FunctionRef<bool(Handle, bool top)> wanted,
                   std::vector<std::string>* paths, std::string* next) {
  paths->clear();
  next->clear();
  Handle top;
  if (Error error = table.LookupAllowed(caller, path, access::kRead, &top); error != Error::kOk) return error;
  NodeStore& store = table.store();
  Handle node = top;
  if (!after.empty()) {
    std::string_view above = path == "/" ? std::string_view() : path;
    if (!IsValidPath(after) || !after.starts_with(above)) return Error::kBadArguments;
    std::string_view rest = after == "/" ? std::string_view() : after.substr(above.size());
    if (!rest.empty() && rest[0] != '/') return Error::kBadArguments;
    node = table.ResumeAfter(caller, top, rest);
  }
  Handle last = kNoHandle;
  size_t bytes = 0;
  for (size_t visited = 0; node != kNoHandle; ++visited) {
    // One step at least, so that who goes on comes to an end.
    if (last != kNoHandle && (visited >= visit_max || paths->size() >= limit || bytes >= kEphemeralPageBytes)) {
      *next = store.Path(last);
      return Error::kOk;
    }
    if (wanted(node, node == top)) {
      paths->push_back(store.Path(node));
      bytes += paths->back().size();
    }
    last = node;
    node = store.NextInOrder(node, top, !table.Allows(caller, node, access::kRead));
  }
  return Error::kOk;
}

}  // namespace

bool DataTree::Has(std::string_view path) const { return impl_->table.Find(path) != kNoHandle; }

Error DataTree::Check(const access::Caller& caller, std::string_view path, int32_t version, Stat* stat) const {
  Handle handle;
  if (Error error = impl_->table.LookupAllowed(caller, path, access::kRead, &handle); error != Error::kOk) return error;
  if (version != -1 && version != impl_->table.store().at(handle).version) return Error::kBadVersion;
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  return Error::kOk;
}

Error DataTree::Exists(const access::Caller& caller, std::string_view path, Stat* stat) const {
  return Check(caller, path, -1, stat);
}

Error DataTree::GetData(const access::Caller& caller, std::string_view path, std::optional<std::string_view>* data,
                        Stat* stat) const {
  Handle handle;
  if (Error error = impl_->table.LookupAllowed(caller, path, access::kRead, &handle); error != Error::kOk) return error;
  *data = impl_->quotas.ShownData(handle);
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  return Error::kOk;
}

Error DataTree::GetChildren(const access::Caller& caller, std::string_view path, std::vector<std::string>* names,
                            Stat* stat) const {
  Handle handle;
  if (Error error = impl_->table.LookupAllowed(caller, path, access::kRead, &handle); error != Error::kOk) return error;
  NodeStore& store = impl_->table.store();
  names->clear();
  names->reserve(store.child_count(handle));
  store.VisitSiblings(store.FirstChild(handle), [&](Handle child) {
    names->emplace_back(store.name(child));
    return true;
  });
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  return Error::kOk;
}

Error DataTree::ListPage(const access::Caller& caller, const PageArgs& args, std::vector<PageEntry>* entries,
                         bool* more, Stat* stat) const {
  Handle handle;
  if (Error error = impl_->table.LookupAllowed(caller, args.path, access::kRead, &handle); error != Error::kOk)
    return error;
  NodeStore& store = impl_->table.store();
  entries->clear();
  *more = false;
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  Handle child = store.FirstChildNotBefore(handle, std::max(args.after, args.prefix));
  if (child != kNoHandle && !args.after.empty() && store.name(child) == args.after) child = store.NextSibling(child);
  size_t bytes = 0;
  store.VisitSiblings(child, [&](Handle next) {
    std::string_view name = store.name(next);
    if (!name.starts_with(args.prefix)) return false;
    PageEntry entry;
    entry.name = name;
    if (args.with_stat || args.with_data) {
      entry.denied = !impl_->table.Allows(caller, next, access::kRead);
      if (args.with_stat && !entry.denied) entry.stat = impl_->quotas.ShownStat(next);
      if (args.with_data && !entry.denied) entry.data = impl_->quotas.ShownData(next);
    }
    bytes += name.size() + entry.data.value_or(std::string_view()).size();
    *more = entries->size() >= args.limit || (bytes > args.bytes_max && !entries->empty());
    if (!*more) entries->push_back(std::move(entry));
    return !*more;
  });
  return Error::kOk;
}

Error DataTree::CountDescendants(const access::Caller& caller, std::string_view path, uint64_t* count) const {
  Handle handle;
  if (Error error = impl_->table.LookupAllowed(caller, path, access::kRead, &handle); error != Error::kOk) return error;
  *count = impl_->table.store().descendants(handle);
  return Error::kOk;
}

Error DataTree::GetAcl(const access::Caller& caller, std::string_view path, AclId* acl, bool* admin, Stat* stat) const {
  Handle handle;
  Error error = impl_->table.LookupAllowed(caller, path, access::kRead | access::kAdmin, &handle);
  if (error != Error::kOk) return error;
  *acl = impl_->table.store().acl(handle);
  if (admin != nullptr) *admin = impl_->table.Allows(caller, handle, access::kAdmin);
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  return Error::kOk;
}

Lifetime DataTree::LifetimeOf(std::string_view path) const {
  Handle handle = impl_->table.Find(path);
  SYNOD_CHECK(handle != kNoHandle);
  const Znode& node = impl_->table.store().at(handle);
  return {node.kind == NodeKind::kContainer, node.kind == NodeKind::kTtl ? NodeStore::Fields(node).ttl_ms : 0};
}

std::vector<std::string> DataTree::EphemeralsPage(const access::Caller& caller, SessionId owner,
                                                  std::string_view prefix, std::string_view after, size_t limit,
                                                  size_t bytes_max, bool* more) const {
  std::vector<std::string> paths;
  if (more != nullptr) *more = false;
  size_t bytes = 0;
  impl_->table.ephemerals().VisitByPath(owner, std::max(prefix, after), [&](Handle handle) {
    // First, as it is cheap: of a session whose nodes are all hidden, all are looked at.
    if (!impl_->table.Allows(caller, impl_->table.store().at(handle).parent, access::kRead)) return true;
    std::string path = impl_->table.store().Path(handle);
    if (!after.empty() && path <= after) return true;
    if (!path.starts_with(prefix)) return false;
    if (paths.size() >= limit || bytes >= bytes_max) {
      if (more != nullptr) *more = true;
      return false;
    }
    bytes += path.size();
    paths.push_back(std::move(path));
    return more != nullptr || paths.size() < limit;
  });
  return paths;
}

Error DataTree::EphemeralsBelow(const access::Caller& caller, std::string_view path, std::string_view after,
                                size_t limit, size_t visit_max, std::vector<std::string>* paths,
                                std::string* next) const {
  const ZnodeTable& table = impl_->table;
  const auto wanted = [&](Handle node, bool top) {
    const Znode& znode = table.store().at(node);
    return znode.kind == NodeKind::kEphemeral && (!top || table.Allows(caller, znode.parent, access::kRead));
  };
  return CollectBelow(table, caller, path, after, limit, visit_max, wanted, paths, next);
}

Error DataTree::FindBelow(const access::Caller& caller, std::string_view path, std::string_view after, size_t limit,
                          size_t visit_max, const std::function<bool(std::string_view)>& matches,
                          std::vector<std::string>* paths, std::string* next) const {
  const auto wanted = [&](Handle node, bool top) { return !top && matches(impl_->table.store().name(node)); };
  return CollectBelow(impl_->table, caller, path, after, limit, visit_max, wanted, paths, next);
}

size_t DataTree::EphemeralCount(SessionId owner) const { return impl_->table.ephemerals().CountOf(owner); }

Error DataTree::VisitChildSizes(const access::Caller& caller, std::string_view path, std::string_view after,
                                const std::function<bool(const ChildSize&)>& visit) const {
  Handle handle;
  if (Error error = impl_->table.LookupAllowed(caller, path, access::kRead, &handle); error != Error::kOk) return error;
  NodeStore& store = impl_->table.store();
  Handle first = store.FirstChildNotBefore(handle, after);
  if (first != kNoHandle && store.name(first) == after) first = store.NextSibling(first);
  store.VisitSiblings(first, [&](Handle child) {
    const BlobFields fields = NodeStore::Fields(store.at(child));
    const Directory* below = store.directory(child);
    return visit({fields.name, caller.Allows(fields.acl, access::kRead), 1 + store.descendants(child),
                  fields.data.size() + (below == nullptr ? 0 : below->descendant_bytes)});
  });
  return Error::kOk;
}

}  // namespace synod::tree
