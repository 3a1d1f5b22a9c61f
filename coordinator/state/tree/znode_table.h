// The znodes of a DataTree and the indexes over them. Private to tree; used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "coordinator/access/caller.h"
#include "coordinator/state/tree/ephemeral_index.h"
#include "coordinator/state/tree/error.h"
#include "coordinator/state/tree/idle_index.h"
#include "coordinator/state/tree/node_index.h"
#include "coordinator/state/tree/znode.h"

namespace synod::tree {

// Invariant: an attached znode is in the path index, in its parent's child list and in the sums of its ancestors. It is
// in the ephemeral index if it is ephemeral, and in the idle index if IdleKeyOf has a value.
class ZnodeTable {
 public:
  explicit ZnodeTable(access::AclTable* acls) : store_(acls), ephemerals_(store_), idle_(store_) {}

  // REQUIRES a path that begins with '/'.
  static uint64_t HashOf(std::string_view path);
  // Returns kNoHandle if there is no such znode or the path is malformed.
  Handle Find(std::string_view path) const;
  // The same for a well-formed path whose HashOf is known.
  Handle Find(std::string_view path, uint64_t hash) const {
    return path.size() == 1 ? root_ : index_.Find(hash, [&](Handle h) { return store_.PathIs(h, path); });
  }
  Handle FindChild(Handle parent, std::string_view name) const;
  // Starts to load the index slot of a path's hash into the processor's cache.
  void Prefetch(uint64_t hash) const { index_.Prefetch(hash); }
  // Errors: kBadArguments (malformed path), kNoNode.
  Error Lookup(std::string_view path, Handle* handle) const;
  // As Lookup, and kNoAuth if the znode grants none of the `wanted` permissions.
  Error LookupAllowed(const access::Caller& caller, std::string_view path, uint32_t wanted, Handle* handle) const;
  // Errors, in this order: kBadArguments (malformed, or a system znode), kNoNode (parent), kNoAuth (DELETE on the
  // parent), kNoNode, kBadVersion.
  Error LookupToDelete(const access::Caller& caller, std::string_view path, int32_t version, Handle* handle) const;
  bool Allows(const access::Caller& caller, Handle handle, uint32_t wanted) const {
    return caller.bypass() || caller.Allows(store_.acl(handle), wanted);
  }
  // The znode at which a pre-order walk of `top` resumes after the path top + `below_top`, which need not exist. Skips
  // subtrees that the caller may not list.
  Handle ResumeAfter(const access::Caller& caller, Handle top, std::string_view below_top) const;

  // Add a complete znode to all indexes, or remove a childless one from them. Neither changes a Stat field.
  void Attach(Handle handle);
  void Detach(Handle handle);
  // Attach for filling an empty table, in the order of allocation and of paths. No znode can be found by its path until
  // IndexLoaded has built the path index in one step. Until then the ancestors' sums lack the last run of siblings.
  void AttachLoaded(Handle handle, uint64_t path_hash, size_t data_bytes);
  void IndexLoaded();

  // Has a value for childless containers and TTL znodes.
  std::optional<IdleKey> IdleKeyOf(Handle handle) const;
  // Call LeaveIdle before, and EnterIdle after, any change of an attached znode that may change IdleKeyOf.
  void LeaveIdle(Handle handle);
  void EnterIdle(Handle handle);
  // The same for the ephemeral index too, around a change of kind, owner or czxid.
  void LeaveKindIndex(Handle handle);
  void EnterKindIndex(Handle handle);

  // Mutable even for readers, because child lists are sorted lazily.
  NodeStore& store() const { return store_; }
  const EphemeralIndex& ephemerals() const { return ephemerals_; }
  void ReportEphemeralChanges(std::vector<SessionId>* owners) { ephemerals_.ReportChanges(owners); }
  const IdleIndex& idle() const { return idle_; }
  size_t ttl_count() const { return ttl_count_; }
  size_t size() const { return index_.size(); }
  size_t memory_bytes() const {
    return store_.memory_bytes() + index_.memory_bytes() + ephemerals_.memory_bytes() + idle_.memory_bytes();
  }

 private:
  // Siblings that were loaded one after another, and are not yet in their ancestors' sums.
  struct LoadedRun {
    Handle parent = kNoHandle;
    uint64_t nodes = 0;
    uint64_t data_bytes = 0;
  };

  // Attach, except for the path index and the ancestors' sums.
  void Link(Handle handle);
  void EndLoadedRun();

  mutable NodeStore store_;
  NodeIndex index_;
  EphemeralIndex ephemerals_;
  IdleIndex idle_;
  size_t ttl_count_ = 0;
  Handle root_ = kNoHandle;
  std::vector<uint32_t> loaded_hashes_;  // for NodeIndex::InsertAll
  LoadedRun loaded_run_;
};

}  // namespace synod::tree
