// Childless containers and TTL znodes, in the order in which they fall due (sections 8.5, 8.6), so that the leader
// never scans the tree for them. Private to tree; used by one thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "coordinator/state/tree/znode.h"

namespace synod::tree {

enum class IdleKind : uint8_t {
  kTtl,      // ordered by the log clock at which the TTL is over
  kEmptied,  // a container, ordered by the zxid that deleted its last child
  kUnused,   // a container that never had a child, ordered by the zxid of its last write
};
struct IdleKey {
  IdleKind kind;
  uint64_t at;
};

class IdleIndex {
 public:
  static constexpr size_t kKinds = 3;
  using Bounds = std::array<uint64_t, kKinds>;  // by IdleKind

  // `store` outlives it.
  explicit IdleIndex(const NodeStore& store)
      : sets_{Set(Earlier{&store}), Set(Earlier{&store}), Set(Earlier{&store})} {}

  // REQUIRES a znode that is attached to the tree and not in the index.
  void Add(IdleKey key, Handle node);
  // REQUIRES that it was added with the same key.
  void Remove(IdleKey key, Handle node);

  // At most `max` znodes whose key is within the bound of its kind. The kinds take turns, so that a backlog of one does
  // not hold up the others. Equal keys are ordered by czxid and path. Costs what it returns.
  std::vector<std::pair<IdleKind, Handle>> Due(const Bounds& bounds, size_t max) const;
  // The highest key of that kind; 0 if there is none.
  uint64_t Last(IdleKind kind) const;

  // An estimate.
  size_t memory_bytes() const { return (sets_[0].size() + sets_[1].size() + sets_[2].size()) * 24; }

 private:
  struct Entry {
    uint64_t at;
    Handle node;
  };
  struct Earlier {
    const NodeStore* store;
    bool operator()(const Entry& a, const Entry& b) const;
  };
  using Set = absl::btree_set<Entry, Earlier>;

  std::array<Set, kKinds> sets_;  // by IdleKind
};

}  // namespace synod::tree
