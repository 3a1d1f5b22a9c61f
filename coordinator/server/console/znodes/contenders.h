// Recognizes locks and elections by the names of their znodes.
#pragma once

#include <cstdint>
#include <vector>

#include "coordinator/server/service/request.h"

namespace synod::console::znodes {

enum class LockKind : uint8_t { kExclusive, kRead, kWrite };

struct Contender {
  const service::ListEntry* child = nullptr;
  LockKind kind = LockKind::kExclusive;
  bool holds = false;
};

// The children that are contenders, in queue order. REQUIRES all children of one znode, listed with their Stat.
std::vector<Contender> FindContenders(const std::vector<service::ListEntry>& children);

}  // namespace synod::console::znodes
