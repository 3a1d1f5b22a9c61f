// Reads and writes znodes with every field as it is stored (Z2, K8).
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/state/tree/data_tree.h"
#include "coordinator/state/tree/data_tree_impl.h"
#include "coordinator/state/tree/path.h"

namespace synod::tree {
namespace {

constexpr size_t kSystemZnodes = 4;

// The log clock at `mtime_ms`, within the last TTL. It wraps if that is before the clock's start.
uint64_t RenewedAt(const ChangeContext& context, int64_t mtime_ms, uint64_t ttl_ms) {
  constexpr uint64_t kUsPerMs = 1000;
  if (mtime_ms >= context.wall_ms) return context.log_clock_us;
  const uint64_t age_ms = static_cast<uint64_t>(context.wall_ms) - static_cast<uint64_t>(mtime_ms);
  return context.log_clock_us - std::min(age_ms, ttl_ms) * kUsPerMs;
}

NodeKind KindOf(const ExactFields& fields) {
  if (fields.ephemeral_owner != SessionId(0)) return NodeKind::kEphemeral;
  if (fields.container) return NodeKind::kContainer;
  return fields.ttl_ms != 0 ? NodeKind::kTtl : NodeKind::kPersistent;
}

// Without the restore point. The data is a view into the tree.
ZnodeRecord StoredRecord(const NodeStore& store, Handle handle) {
  const Znode& node = store.at(handle);
  const BlobFields blob = NodeStore::Fields(node);
  const Directory* directory = store.directory(handle);
  return {.kind = node.kind,
          .czxid = node.czxid,
          .mzxid = node.mzxid,
          .pzxid = store.pzxid(handle),
          .ctime_ms = node.ctime_ms,
          .mtime_ms = node.mtime_ms,
          .version = node.version,
          .aversion = blob.aversion,
          .create_counter = directory == nullptr ? 0 : directory->create_counter,
          .ephemeral_owner = node.kind == NodeKind::kEphemeral ? node.ephemeral_owner : 0,
          .ttl_ms = blob.ttl_ms,
          .renewed_us = blob.renewed_us,
          .acl = blob.acl,
          .data = node.null_data() ? std::nullopt : std::optional(blob.data)};
}

}  // namespace

void DataTree::PutZnode(const ChangeContext& context, const ZnodeView& znode) {
  const ExactFields& fields = znode.fields;
  const ZnodeRecord record{.kind = KindOf(fields),
                           .czxid = fields.czxid.value(),
                           .mzxid = fields.mzxid.value(),
                           .pzxid = fields.pzxid.value(),
                           .ctime_ms = fields.ctime_ms,
                           .mtime_ms = fields.mtime_ms,
                           .version = fields.version,
                           .aversion = fields.aversion,
                           .create_counter = fields.children_created,
                           .ephemeral_owner = fields.ephemeral_owner.value(),
                           .ttl_ms = fields.ttl_ms,
                           .renewed_us = RenewedAt(context, fields.mtime_ms, fields.ttl_ms),
                           .acl = znode.acl,
                           .data = znode.data};
  if (const Handle handle = impl_->table.Find(znode.path); handle != kNoHandle) {
    SYNOD_CHECK(record.kind != NodeKind::kEphemeral || impl_->table.store().child_count(handle) == 0);
    return impl_->writer.ReplaceNode(handle, znode.path, record);
  }
  const Handle parent = impl_->table.Find(ParentPath(znode.path));
  SYNOD_CHECK(parent != kNoHandle);
  impl_->writer.InsertNode(parent, znode.path, record);
}

void DataTree::EraseZnode(std::string_view path) {
  const Handle handle = impl_->table.Find(path);
  SYNOD_CHECK(handle != kNoHandle && !IsSystemPath(path));
  impl_->writer.EraseNode(handle, path);
}

void DataTree::ForEachZnode(const std::function<void(const ZnodeView&)>& visit) const {
  NodeStore& store = impl_->table.store();
  const Handle root = impl_->table.Find("/");
  for (Handle h = root; h != kNoHandle; h = store.NextInOrder(h, root, /*skip_below=*/false)) {
    const ZnodeRecord record = StoredRecord(store, h);
    const std::string path = store.Path(h);
    visit({path,
           record.data,
           record.acl,
           {.czxid = Zxid(record.czxid),
            .mzxid = Zxid(record.mzxid),
            .pzxid = store.StatOf(h).pzxid,
            .ctime_ms = record.ctime_ms,
            .mtime_ms = record.mtime_ms,
            .version = record.version,
            .aversion = record.aversion,
            .children_created = store.NextSequence(h),
            .ephemeral_owner = SessionId(record.ephemeral_owner),
            .container = record.kind == NodeKind::kContainer,
            .ttl_ms = record.ttl_ms}});
  }
}

bool DataTree::HasUserZnodes() const { return node_count() > kSystemZnodes; }

std::vector<SessionId> DataTree::EphemeralOwners() const { return impl_->table.ephemerals().Owners(); }

Error DataTree::SetStat(const ChangeContext& context, std::string_view path, Zxid if_mzxid, const SettableStat& wanted,
                        Stat* stat) {
  if (path == "/zookeeper/config") return Error::kBadArguments;
  Handle handle;
  const Error error = impl_->table.LookupAllowed(context.caller, path, access::kAdmin, &handle);
  if (error != Error::kOk) return error;
  const NodeStore& store = impl_->table.store();
  ZnodeRecord record = StoredRecord(store, handle);
  if (if_mzxid != Zxid(0) && if_mzxid.value() != record.mzxid) return Error::kBadVersion;
  if (record.kind == NodeKind::kEphemeral && wanted.next_sequence != 0) return Error::kNoChildrenForEphemerals;

  const bool visible =
      wanted.version != record.version || wanted.ctime_ms != record.ctime_ms || wanted.mtime_ms != record.mtime_ms;
  if (visible) record.mzxid = context.zxid.value();
  if (wanted.mtime_ms != record.mtime_ms) record.renewed_us = RenewedAt(context, wanted.mtime_ms, record.ttl_ms);
  if (!wanted.keep_higher_sequence || wanted.next_sequence > store.NextSequence(handle))
    record.create_counter = wanted.next_sequence;
  record.ctime_ms = wanted.ctime_ms;
  record.mtime_ms = wanted.mtime_ms;
  record.version = wanted.version;
  record.aversion = wanted.aversion;
  impl_->writer.ReplaceNode(handle, path, record);
  if (visible) impl_->writer.AddEvent(EventType::kDataChanged, context, path, handle);
  if (stat != nullptr) *stat = impl_->quotas.ShownStat(handle);
  return Error::kOk;
}

}  // namespace synod::tree
