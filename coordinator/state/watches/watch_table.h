// The watches of the connections of one server. Local, fed by tree events; never replicated (specs: ZooKeeper protocol,
// section 13).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/base/ids.h"
#include "coordinator/state/tree/event.h"

namespace synod::watches {

// One connection of one server; never reused within a process.
// Has at most kWatcherIdBits bits.
using WatcherId = StrongInt<struct WatcherIdTag, uint64_t>;
inline constexpr int kWatcherIdBits = 59;  // the table packs an id with the kinds of its watches

enum class WatchKind : uint8_t { kData = 0, kExists = 1, kChildren = 2, kPersistent = 3, kPersistentRecursive = 4 };

enum class NotificationType : uint8_t {
  kCreated = 1,
  kDeleted = 2,
  kDataChanged = 3,
  kChildrenChanged = 4,
  kEventsLost = 5
};

struct Notification {
  WatcherId watcher;
  NotificationType type = NotificationType::kCreated;
  std::string path;  // the changed node's; for kChildrenChanged the parent's
  Zxid zxid;
  AclId acl;               // delivery needs READ on it (13.7)
  bool of_parent = false;  // tells of the list of children of the changed node's parent
};

// Used by one thread. A path is held once however many watch it, and takes no memory once nobody does; a watch is 8
// bytes at its path and about 5 at its watcher.
class WatchTable {
 public:
  WatchTable();
  ~WatchTable();
  WatchTable(const WatchTable&) = delete;
  WatchTable& operator=(const WatchTable&) = delete;

  // Setting the same watch twice is one watch. kData and kExists share the data table.
  void Add(WatcherId watcher, std::string_view path, WatchKind kind);
  // Recursive watches of this watcher above `path` are silent about what happens at or below it, until RemoveWatcher.
  // An event there then costs some nanoseconds a watcher and makes no notification. It is no watch: nothing counts it,
  // but for PathsOf.
  void Except(WatcherId watcher, std::string_view path);
  // Whether there was one. `kind` as in 13.6.
  bool Remove(WatcherId watcher, std::string_view path, WatchKind kind);
  bool Has(WatcherId watcher, std::string_view path, WatchKind kind) const;
  // The same of any kind: whether there was one, or is; all of them go.
  bool RemoveAny(WatcherId watcher, std::string_view path);
  bool HasAny(WatcherId watcher, std::string_view path) const;
  // The connection is gone: all of its watches, persistent ones too.
  void RemoveWatcher(WatcherId watcher);
  // What fires for one event, in ZooKeeper's order (13.3), appended to `out` sorted by watcher within one trigger.
  // One-shot watches are consumed.
  void Fire(const tree::Event& event, std::vector<Notification>* out);

  // What it watches, each path once, in byte order.
  std::vector<std::string> PathsOf(WatcherId watcher) const;
  size_t PathCountOf(WatcherId watcher) const;
  // Visits the watches on `path`, then the recursive ones on its ancestors that reach it. kData stands for kExists too.
  void VisitWatches(std::string_view path,
                    const std::function<void(WatcherId, WatchKind, std::string_view watched)>& visit) const;

  size_t watch_count() const;  // (watcher, path, kind), with kData and kExists one kind
  size_t path_count() const;
  size_t watcher_count() const;
  size_t memory_bytes() const;

  // What a watcher holds. The bytes are what it would take if it shared no path, and do not jump when a container
  // grows.
  struct Usage {
    size_t watches = 0;
    size_t bytes = 0;
  };
  Usage UsageOf(WatcherId watcher) const;
  // What the first watch on a path adds to Usage::bytes.
  static constexpr size_t BytesFor(size_t path_length) { return path_length + kPathBytes + kEntryBytes; }
  // How much less the table takes than the sum of all Usage::bytes, because paths are shared.
  size_t shared_bytes() const;

 private:
  static constexpr size_t kPathBytes = 80;   // beside its text
  static constexpr size_t kEntryBytes = 16;  // for each of its watchers

  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace synod::watches
