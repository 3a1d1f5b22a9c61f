// The operations that mirror a ZooKeeper ensemble (Z2, Z3). Their errors are listed in state_machine.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/access/acl.h"
#include "coordinator/base/ids.h"
#include "coordinator/state/statemachine/mirror_state.h"
#include "coordinator/state/statemachine/operation_traits.h"
#include "coordinator/state/tree/exact_znode.h"

namespace synod::statemachine {

struct MirroredSession {
  SessionId id;  // any but 0
  uint32_t timeout_ms = 0;
  std::string password;

  static void Fields(auto& op, auto&& visit) {
    auto& [id, timeout_ms, password] = op;
    visit(id, timeout_ms, password);
  }
};

// Creates or replaces one znode. Its children stay, and its parent is not changed.
struct MirroredZnode {
  std::string path;
  std::optional<std::string> data;  // nullopt: null
  std::optional<access::Acl> acl;   // stored as it is; nullopt: world:anyone, all permissions
  tree::ExactFields fields;

  static void Fields(auto& op, auto&& visit) {
    auto& [czxid, mzxid, pzxid, ctime_ms, mtime_ms, version, aversion, created, owner, container, ttl_ms] = op.fields;
    visit(op.path, op.data, op.acl, czxid, mzxid, pzxid, ctime_ms, mtime_ms, version, aversion, created, owner,
          container, ttl_ms);
  }
};

// Starts mirroring into a tree without user znodes, or takes the mirror over.
struct BeginMirrorOp {
  std::string source;   // empty: as before
  uint64_t caller = 0;  // random and not 0

  static constexpr OperationTraits kTraits{40, "beginMirror", /*version=*/5, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.source, Fixed64(op.caller)); }
};

// All or nothing, in the order of the fields. Deleting what does not exist is no error.
struct MirrorBatchOp {
  uint64_t generation = 0;
  uint64_t sequence = 0;  // from 1
  std::vector<MirroredSession> sessions;
  std::vector<std::string> deleted_paths;  // children before their parents
  std::vector<MirroredZnode> znodes;       // parents before their children
  std::vector<SessionId> deleted_sessions;
  std::optional<MirrorPosition> position;
  bool finishing = false;

  static constexpr OperationTraits kTraits{41, "mirrorBatch", /*version=*/5, Actor::kServer, Growth::kConditional};
  static void Fields(auto& op, auto&& visit) {
    auto& [generation, sequence, sessions, deleted_paths, znodes, deleted_sessions, position, finishing] = op;
    visit(generation, sequence, sessions, deleted_paths, znodes, deleted_sessions, position, finishing);
  }
  bool Grows() const { return !sessions.empty() || !znodes.empty(); }
};

// Ends mirroring for good and opens the ensemble to clients.
struct FinishMirrorOp {
  uint64_t generation = 0;
  MirrorPosition position;  // must be that of the state
  Zxid zxid;                // the highest that a client of the source can have seen

  static constexpr OperationTraits kTraits{42, "finishMirror", /*version=*/5, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.generation, op.position, op.zxid); }
};

}  // namespace synod::statemachine
