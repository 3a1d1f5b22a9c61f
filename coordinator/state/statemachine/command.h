// What the log carries: commands that hold all that their outcome needs (L4). Plain values; command_codec writes and
// reads them.
//
// Each operation describes itself (docs/internals/contributing.md):
//   kTraits    see OperationTraits
//   Fields     passes its fields to `visit` in the order of the log format, which must never change. The codec, the
//              size limits and the range checks handle each field by its type. Operations of a multi unpack themselves
//              with a structured binding, so that a field which is left out does not compile.
//   kPathRule  operations of a multi only; see PathRule
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coordinator/access/acl.h"
#include "coordinator/base/ids.h"
#include "coordinator/base/variant_traits.h"
#include "coordinator/raft/interfaces/roster_state.h"
#include "coordinator/state/statemachine/mirror_command.h"
#include "coordinator/state/statemachine/operation_traits.h"
#include "coordinator/state/tree/error.h"
#include "coordinator/state/tree/stat.h"

namespace synod::statemachine {

// What the server requires of `path` before it logs the operation. For creates and deletes, ZooKeeper reports a missing
// parent or permission before other defects of the path, so these are left to the state machine.
enum class PathRule : uint8_t {
  kValid,              // tree::IsValidPath
  kAbsolute,           // begins with "/" and contains no NUL
  kAbsoluteNotSystem,  // as kAbsolute, and not a system znode
};

// ---- operations on the tree ----

enum class CreateMode : uint8_t {
  kPersistent = 0,
  kEphemeral = 1,
  kPersistentSequential = 2,
  kEphemeralSequential = 3,
  kContainer = 4,
  kPersistentTtl = 5,
  kPersistentSequentialTtl = 6
};
inline bool IsEphemeral(CreateMode m) { return m == CreateMode::kEphemeral || m == CreateMode::kEphemeralSequential; }
inline bool IsSequential(CreateMode m) {
  return m == CreateMode::kPersistentSequential || m == CreateMode::kEphemeralSequential ||
         m == CreateMode::kPersistentSequentialTtl;
}
inline bool IsTtl(CreateMode m) { return m == CreateMode::kPersistentTtl || m == CreateMode::kPersistentSequentialTtl; }

// Data may be null, which is not the same as empty and comes back as it went in.
using NodeData = std::optional<std::string>;
// As the client asked for it, before FixUp (access/acl.h). nullopt: world:anyone, all permissions.
using WantedAcl = std::optional<access::Acl>;

// What a create does when the node is there.
enum class OnExisting : uint8_t {
  kFail = 0,  // kNodeExists
  kKeep = 1,  // create-if-absent: nothing, successfully; OpResult::created tells
  kSet = 2,   // create-or-set: sets the data (WRITE on the node instead of CREATE on its parent); mode and ACL stay
};

struct CreateOp {
  std::string path;
  NodeData data;
  CreateMode mode = CreateMode::kPersistent;
  WantedAcl acl;
  uint64_t ttl_ms = 0;                         // modes with TTL: 1 to kMaxTtlMs; others: 0
  OnExisting on_existing = OnExisting::kFail;  // not kFail: not with a sequential mode

  static constexpr OperationTraits kTraits{1, "create", /*version=*/1, Actor::kClient, Growth::kAlways};
  static constexpr PathRule kPathRule = PathRule::kAbsolute;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, data, mode, acl, ttl_ms, on_existing] = op;
    visit(path, data, mode, acl, ttl_ms, on_existing);
  }
};
struct DeleteOp {
  std::string path;
  int32_t version = -1;     // -1: any
  bool missing_ok = false;  // delete-if-there: no such node (or parent) is a success

  static constexpr OperationTraits kTraits{2, "delete", /*version=*/1, Actor::kClient, Growth::kNever};
  static constexpr PathRule kPathRule = PathRule::kAbsoluteNotSystem;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, version, missing_ok] = op;
    visit(path, version, missing_ok);
  }
};
struct SetDataOp {
  std::string path;
  NodeData data;
  int32_t version = -1;

  static constexpr OperationTraits kTraits{3, "setData", /*version=*/1, Actor::kClient, Growth::kAlways};
  static constexpr PathRule kPathRule = PathRule::kValid;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, data, version] = op;
    visit(path, data, version);
  }
};
struct CheckOp {  // in a multi, or alone
  std::string path;
  int32_t version = -1;  // -1: it exists

  static constexpr OperationTraits kTraits{4, "check", /*version=*/1, Actor::kClient, Growth::kNever};
  static constexpr PathRule kPathRule = PathRule::kValid;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, version] = op;
    visit(path, version);
  }
};
struct SetAclOp {
  std::string path;
  WantedAcl acl;
  int32_t version = -1;  // the aversion expected

  static constexpr OperationTraits kTraits{8, "setAcl", /*version=*/1, Actor::kClient, Growth::kConditional};
  static constexpr PathRule kPathRule = PathRule::kValid;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, acl, version] = op;
    visit(path, acl, version);
  }
  bool Grows() const { return acl.has_value(); }
};
// A node and all below it. OpResult::deleted and remaining tell.
struct DeleteTreeOp {
  std::string path;
  int32_t version = -1;    // of the node itself
  uint32_t max_nodes = 0;  // 0 or more than kMaxTreeDelete: kMaxTreeDelete
  bool partial = false;    // more than max_nodes, or kMaxDeletedPathBytes: delete what fits, instead of kTooLarge

  static constexpr OperationTraits kTraits{9, "deleteTree", /*version=*/1, Actor::kClient, Growth::kNever};
  static constexpr PathRule kPathRule = PathRule::kAbsoluteNotSystem;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, version, max_nodes, partial] = op;
    visit(path, version, max_nodes, partial);
  }
};

// ---- ClickHouse Keeper's operations. Its CreateIfNotExists is a CreateOp with OnExisting::kKeep. ----

// kNodeExists if the znode exists with this version.
struct CheckNotExistsOp {
  std::string path;
  int32_t version = -1;  // -1: any

  static constexpr OperationTraits kTraits{11, "checkNotExists", /*version=*/6, Actor::kClient, Growth::kNever};
  static constexpr PathRule kPathRule = PathRule::kValid;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, version] = op;
    visit(path, version);
  }
};
// As CheckOp, and kBadVersion if a field of `stat` is not -1 and differs from the znode's.
struct CheckStatOp {
  std::string path;
  int32_t version = -1;
  tree::Stat stat = {};

  static constexpr OperationTraits kTraits{12, "checkStat", /*version=*/6, Actor::kClient, Growth::kNever};
  static constexpr PathRule kPathRule = PathRule::kValid;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, version, stat] = op;
    visit(path, version, stat);
  }
};
// As DeleteOp, but succeeds without a change if the znode is missing, has another version or has children.
struct TryRemoveOp {
  std::string path;
  int32_t version = -1;

  static constexpr OperationTraits kTraits{13, "tryRemove", /*version=*/6, Actor::kClient, Growth::kNever};
  static constexpr PathRule kPathRule = PathRule::kAbsoluteNotSystem;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, version] = op;
    visit(path, version);
  }
};
// Deletes a whole subtree, or nothing. A missing znode is a success. kNotEmpty: the subtree has more than `max_nodes`
// znodes, or exceeds the limits that the command's DeleteTreeOps share.
struct RemoveRecursiveOp {
  std::string path;
  uint32_t max_nodes = 0;

  static constexpr OperationTraits kTraits{14, "removeRecursive", /*version=*/6, Actor::kClient, Growth::kNever};
  static constexpr PathRule kPathRule = PathRule::kAbsoluteNotSystem;
  static void Fields(auto& op, auto&& visit) {
    auto& [path, max_nodes] = op;
    visit(path, max_nodes);
  }
};

using TreeOp = std::variant<CreateOp, DeleteOp, SetDataOp, CheckOp, SetAclOp, DeleteTreeOp, CheckNotExistsOp,
                            CheckStatOp, TryRemoveOp, RemoveRecursiveOp>;
template <typename Op>
concept TreeOperation = AlternativeOf<Op, TreeOp>;
// A tree operation that only reads.
template <typename Op>
concept CheckOperation = AlternativeOf<Op, std::variant<CheckOp, CheckNotExistsOp, CheckStatOp>>;

// All or nothing: one zxid, one time (section 12 of the protocol sheet).
struct MultiOp {
  std::vector<TreeOp> ops;

  static constexpr OperationTraits kTraits{5, "multi", /*version=*/1, Actor::kClient, Growth::kConditional};
  static void Fields(auto& op, auto&& visit) { visit(op.ops); }
  bool Grows() const;
};

// One condition of a transaction. Needs READ on the node (a missing one: nothing). Of a node that is missing every
// comparison but kExists is false.
struct Compare {
  enum class Target : uint8_t {
    kExists = 0,  // number 1: it does, 0: it does not; kEqual or kNotEqual
    kVersion = 1,
    kCversion = 2,
    kAversion = 3,
    kCzxid = 4,
    kMzxid = 5,
    kEphemeralOwner = 6,
    kValue = 7,  // byte order; null before everything
  };
  enum class Relation : uint8_t {
    kEqual = 0,
    kNotEqual = 1,
    kLess = 2,
    kLessOrEqual = 3,
    kGreater = 4,
    kGreaterOrEqual = 5
  };
  std::string path;
  Target target = Target::kExists;
  Relation relation = Relation::kEqual;
  int64_t number = 1;
  NodeData value;  // kValue

  static void Fields(auto& op, auto&& visit) {
    auto& [path, target, relation, number, value] = op;
    visit(path, target, relation, number, value);
  }
};

// The highest value of each enum that is a field of an operation.
constexpr CreateMode MaxValue(CreateMode) { return CreateMode::kPersistentSequentialTtl; }
constexpr OnExisting MaxValue(OnExisting) { return OnExisting::kSet; }
constexpr Compare::Target MaxValue(Compare::Target) { return Compare::Target::kValue; }
constexpr Compare::Relation MaxValue(Compare::Relation) { return Compare::Relation::kGreaterOrEqual; }

// If all conditions hold the one list, otherwise the other, as a multi: all or nothing under one zxid.
struct TxnOp {
  std::vector<Compare> compares;
  std::vector<TreeOp> then_ops;
  std::vector<TreeOp> else_ops;

  static constexpr OperationTraits kTraits{10, "txn", /*version=*/1, Actor::kClient, Growth::kConditional};
  static void Fields(auto& op, auto&& visit) { visit(op.compares, op.then_ops, op.else_ops); }
  bool Grows() const;
};
// A write barrier that changes nothing; answered when applied.
struct SyncOp {
  std::string path;

  static constexpr OperationTraits kTraits{6, "sync", /*version=*/1, Actor::kClient, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.path); }
};
// What a door or the leader refused, logged under its number so that no gap arises (S2).
struct RefusedOp {
  tree::Error error = tree::Error::kBadArguments;

  static constexpr OperationTraits kTraits{7, "refused", /*version=*/1, Actor::kClient, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.error); }
};

// ---- imports (K8) ----

// The next sequential child of `path` gets at least the number `next`. Needs ADMIN on the znode.
struct RaiseSequenceOp {
  std::string path;
  uint32_t next = 0;

  static constexpr OperationTraits kTraits{36, "raiseSequence", /*version=*/3, Actor::kClient, Growth::kAlways};
  static void Fields(auto& op, auto&& visit) { visit(op.path, op.next); }
};
// Zxids and session ids jump to the floor (K5) of the leader's clock, unless they are beyond it. Needs ADMIN on "/".
struct JumpZxidOp {
  static constexpr OperationTraits kTraits{37, "jumpZxid", /*version=*/3, Actor::kClient, Growth::kNever};
  static void Fields(auto&, auto&& visit) { visit(); }
};
// As JumpZxidOp, and beyond `above` too, which is at most kMaxImportedZxid.
struct RaiseZxidOp {
  Zxid above;

  static constexpr OperationTraits kTraits{38, "raiseZxid", /*version=*/5, Actor::kClient, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.above); }
};
// Sets a znode's times, versions and sequence counter exactly; see DataTree::SetStat. Needs ADMIN on the znode.
struct SetStatOp {
  std::string path;
  int64_t ctime_ms = 0;
  int64_t mtime_ms = 0;
  int32_t version = 0;
  int32_t aversion = 0;
  uint64_t next_sequence = 0;
  Zxid if_mzxid;                      // 0: any
  bool keep_higher_sequence = false;  // the sequence counter is never lowered

  static constexpr OperationTraits kTraits{39, "setStat", /*version=*/5, Actor::kClient, Growth::kAlways};
  static void Fields(auto& op, auto&& visit) {
    auto& [path, ctime_ms, mtime_ms, version, aversion, next_sequence, if_mzxid, keep_higher_sequence] = op;
    visit(path, ctime_ms, mtime_ms, version, aversion, next_sequence, if_mzxid, keep_higher_sequence);
  }
};

// ---- sessions (section 3 of the architecture) ----

// Adds identities that the session's connection has proved, for its later writes and reads. A new owner brings its own.
struct AuthenticateOp {
  access::IdentitySet identities;

  static constexpr OperationTraits kTraits{20, "authenticate", /*version=*/1, Actor::kClient, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.identities); }
};

// Creates a session. Outcome: its id, password, generation 1.
struct CreateSessionOp {
  uint32_t timeout_ms = 0;           // already clamped by the serving server
  uint32_t disconnect_grace_ms = 0;  // 0: none (S8)
  std::string password;              // 16 random bytes drawn by the serving server
  uint64_t connection = 0;           // the connection that owns generation 1
  bool native = true;                // numbers its own writes; false: the serving server does (ZooKeeper connections)
  access::IdentitySet identities;    // of the connection

  static constexpr OperationTraits kTraits{16, "createSession", /*version=*/1, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) {
    visit(op.timeout_ms, op.disconnect_grace_ms, op.password, Fixed64(op.connection), op.native, op.identities);
  }
};
// S4. Refused with kSessionMoved if the generation moved on from `seen`, unless by this very connection (then answered
// the same).
struct AttachSessionOp {
  SessionId session;
  OwnerGeneration seen;
  uint64_t connection = 0;
  std::string password;
  uint32_t timeout_ms = 0;
  uint32_t disconnect_grace_ms = 0;
  bool clear_replies = false;  // S3: a ZooKeeper connection's attach
  access::IdentitySet identities;

  static constexpr OperationTraits kTraits{17, "attachSession", /*version=*/1, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) {
    visit(op.session, op.seen, Fixed64(op.connection), op.password, op.timeout_ms, op.disconnect_grace_ms,
          op.clear_replies, op.identities);
  }
};
// The client's own goodbye. With more than kEphemeralsPerCommand ephemerals the session is *closing* afterwards: it can
// do nothing any more, and ContinueCloseOp takes the rest, so that no command holds the loop for long.
struct CloseSessionOp {
  static constexpr OperationTraits kTraits{18, "closeSession", /*version=*/1, Actor::kClient, Growth::kNever};
  static void Fields(auto&, auto&& visit) { visit(); }
};
// S5: by the leader. Does nothing if the generation moved on.
struct ExpireSessionOp {
  SessionId session;
  OwnerGeneration seen;

  static constexpr OperationTraits kTraits{19, "expireSession", /*version=*/1, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.session, op.seen); }
};

// Goes on with a session that is closing; by the leader. kSessionExpired: it is gone.
struct ContinueCloseOp {
  SessionId session;

  static constexpr OperationTraits kTraits{21, "continueClose", /*version=*/1, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.session); }
};
// A container or TTL node whose time is over; by the leader. Does nothing if it is another node by now, was changed, or
// has children.
struct RemoveIdleOp {
  std::string path;
  Zxid czxid;
  Zxid mzxid;

  static constexpr OperationTraits kTraits{22, "removeIdle", /*version=*/1, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.path, op.czxid, op.mzxid); }
};

// ---- settings of the ensemble (settings.h) ----

// L6. Proposed by the leader when every member knows `version`.
struct RaiseVersionOp {
  uint32_t version = 0;

  static constexpr OperationTraits kTraits{32, "raiseVersion", /*version=*/1, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.version); }
};
struct SetSettingOp {
  std::string name;
  std::string value;

  static constexpr OperationTraits kTraits{33, "setSetting", /*version=*/1, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.name, op.value); }
};

// ---- online membership changes (M1) ----

using interfaces::ChangeResult;
using interfaces::RosterState;

// Sets the target roster. kBadVersion: the state is not the one that the target was computed from, or another change is
// in progress. kNoAuth: the caller is no administrator and lacks WRITE on /zookeeper/config.
struct ChangeRosterOp {
  std::string target;  // server lines
  Zxid version;        // of /zookeeper/config
  Zxid revision;       // of the RosterState
  bool administrator = false;

  static constexpr OperationTraits kTraits{34, "changeRoster", /*version=*/3, Actor::kClient, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.target, op.version, op.revision, op.administrator); }
};
// By the leader: makes the target the roster, drops it, or lets it be superseded. kBadVersion: `change` is over.
struct SettleRosterOp {
  Zxid change;
  ChangeResult result = ChangeResult::kCompleted;

  static constexpr OperationTraits kTraits{35, "settleRoster", /*version=*/3, Actor::kServer, Growth::kNever};
  static void Fields(auto& op, auto&& visit) { visit(op.change, op.result); }
};

using Operation = ExtendedVariant<TreeOp, MultiOp, TxnOp, RaiseSequenceOp, JumpZxidOp, SyncOp, RefusedOp,
                                  AuthenticateOp, CreateSessionOp, AttachSessionOp, CloseSessionOp, ExpireSessionOp,
                                  ContinueCloseOp, RemoveIdleOp, RaiseVersionOp, SetSettingOp, ChangeRosterOp,
                                  SettleRosterOp, RaiseZxidOp, SetStatOp, BeginMirrorOp, MirrorBatchOp, FinishMirrorOp>;

const OperationTraits& TraitsOf(const Operation& operation);
// Null if this version knows no operation of that kind.
const OperationTraits* FindTraits(uint8_t kind);
// Whether the operation adds data; see Growth.
bool Grows(const Operation& operation);

// Who waits for the outcome. Only that server looks at it; it has no part in the outcome.
struct Origin {
  ServerId server;
  uint64_t incarnation = 0;  // of the server process: a restarted server takes no old answer for its own
  uint64_t request = 0;
};

struct Command {
  // 0: no session (a unary call, a leader's command): plain at-least-once.
  SessionId session;
  OwnerGeneration generation;
  Sequence sequence;
  // S3: all replies with a smaller number were received.
  Sequence confirmed_below;
  // Without session: whom the caller proved to be. With one, the session's own hold, and this is empty or the
  // ExemptMark (ephemeral_counts.h).
  access::IdentitySet identities;
  // Largest data the operation may carry, bytes; part of the command so that all servers judge alike.
  uint32_t max_data_bytes = 1048575;
  Origin origin;
  Operation operation;
  // The state-machine version whose rules apply to it (L6). Senders use VersionNeeded (limits.h).
  uint32_t version = 1;
};

}  // namespace synod::statemachine
