#include "coordinator/state/tree/tree_writer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "coordinator/state/tree/path.h"

namespace synod::tree {
namespace {

// Skips -1, which conditional requests use to match any version.
int32_t NextVersion(int32_t version, uint32_t step = 1) {
  if (step == 0) return version;
  auto next = static_cast<int32_t>(static_cast<uint32_t>(version) + step);
  return next == -1 ? 0 : next;
}

BlobFields BlobFieldsOf(std::string_view name, const ZnodeRecord& record) {
  BlobFields fields;
  fields.name = name;
  fields.data = record.data.value_or(std::string_view());
  fields.aversion = record.aversion;
  fields.acl = record.acl;
  fields.ttl_ms = record.ttl_ms;
  fields.renewed_us = record.renewed_us;
  return fields;
}

}  // namespace

TreeWriter::~TreeWriter() { SYNOD_CHECK(!transaction_.has_value()) << "a tree destroyed between Begin and Commit"; }

Handle TreeWriter::AddNode(Handle parent, std::string_view path, const BlobFields& fields, NodeKind kind,
                           bool null_data) {
  Handle handle = store_.Allocate();
  Znode& node = store_.at(handle);
  node.kind = kind;
  node.parent = parent;
  node.blob = store_.NewBlob(fields, kind);
  if (null_data) node.flags |= Znode::kNullData;
  if (IsQuotaNode(path, kLimitsName)) node.flags |= Znode::kLimits;
  if (IsQuotaNode(path, kUsageName)) node.flags |= Znode::kUsage;
  if (path == "/zookeeper/config") config_ = handle;
  data_bytes_ += path.size() + fields.data.size();
  return handle;
}

void TreeWriter::AddSystemNodes() {
  for (std::string_view path : {"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"}) {
    BlobFields fields;
    if (path != "/") fields.name = BaseName(path);
    bool is_config = path == "/zookeeper/config";
    if (is_config) {
      fields.acl = access::kReadOnlyAcl;
      fields.aversion = -1;
    }
    Handle parent = path == "/" ? kNoHandle : table_.Find(ParentPath(path));
    Handle handle = AddNode(parent, path, fields, NodeKind::kPersistent, false);
    if (is_config) store_.at(handle).version = -1;
    // No create is counted for them, which is why a fresh "/" shows cversion -1 and /zookeeper -2.
    table_.Attach(handle);
    (void)changes_.Created(handle, path);
    digest_ += Digest(handle);
  }
}

void TreeWriter::SetFields(Handle handle, const ZnodeRecord& record) {
  Znode& node = store_.at(handle);
  node.czxid = record.czxid;
  node.mzxid = record.mzxid;
  node.ctime_ms = record.ctime_ms;
  node.mtime_ms = record.mtime_ms;
  node.version = record.version;
  if (record.kind == NodeKind::kEphemeral) node.ephemeral_owner = record.ephemeral_owner;
  if (record.create_counter != 0 || record.pzxid != record.czxid || store_.directory(handle) != nullptr) {
    Directory& d = store_.EnsureDirectory(handle);
    d.create_counter = record.create_counter;
    d.pzxid = record.pzxid;
  }
}

Handle TreeWriter::LoadNode(Handle parent, std::string_view path, std::string_view name, const ZnodeRecord& record) {
  const BlobFields fields = BlobFieldsOf(name, record);
  const Directory* const above = parent == kNoHandle ? nullptr : store_.directory(parent);
  Handle handle = AddNode(parent, path, fields, record.kind, !record.data.has_value());
  SetFields(handle, record);
  const uint64_t path_hash = above != nullptr ? ChildPathHash(above->path_hash, name) : store_.PathHash(handle);
  table_.AttachLoaded(handle, path_hash, fields.data.size());
  digest_ += store_.Digest(handle, path_hash, fields);
  return handle;
}

void TreeWriter::InsertNode(Handle parent, std::string_view path, const ZnodeRecord& record) {
  SYNOD_CHECK(!transaction_.has_value());
  Handle handle = AddNode(parent, path, BlobFieldsOf(BaseName(path), record), record.kind, !record.data.has_value());
  SetFields(handle, record);
  table_.Attach(handle);
  quotas_.OnCreated(handle, path);
  digest_ += Digest(handle);
  (void)changes_.Created(handle, path);
  quotas_.ForgetUsage();
}

void TreeWriter::ReplaceNode(Handle handle, std::string_view path, const ZnodeRecord& record) {
  SYNOD_CHECK(!transaction_.has_value());
  changes_.BeforeChange(handle);
  table_.LeaveKindIndex(handle);
  digest_ -= Digest(handle);
  Znode& node = store_.at(handle);
  const BlobFields fields = BlobFieldsOf(BaseName(path), record);
  const size_t growth = fields.data.size() - NodeStore::Fields(node).data.size();  // wraps
  // The new blob first: the record's data may lie in the old one.
  char* old_blob = std::exchange(node.blob, store_.NewBlob(fields, record.kind));
  store_.FreeBlob(old_blob, node.kind);
  // The owner and the Directory share their place.
  if (node.kind == NodeKind::kEphemeral || record.kind == NodeKind::kEphemeral) store_.DropDirectory(handle);
  node.kind = record.kind;
  node.flags = record.data.has_value() ? node.flags & ~Znode::kNullData : node.flags | Znode::kNullData;
  SetFields(handle, record);
  digest_ += Digest(handle);
  data_bytes_ += growth;
  if (growth != 0) store_.AddBelow(node.parent, 0, growth);
  table_.EnterKindIndex(handle);
  if ((node.flags & Znode::kLimits) != 0) quotas_.LimitsChanged(handle, path, true);
  quotas_.ForgetUsage();
}

void TreeWriter::EraseNode(Handle handle, std::string_view path) {
  SYNOD_CHECK(!transaction_.has_value());
  (void)changes_.BeforeDelete(handle, path);
  digest_ -= Digest(handle);
  data_bytes_ -= path.size() + NodeStore::Fields(store_.at(handle)).data.size();
  table_.Detach(handle);
  if ((store_.at(handle).flags & Znode::kLimits) != 0) quotas_.LimitsChanged(handle, path, false);
  store_.Free(handle);
  quotas_.ForgetUsage();
}

void TreeWriter::AddEvent(EventType type, const ChangeContext& context, std::string_view path, Handle handle) {
  const Znode& node = store_.at(handle);
  quotas_.ForgetUsage();
  Event& event = events_.emplace_back();
  event.type = type;
  event.path = std::exchange(spare_path_, {});
  event.path = path;
  event.zxid = context.zxid;
  event.acl = store_.acl(handle);
  event.parent_acl = node.parent == kNoHandle ? event.acl : store_.acl(node.parent);
}

void TreeWriter::TakeEvents(std::vector<Event>* events) {
  if (!events->empty()) spare_path_ = std::move(events->front().path);
  events->clear();
  events->swap(events_);
}

Handle TreeWriter::CreateNode(const ChangeContext& context, Handle parent, std::string_view path,
                              const CreateArgs& args) {
  changes_.BeforeChange(parent);
  Directory& d = store_.EnsureDirectory(parent);
  Delta delta{Delta::Kind::kCreated};
  delta.old_parent_pzxid = d.pzxid;
  delta.old_parent_counter = d.create_counter;
  digest_ -= store_.FieldsDigest(parent);

  NodeKind kind = NodeKind::kPersistent;
  if (args.container) kind = NodeKind::kContainer;
  if (args.ttl_ms != 0) kind = NodeKind::kTtl;
  if (args.ephemeral_owner.value() != 0) kind = NodeKind::kEphemeral;
  BlobFields fields;
  fields.name = BaseName(path);
  fields.acl = args.acl;
  fields.data = args.data.value_or(std::string_view());
  fields.ttl_ms = args.ttl_ms;
  fields.renewed_us = context.log_clock_us;
  Handle handle = AddNode(parent, path, fields, kind, !args.data.has_value());
  Znode& node = store_.at(handle);
  node.czxid = node.mzxid = context.zxid.value();
  node.ctime_ms = node.mtime_ms = context.wall_ms;
  if (kind == NodeKind::kEphemeral) node.ephemeral_owner = args.ephemeral_owner.value();
  table_.Attach(handle);
  // After Attach, which finds the parent in the idle index by these fields.
  d.create_counter = store_.NextSequence(parent) + 1;
  d.pzxid = context.zxid.value();
  digest_ += store_.FieldsDigest(parent) + Digest(handle);
  delta.node = handle;
  delta.tombstone = changes_.Created(handle, path);
  if (transaction_.has_value()) transaction_->deltas.push_back(delta);
  quotas_.OnCreated(handle, path);
  AddEvent(EventType::kCreated, context, path, handle);
  return handle;
}

void TreeWriter::RemoveNode(const ChangeContext& context, Handle handle, std::string_view path) {
  Handle parent = store_.at(handle).parent;
  AddEvent(EventType::kDeleted, context, path, handle);
  changes_.BeforeChange(parent);
  Directory& d = store_.EnsureDirectory(parent);
  Delta delta{Delta::Kind::kDeleted};
  delta.node = handle;
  delta.old_parent_pzxid = d.pzxid;
  delta.old_parent_counter = d.create_counter;
  delta.tombstone = changes_.BeforeDelete(handle, path);
  digest_ -= Digest(handle) + store_.FieldsDigest(parent);
  d.pzxid = std::max(d.pzxid, context.zxid.value());
  digest_ += store_.FieldsDigest(parent);
  data_bytes_ -= path.size() + NodeStore::Fields(store_.at(handle)).data.size();
  table_.Detach(handle);
  if ((store_.at(handle).flags & Znode::kLimits) != 0) quotas_.LimitsChanged(handle, path, false);
  if (transaction_.has_value()) {
    transaction_->deltas.push_back(delta);
  } else {
    store_.Free(handle);
  }
}

void TreeWriter::ReplaceBlob(Handle handle, const BlobFields& fields) {
  Znode& node = store_.at(handle);
  char* old_blob = node.blob;
  node.blob = store_.NewBlob(fields, node.kind);
  if (!transaction_.has_value()) return store_.FreeBlob(old_blob, node.kind);
  Delta delta{Delta::Kind::kSet};
  delta.node = handle;
  delta.old_null = node.null_data();
  delta.old_version = node.version;
  delta.old_blob = old_blob;
  delta.old_mzxid = node.mzxid;
  delta.old_mtime_ms = node.mtime_ms;
  transaction_->deltas.push_back(delta);
}

void TreeWriter::SetNode(const ChangeContext& context, Handle handle, std::string_view path,
                         std::optional<std::string_view> data) {
  changes_.BeforeChange(handle);
  table_.LeaveIdle(handle);
  Znode& node = store_.at(handle);
  const uint64_t path_hash = store_.PathHash(handle);
  BlobFields fields = NodeStore::Fields(node);
  digest_ -= store_.Digest(handle, path_hash, fields);
  size_t growth = data.value_or(std::string_view()).size() - fields.data.size();  // wraps
  fields.data = data.value_or(std::string_view());
  fields.renewed_us = context.log_clock_us;
  if (transaction_.has_value() || !store_.ReplaceInPlace(node, fields)) ReplaceBlob(handle, fields);
  node.flags = data.has_value() ? node.flags & ~Znode::kNullData : node.flags | Znode::kNullData;
  if (handle != config_) node.version = NextVersion(node.version);  // the config node keeps -1 forever
  node.mzxid = context.zxid.value();
  node.mtime_ms = context.wall_ms;
  digest_ += store_.Digest(handle, path_hash, NodeStore::Fields(node));
  data_bytes_ += growth;
  if (growth != 0) store_.AddBelow(node.parent, 0, growth);
  table_.EnterIdle(handle);
  if ((node.flags & Znode::kLimits) != 0) quotas_.LimitsChanged(handle, path, true);
  AddEvent(EventType::kDataChanged, context, path, handle);
}

void TreeWriter::SetNodeAcl(Handle handle, AclId acl) {
  changes_.BeforeChange(handle);
  digest_ -= Digest(handle);
  BlobFields fields = NodeStore::Fields(store_.at(handle));
  fields.acl = acl;
  fields.aversion = NextVersion(fields.aversion);
  ReplaceBlob(handle, fields);
  digest_ += Digest(handle);
}

void TreeWriter::SetSequence(Handle handle, uint64_t next) {
  SYNOD_CHECK(!transaction_.has_value());
  changes_.BeforeChange(handle);
  table_.LeaveIdle(handle);
  digest_ -= store_.FieldsDigest(handle);
  Directory& d = store_.EnsureDirectory(handle);
  d.create_counter = next;
  digest_ += store_.FieldsDigest(handle);
  table_.EnterIdle(handle);
}

void TreeWriter::AdvanceNode(const ChangeContext& context, Handle handle, uint32_t gap) {
  SYNOD_CHECK(!transaction_.has_value());
  changes_.BeforeChange(handle);
  table_.LeaveIdle(handle);
  digest_ -= store_.FieldsDigest(handle);
  Znode& node = store_.at(handle);
  BlobFields fields = NodeStore::Fields(node);
  fields.aversion = NextVersion(fields.aversion, gap);
  fields.renewed_us = context.log_clock_us;
  ReplaceBlob(handle, fields);
  if (handle != config_) node.version = NextVersion(node.version, gap);
  node.mzxid = context.zxid.value();
  const Directory* d = store_.directory(handle);
  if (d != nullptr && d->create_counter != 0) node.directory->create_counter += gap;
  digest_ += store_.FieldsDigest(handle);
  table_.EnterIdle(handle);
}

void TreeWriter::Begin() {
  SYNOD_CHECK(!transaction_.has_value()) << "Begin inside Begin";
  Transaction& t = transaction_.emplace(Transaction());  // clang 14 asks for the argument
  t.changes = changes_.GetMark();
  t.digest = digest_;
  t.data_bytes = data_bytes_;
  t.events = events_.size();
  t.quota_excesses = quota_excesses_.size();
}

void TreeWriter::Commit() {
  SYNOD_CHECK(transaction_.has_value());
  // Blobs first: their size depends on the kind of the node, which may be among the deleted.
  std::vector<Delta>& deltas = transaction_->deltas;
  for (const Delta& delta : deltas) {
    if (delta.kind == Delta::Kind::kSet) {
      store_.FreeBlob(delta.old_blob, store_.at(delta.node).kind);
    }
  }
  for (const Delta& delta : deltas) {
    if (delta.kind == Delta::Kind::kDeleted) store_.Free(delta.node);
  }
  transaction_.reset();
}

void TreeWriter::Rollback() {
  SYNOD_CHECK(transaction_.has_value());
  Transaction t = *std::exchange(transaction_, std::nullopt);
  for (auto delta = t.deltas.rbegin(); delta != t.deltas.rend(); ++delta) {
    switch (delta->kind) {
      case Delta::Kind::kCreated:
        UndoCreated(*delta);
        break;
      case Delta::Kind::kDeleted:
        UndoDeleted(*delta);
        break;
      case Delta::Kind::kSet:
        UndoSet(*delta);
        break;
    }
  }
  changes_.RollBackTo(t.changes);
  digest_ = t.digest;
  data_bytes_ = t.data_bytes;
  events_.resize(t.events);
  quota_excesses_.resize(t.quota_excesses);
  quotas_.ForgetUsage();
}

void TreeWriter::UndoCreated(const Delta& delta) {
  Znode& node = store_.at(delta.node);
  Directory& d = store_.EnsureDirectory(node.parent);
  std::string path;
  if (delta.tombstone || (node.flags & Znode::kLimits) != 0) path = store_.Path(delta.node);
  if (delta.tombstone) changes_.RestoreTombstone(path);
  d.pzxid = delta.old_parent_pzxid;
  d.create_counter = delta.old_parent_counter;
  table_.Detach(delta.node);
  if ((node.flags & Znode::kLimits) != 0) quotas_.LimitsChanged(delta.node, path, false);
  store_.Free(delta.node);
}

void TreeWriter::UndoDeleted(const Delta& delta) {
  Znode& node = store_.at(delta.node);
  table_.Attach(delta.node);
  Directory& d = store_.EnsureDirectory(node.parent);
  d.pzxid = delta.old_parent_pzxid;
  d.create_counter = delta.old_parent_counter;
  // Its kQuota flag is still right: changes are undone in reverse, so the limits are those at its deletion.
  bool limits = (node.flags & Znode::kLimits) != 0;
  if (!delta.tombstone && !limits) return;
  std::string path = store_.Path(delta.node);
  if (delta.tombstone) changes_.DropTombstone(path);
  if (limits) quotas_.LimitsChanged(delta.node, path, true);
}

void TreeWriter::UndoSet(const Delta& delta) {
  Znode& node = store_.at(delta.node);
  table_.LeaveIdle(delta.node);
  size_t growth = NodeStore::Fields(node).data.size();
  store_.FreeBlob(node.blob, node.kind);
  node.blob = delta.old_blob;
  node.version = delta.old_version;
  node.mzxid = delta.old_mzxid;
  node.mtime_ms = delta.old_mtime_ms;
  node.flags = delta.old_null ? node.flags | Znode::kNullData : node.flags & ~Znode::kNullData;
  growth -= NodeStore::Fields(node).data.size();
  if (growth != 0) store_.AddBelow(node.parent, 0, uint64_t{0} - growth);
  table_.EnterIdle(delta.node);
  if ((node.flags & Znode::kLimits) != 0) quotas_.LimitsChanged(delta.node, store_.Path(delta.node), true);
}

}  // namespace synod::tree
