#include "coordinator/state/tree/idle_index.h"

#include "coordinator/base/check.h"

namespace synod::tree {

bool IdleIndex::Earlier::operator()(const Entry& a, const Entry& b) const {
  if (a.at != b.at) return a.at < b.at;
  int64_t czxid_a = store->at(a.node).czxid;
  int64_t czxid_b = store->at(b.node).czxid;
  return czxid_a != czxid_b ? czxid_a < czxid_b : store->PathBefore(a.node, b.node);
}

void IdleIndex::Add(IdleKey key, Handle node) {
  SYNOD_CHECK(sets_[static_cast<size_t>(key.kind)].insert(Entry{key.at, node}).second);
}

void IdleIndex::Remove(IdleKey key, Handle node) {
  SYNOD_CHECK_EQ(sets_[static_cast<size_t>(key.kind)].erase(Entry{key.at, node}), 1u);
}

std::vector<std::pair<IdleKind, Handle>> IdleIndex::Due(const Bounds& bounds, size_t max) const {
  std::vector<std::pair<IdleKind, Handle>> due;
  std::array<Set::const_iterator, kKinds> next = {sets_[0].begin(), sets_[1].begin(), sets_[2].begin()};
  for (bool found = true; std::exchange(found, false);) {
    for (size_t kind = 0; kind < kKinds && due.size() < max; ++kind) {
      if (next[kind] == sets_[kind].end() || next[kind]->at > bounds[kind]) continue;
      due.emplace_back(static_cast<IdleKind>(kind), (next[kind]++)->node);
      found = true;
    }
  }
  return due;
}

uint64_t IdleIndex::Last(IdleKind kind) const {
  const Set& set = sets_[static_cast<size_t>(kind)];
  return set.empty() ? 0 : set.rbegin()->at;
}

}  // namespace synod::tree
