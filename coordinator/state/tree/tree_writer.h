// Makes and undoes the changes of a DataTree. Private to tree; used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/state/tree/change_set.h"
#include "coordinator/state/tree/data_tree.h"
#include "coordinator/state/tree/quota_tracker.h"
#include "coordinator/state/tree/znode_record.h"
#include "coordinator/state/tree/znode_table.h"

namespace synod::tree {

// The caller has validated each change, so none can fail.
//
// Invariants: digest() is the sum of the digests of all attached znodes, and data_bytes() the sum of their path and
// data lengths. Every change is in the change set of the next snapshot.
class TreeWriter {
 public:
  // Both outlive it.
  TreeWriter(ZnodeTable& table, QuotaTracker& quotas)
      : table_(table), store_(table.store()), quotas_(quotas), changes_(store_) {}
  ~TreeWriter();
  TreeWriter(const TreeWriter&) = delete;
  TreeWriter& operator=(const TreeWriter&) = delete;

  // Fill an empty tree: as a new one, or znode by znode from a snapshot, parents first. LoadNode leaves the path
  // index (ZnodeTable::IndexLoaded) and the quotas to the caller.
  void AddSystemNodes();
  Handle LoadNode(Handle parent, std::string_view path, std::string_view name, const ZnodeRecord& record);

  Handle CreateNode(const ChangeContext& context, Handle parent, std::string_view path, const CreateArgs& args);
  void RemoveNode(const ChangeContext& context, Handle handle, std::string_view path);
  void SetNode(const ChangeContext& context, Handle handle, std::string_view path,
               std::optional<std::string_view> data);
  void SetNodeAcl(Handle handle, AclId acl);
  // These cannot be part of a transaction.
  void SetSequence(Handle handle, uint64_t next);
  void AdvanceNode(const ChangeContext& context, Handle handle, uint32_t gap);
  // These three change no other znode and add no event.
  void InsertNode(Handle parent, std::string_view path, const ZnodeRecord& record);
  void ReplaceNode(Handle handle, std::string_view path, const ZnodeRecord& record);
  void EraseNode(Handle handle, std::string_view path);
  void AddEvent(EventType type, const ChangeContext& context, std::string_view path, Handle handle);
  void AddQuotaExcess(QuotaExcess excess) { quota_excesses_.push_back(std::move(excess)); }

  // Transactions do not nest.
  void Begin();
  void Commit();
  void Rollback();

  void TakeEvents(std::vector<Event>* events);
  std::vector<QuotaExcess> TakeQuotaExcesses() { return std::exchange(quota_excesses_, {}); }

  ChangeSet& changes_for_snapshot() {
    SYNOD_CHECK(!transaction_.has_value()) << "a snapshot inside a transaction";
    return changes_;
  }
  const ChangeSet& changes() const { return changes_; }
  uint64_t digest() const { return digest_; }
  uint64_t Digest(Handle handle) const { return store_.Digest(handle); }
  size_t data_bytes() const { return data_bytes_; }

 private:
  // One change that Rollback undoes. A znode or blob that it removed is kept until Commit.
  struct Delta {
    enum class Kind : uint8_t { kCreated, kDeleted, kSet };
    Kind kind;
    bool tombstone = false;  // kCreated: it replaced a tombstone; kDeleted: it left one
    bool old_null = false;
    Handle node = kNoHandle;
    int32_t old_version = 0;
    int64_t old_parent_pzxid = 0;
    uint64_t old_parent_counter = 0;
    char* old_blob = nullptr;
    int64_t old_mzxid = 0;
    int64_t old_mtime_ms = 0;
  };
  struct Transaction {
    std::vector<Delta> deltas;
    ChangeSet::Mark changes;
    uint64_t digest = 0;
    size_t data_bytes = 0;
    size_t events = 0;
    size_t quota_excesses = 0;
  };

  // Allocates a znode without attaching it.
  Handle AddNode(Handle parent, std::string_view path, const BlobFields& fields, NodeKind kind, bool null_data);
  // Frees the old blob or keeps it for Rollback. Call before any other change of the znode.
  void ReplaceBlob(Handle handle, const BlobFields& fields);
  // Sets what is not in the blob.
  void SetFields(Handle handle, const ZnodeRecord& record);
  void UndoCreated(const Delta& delta);
  void UndoDeleted(const Delta& delta);
  void UndoSet(const Delta& delta);

  ZnodeTable& table_;
  NodeStore& store_;
  QuotaTracker& quotas_;
  ChangeSet changes_;
  Handle config_ = kNoHandle;  // "/zookeeper/config"
  uint64_t digest_ = 0;
  size_t data_bytes_ = 0;
  std::vector<Event> events_;
  std::string spare_path_;  // memory for the path of the next event
  std::vector<QuotaExcess> quota_excesses_;
  std::optional<Transaction> transaction_;
};

}  // namespace synod::tree
