// The tree of znodes in memory. Values in, decisions out: no clock, no randomness, no I/O.
//
// Callers (statemachine) check and change through it one operation at a time; a multi is undone through Begin/Rollback.
// Every change is noted for the next snapshot (change_set), added to the digest, and appended to the events of the
// running command.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/access/caller.h"
#include "coordinator/base/ids.h"
#include "coordinator/state/tree/error.h"
#include "coordinator/state/tree/event.h"
#include "coordinator/state/tree/exact_znode.h"
#include "coordinator/state/tree/stat.h"

namespace synod::tree {

// Who changes and when; the same for all operations of a command.
struct ChangeContext {
  Zxid zxid;
  int64_t wall_ms = 0;
  uint64_t log_clock_us = 0;  // L5: what a TTL counts in
  access::Caller caller = access::Caller::Unrestricted();
  bool enforce_quota = true;  // hard limits; soft ones only warn
};

struct CreateArgs {
  std::string_view path;                 // without the sequence suffix
  std::optional<std::string_view> data;  // nullopt: null
  AclId acl;                             // in the ACL table
  SessionId ephemeral_owner;             // 0: not ephemeral
  bool sequential = false;
  bool container = false;
  uint64_t ttl_ms = 0;  // 0: none
};

inline constexpr size_t kEphemeralPageBytes = 1 << 20;  // of paths, of one page of ephemerals

// Which children a page shows.
struct PageArgs {
  std::string_view path;
  std::string_view after;   // names greater than it; empty: from the first
  std::string_view prefix;  // names that begin with it; empty: all
  size_t limit = 1000;
  size_t bytes_max = 1 << 20;  // of names and data together; at least one entry is given
  bool with_stat = false;
  bool with_data = false;
};
struct PageEntry {
  std::string_view name;  // views into the tree, good until the next write
  std::optional<Stat> stat;
  std::optional<std::string_view> data;
  bool denied = false;  // stat or data was asked for and READ on the child is missing: neither is given
};

// Whether a node goes by itself. Neither: it stays, or goes with its session (Stat tells).
struct Lifetime {
  bool container = false;
  uint64_t ttl_ms = 0;  // 0: none
};

// A container or TTL node whose time is over, as the leader saw it.
struct IdleNode {
  std::string path;
  Zxid czxid;
  Zxid mzxid;
  bool unused = false;  // a container that has never had a child
};

// Which childless znodes are due for removal (L5). A snapshot stores no time for a container, so its age is given by
// the zxid since which it has been idle.
struct IdleBounds {
  uint64_t log_clock_us = 0;  // TTL znodes whose TTL is over by then
  Zxid emptied = Zxid(0);     // containers whose last child was deleted at this zxid or before
  Zxid unused = Zxid(0);      // containers that never had a child, and were last written at this zxid or before
};

// The znodes whose removal depends on the passing of time.
struct AgingZnodes {
  size_t ttl_znodes = 0;  // with or without children
  Zxid last_emptied;      // the highest such zxid (see IdleBounds) of any container; 0: there is none
  Zxid last_unused;
};

// A quota that a change left exceeded (section 18). A soft limit: a warning is all. -1: no limit.
struct QuotaExcess {
  std::string path;
  int64_t count = 0, count_limit = -1;
  int64_t bytes = 0, bytes_limit = -1;
};

class DataTree {
 public:
  // Holds "/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config" as a fresh ZooKeeper does. `acls` counts the nodes
  // that refer to each list; it outlives the tree. Null: nobody counts (ids 0 and 1 only).
  explicit DataTree(access::AclTable* acls = nullptr);
  ~DataTree();
  DataTree(const DataTree&) = delete;

  // ---- writes. Each either changes the tree and appends to events(), or returns an error and changes nothing. Errors
  // come in the order named (section 11 of the protocol sheet). ----

  // kBadArguments (no "/", NUL), kNoNode (parent), kNoAuth (CREATE on it), kBadArguments (full path rules on the final
  // name), kNodeExists, kNoChildrenForEphemerals, kQuotaExceeded.
  Error Create(const ChangeContext& context, const CreateArgs& args, std::string* final_path, Stat* stat);
  // kBadArguments (malformed, or one of the system nodes), kNoNode (parent), kNoAuth (DELETE on it), kNoNode,
  // kBadVersion, kNotEmpty.
  Error Delete(const ChangeContext& context, std::string_view path, int32_t version);
  // kBadArguments, kNoNode, kNoAuth (WRITE), kQuotaExceeded, kBadVersion.
  Error SetData(const ChangeContext& context, std::string_view path, std::optional<std::string_view> data,
                int32_t version, Stat* stat);
  // `version` is the aversion expected. kBadArguments, kNoNode, kNoAuth (ADMIN), kBadVersion. No event (13.3).
  Error SetAcl(const ChangeContext& context, std::string_view path, AclId acl, int32_t version, Stat* stat);
  // K8: the next sequential child of `path` gets at least the number `next`. No event. kBadArguments, kNoNode, kNoAuth
  // (ADMIN), kNoChildrenForEphemerals.
  Error RaiseSequence(const ChangeContext& context, std::string_view path, uint64_t next, Stat* stat);
  // K8. A new version, ctime or mtime counts as a change of the data, so that caches learn of it, and a TTL continues
  // from a new mtime. Not in a transaction. kBadArguments (also /zookeeper/config), kNoNode, kNoAuth (ADMIN),
  // kBadVersion (`if_mzxid`, unless 0), kNoChildrenForEphemerals.
  Error SetStat(const ChangeContext& context, std::string_view path, Zxid if_mzxid, const SettableStat& wanted,
                Stat* stat);
  // kBadArguments, kNoNode, kNoAuth (READ), kBadVersion.
  Error Check(const access::Caller& caller, std::string_view path, int32_t version, Stat* stat) const;

  struct TreeDeleted {
    uint64_t deleted = 0;
    uint64_t remaining = 0;   // nodes left of the subtree, its root included; 0 unless `partial`
    uint64_t path_bytes = 0;  // of those that went
  };
  // Deletes a node and all below it, deepest first, each with its event. With more than `max_nodes` of them: kTooLarge,
  // or if `partial` the first `max_nodes` in an order that is the same on every server. Costs what it deletes, not the
  // size of the subtree. The same if their paths (each goes into an event) take more than `max_path_bytes`; one node
  // goes however long its path. Errors as Delete's but for kNotEmpty, then kTooLarge (nodes), then kNoAuth (DELETE on a
  // node below whose children would go) and kTooLarge (paths).
  Error DeleteTree(const ChangeContext& context, std::string_view path, int32_t version, uint64_t max_nodes,
                   bool partial, TreeDeleted* result, uint64_t max_path_bytes = UINT64_MAX);
  // As DeleteTree of any version and not partial, but needs DELETE on every znode of the subtree, as ClickHouse Keeper
  // does.
  Error RemoveRecursive(const ChangeContext& context, std::string_view path, uint64_t max_nodes,
                        uint64_t max_path_bytes, TreeDeleted* result);
  // Deletes ephemerals of `owner`, `max_nodes` at most, the oldest first (by czxid, then path), until their paths have
  // taken `max_path_bytes`. True: none is left.
  bool DeleteEphemerals(const ChangeContext& context, SessionId owner, size_t max_nodes,
                        uint64_t max_path_bytes = UINT64_MAX);
  // Deletes a container or TTL node if it is still the one that the leader saw: kNoNode, kBadVersion (czxid or mzxid
  // changed), kNotEmpty, kBadArguments (not of that kind, `unused` is wrong, or its time is not over).
  Error RemoveIdle(const ChangeContext& context, const IdleNode& node);

  // At most `max` znodes that are due. TTL znodes, emptied containers and unused containers take turns, and each kind
  // comes in the order in which it fell due. Costs what it returns.
  std::vector<IdleNode> FindIdle(const IdleBounds& bounds, size_t max) const;
  AgingZnodes Aging() const;

  // ---- restore (K7) ----
  // The largest gap that overflows no 32-bit version or sequence number, and a znode that sets this limit.
  struct CounterRoom {
    uint32_t gap = 0;
    std::string path;
  };
  CounterRoom FindCounterRoom() const;
  // Counts as a write to every znode, without events: the mzxid becomes the context's, TTLs restart, and versions and
  // the sequence counters that are in use advance by `gap`. SetRestorePoint covers the other counters.
  void AdvanceAll(const ChangeContext& context, uint32_t gap);
  // A znode older than `zxid` shows it as its pzxid at least, and numbers its first child `first_sequence`. This is not
  // stored per znode, so that leaves stay small and an unused container still counts as unused.
  void SetRestorePoint(Zxid zxid, uint64_t first_sequence);

  // ---- migration (Z2): no permissions, quota limits or events, and not in a transaction ----
  // Adds or replaces one znode and changes no other. Its TTL continues from its mtime. REQUIRES a valid path and fields
  // (statemachine::ZnodeProblem), a parent that is not ephemeral, and no children if it becomes ephemeral.
  void PutZnode(const ChangeContext& context, const ZnodeView& znode);
  // Does not change the parent. REQUIRES a znode without children that is no system znode.
  void EraseZnode(std::string_view path);
  // Parents first, children by name. `visit` must not change the tree. The restore point is applied.
  void ForEachZnode(const std::function<void(const ZnodeView&)>& visit) const;
  bool HasUserZnodes() const;
  // In ascending order.
  std::vector<SessionId> EphemeralOwners() const;

  // ---- all or nothing ----
  // From Begin on changes can be undone as one; Rollback restores tree, counters, digest, change set and drops the
  // events since Begin.
  void Begin();
  void Commit();
  void Rollback();

  // Events of the running command; the caller takes them after it.
  std::vector<Event> TakeEvents();
  // The same in exchange for the events of an earlier command, whose memory the next one uses.
  void TakeEvents(std::vector<Event>* events);
  // Quotas that the running command left exceeded.
  std::vector<QuotaExcess> TakeQuotaExcesses();

  // A hint that the path will be looked up or created soon. Any bytes will do.
  void Prefetch(std::string_view path) const;

  // ---- reads. kBadArguments for a malformed path, kNoNode, kNoAuth (READ on the node). `stat` may be null. ----
  bool Has(std::string_view path) const;
  Error Exists(const access::Caller& caller, std::string_view path, Stat* stat) const;
  // `data` is a view, good until the next write; nullopt for null data. A `zookeeper_stats` node shows the usage
  // ("count=N,bytes=M") of the path it stands for.
  Error GetData(const access::Caller& caller, std::string_view path, std::optional<std::string_view>* data,
                Stat* stat) const;
  // Names in byte order.
  Error GetChildren(const access::Caller& caller, std::string_view path, std::vector<std::string>* names,
                    Stat* stat) const;
  // In byte order of the names; `*more` tells whether others follow. Costs the page, not the directory.
  Error ListPage(const access::Caller& caller, const PageArgs& args, std::vector<PageEntry>* entries, bool* more,
                 Stat* stat) const;
  // All nodes below `path`. O(1).
  Error CountDescendants(const access::Caller& caller, std::string_view path, uint64_t* count) const;
  // READ or ADMIN. `*admin`: whether ADMIN is granted (else digests are masked, 11.8).
  Error GetAcl(const access::Caller& caller, std::string_view path, AclId* acl, bool* admin, Stat* stat) const;
  // How long a node that is there lives of itself. REQUIRES it is; asks for no permission.
  Lifetime LifetimeOf(std::string_view path) const;
  // Full paths in byte order, at most `limit` that are greater than `after` and begin with `prefix` (plain
  // text, 11.10).
  std::vector<std::string> Ephemerals(SessionId owner, std::string_view prefix = {}, std::string_view after = {},
                                      size_t limit = SIZE_MAX) const {
    return EphemeralsPage(access::Caller::Unrestricted(), owner, prefix, after, limit, SIZE_MAX, nullptr);
  }
  // The same, but only names the caller may list (READ on their parent), and no more once they take `bytes_max`. `more`
  // (may be null): others follow.
  std::vector<std::string> EphemeralsPage(const access::Caller& caller, SessionId owner, std::string_view prefix,
                                          std::string_view after, size_t limit, size_t bytes_max, bool* more) const;
  // Ephemerals of all sessions at or below `path`, in the order of the tree (a node before its children, children by
  // name), after the path `after`, at most `limit`. Looks at `visit_max` nodes at most; `*next` is where to go on
  // (empty: that was all), also when the paths take kEphemeralPageBytes. Only names the caller may list (READ on their
  // parent).
  Error EphemeralsBelow(const access::Caller& caller, std::string_view path, std::string_view after, size_t limit,
                        size_t visit_max, std::vector<std::string>* paths, std::string* next) const;
  // The same walk, for the descendants of `path` whose name `matches`.
  Error FindBelow(const access::Caller& caller, std::string_view path, std::string_view after, size_t limit,
                  size_t visit_max, const std::function<bool(std::string_view name)>& matches,
                  std::vector<std::string>* paths, std::string* next) const;
  size_t EphemeralCount(SessionId owner) const;
  // From now on appends to `owners` each session whose EphemeralCount changes, also in a rollback. Null stops that.
  void ReportEphemeralChanges(std::vector<SessionId>* owners);
  struct ChildSize {
    std::string_view name;
    bool readable = false;
    uint64_t znodes = 0;  // of its subtree, itself included
    uint64_t bytes = 0;   // of their data
  };
  // Visits the children after the name `after`, in byte order, until `visit` returns false. O(1) for each.
  Error VisitChildSizes(const access::Caller& caller, std::string_view path, std::string_view after,
                        const std::function<bool(const ChildSize&)>& visit) const;

  // ---- snapshot (D7). Keys begin with 'n'; a parent's key sorts before its children's. ----
  // Closes the set of changed nodes. Until WriteClosed has written one, its first change saves its old version.
  void CloseChanges();
  // Hands closed records to `emit` (value nullopt: tombstone) until `keep_going` says no (asked every 16 records) or
  // all are out (returns true).
  bool WriteClosed(const std::function<void(std::string key, std::optional<std::string> value)>& emit,
                   const std::function<bool()>& keep_going);
  // The closed records could not be stored: they count as changed again.
  void ReopenChanges();
  size_t changed_nodes() const;
  // Loads one record of a snapshot into an empty tree (constructed with ForLoading), in key order. DataLoss if
  // malformed or parentless.
  static std::unique_ptr<DataTree> ForLoading(access::AclTable* acls = nullptr);
  absl::Status LoadRecord(std::string_view key, std::string_view value);
  // The system nodes are there, counters agree. Call once after the last LoadRecord. With `exact_counters`, which
  // PutZnode and SetStat need, a znode may have more children than its counter says.
  absl::Status FinishLoading(bool exact_counters = false);

  // Sum over nodes of a 64-bit hash of (path, record); order-independent, wraps. Kept up incrementally.
  uint64_t digest() const;
  // Recomputed from scratch, for tests and loads.
  uint64_t ComputeDigest() const;

  size_t node_count() const;  // as the protocol sheet 6.5 counts for srvr minus its double root
  size_t ephemeral_count() const;
  size_t data_bytes() const;  // sum of path and data lengths
  size_t memory_bytes() const;

 private:
  struct Impl;
  explicit DataTree(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace synod::tree
