#include "coordinator/state/statemachine/growth_bound.h"

#include <algorithm>
#include <array>
#include <map>
#include <span>
#include <type_traits>
#include <variant>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/quota_format.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/state/statemachine/external_acls.h"

namespace synod::statemachine {
namespace {

// What the reserve serves: a replica more in a partition's state, and a broker's registration.
constexpr int64_t kReserveLongerBytes = 256;
constexpr int64_t kReserveEphemeralBytes = 2048;
constexpr size_t kReserveEphemeralsOfSession = 4;
constexpr size_t kReserveLocksOfSession = 64;
// Without these a partition whose replicas have crashed gets no leader, or a loss goes unreported.
constexpr std::array<std::string_view, 6> kRecoveryRoots = {"/synod/reports",    "/synod/recovery",
                                                            "/synod/losses",     "/synod/marks",
                                                            "/synod/quarantine", "/admin/preferred_replica_election"};
// Only the znodes of brokers get their parts of the reserve, or any gRPC client could use those up.
constexpr std::array<std::string_view, 7> kBrokerRoots = {
    "/brokers/", "/controller", "/synod/", "/consumers/", "/config/", "/admin/", "/latest_producer_id_block"};

// A command is credited with deleted subtrees up to this size, which keeps its admission short.
constexpr uint64_t kCountedDescendantsMax = 1000;
constexpr int64_t kAclOverheadBytes = 200;
constexpr int64_t kSequenceSuffixBytes = 10;
constexpr int64_t kUnknownGrowthBytes = int64_t{1} << 40;

int64_t DataLength(const NodeData& data) { return data ? static_cast<int64_t>(data->size()) : 0; }

// Memory holds the name, not the whole path.
int64_t ZnodeBytes(std::string_view path, int64_t length) {
  return kZnodeOverheadBytes + static_cast<int64_t>(path.size() - (path.rfind('/') + 1)) + length;
}

// Whether the path continues with one of `roots` after the chroot of some brokers, which /brokers/ids identifies.
bool IsOfBrokers(const State& state, std::string_view path, std::span<const std::string_view> roots) {
  tree::Stat stat;
  for (size_t slash = 0; slash != std::string_view::npos; slash = path.find('/', slash + 1)) {
    if (std::ranges::none_of(roots, [&](std::string_view root) { return path.substr(slash).starts_with(root); }))
      continue;
    const std::string ids = std::string(path.substr(0, slash)) + "/brokers/ids";
    if (state.tree->Exists(access::Caller::Unrestricted(), ids, &stat) == tree::Error::kOk) return true;
  }
  return false;
}

ReserveClaim ClaimOfPath(const State& state, std::string_view path, int64_t bytes) {
  if (IsAtOrBelow(path, kQuotaRoot) && bytes <= kReserveEphemeralBytes) return ReserveClaim::kQuotas;
  return IsOfBrokers(state, path, kRecoveryRoots) ? ReserveClaim::kRecovery : ReserveClaim::kNone;
}

// With its slash. Any bytes will do.
std::string_view DirectoryOf(std::string_view path) { return path.substr(0, path.rfind('/') + 1); }

// Whether `roots` has the path or one of its ancestors.
bool IsInSubtrees(const auto& roots, std::string_view path) {
  while (!roots.empty() && !path.empty()) {
    if (roots.contains(path)) return true;
    const size_t slash = path.rfind('/');
    path = path.substr(0, slash == std::string_view::npos ? 0 : slash);
  }
  return false;
}

void EraseOne(auto* set, const auto& value) {
  const auto found = set->find(value);
  SYNOD_CHECK(found != set->end());
  set->erase(found);
}

// Follows one list of operations, which succeeds or fails as a whole. It assumes the least that each znode can hold.
class GrowthWalk {
 public:
  GrowthWalk(const State& state, const PendingEffects& pending, const Command& command, GrowthBound* bound)
      : state_(state),
        pending_(pending),
        command_(command),
        session_(state.sessions.Find(command.session)),
        bound_(bound),
        descendants_left_(Grows(command.operation) ? kCountedDescendantsMax : 0) {}

  // Notes the effects in the bound, and returns the most that the operations add. If they are certain to fail, that is
  // nothing, and the client gets the real error.
  int64_t Run(std::span<const TreeOp> ops) {
    for (const TreeOp& op : ops) std::visit([this](const auto& one) { this->Visit(one); }, op);
    bound_->deleted.insert(bound_->deleted.end(), deleted_.begin(), deleted_.end());
    bound_->deleted_subtrees.insert(bound_->deleted_subtrees.end(), subtrees_.begin(), subtrees_.end());
    bound_->sequential_parents.insert(bound_->sequential_parents.end(), parents_.begin(), parents_.end());
    return fails_ ? 0 : bytes_;
  }

 private:
  // What a znode may be like when the next operation is applied.
  struct Possible {
    bool may_be_missing = true;
    std::optional<int64_t> shortest;  // length of its data, if it exists; nullopt: it cannot exist
  };

  void Visit(const CreateOp& op) {
    const int64_t length = DataLength(op.data);
    if (IsSequential(op.mode)) {
      parents_.emplace(DirectoryOf(op.path));
      const int64_t bytes = ZnodeBytes(op.path, length) + kSequenceSuffixBytes + NewAclBytes(op.acl);
      Grow(bytes, ClaimOfNew(op, bytes));
    } else if (Find(op.path).may_be_missing) {
      const int64_t bytes = ZnodeBytes(op.path, length) + NewAclBytes(op.acl);
      Grow(bytes, ClaimOfNew(op, bytes));
      Write(op.path, length);
      if (!IsEphemeral(op.mode)) deleted_.erase(op.path);  // an ephemeral one can go with its session
    } else if (op.on_existing == OnExisting::kSet) {
      Replace(op.path, length);
    } else if (op.on_existing == OnExisting::kFail) {
      fails_ = true;
    }
  }
  void Visit(const SetDataOp& op) { Replace(op.path, DataLength(op.data)); }
  void Visit(const SetAclOp& op) {
    if (!Find(op.path).shortest) fails_ = true;
    Grow(NewAclBytes(op.acl), ReserveClaim::kNone);
  }
  void Visit(const DeleteOp& op) { Delete(op.path, /*must_exist=*/!op.missing_ok); }
  void Visit(const DeleteTreeOp& op) {
    if (!op.partial) DeleteSubtree(op.path, /*must_exist=*/true);
    subtrees_.insert(op.path);
  }
  void Visit(const RemoveRecursiveOp& op) {
    DeleteSubtree(op.path, /*must_exist=*/false);
    subtrees_.insert(op.path);
  }
  void Visit(const TryRemoveOp& op) {
    Find(op.path).may_be_missing = true;
    deleted_.insert(op.path);
  }
  void Visit(const CheckOperation auto&) {}

  Possible& Find(const std::string& path) {
    const auto [entry, is_new] = znodes_.try_emplace(path);
    Possible& znode = entry->second;
    if (is_new) {
      znode.shortest = pending_.ShortestWrite(path);
      tree::Stat stat;
      if (state_.tree->Exists(access::Caller::Unrestricted(), path, &stat) == tree::Error::kOk) {
        znode.shortest = std::min<int64_t>(znode.shortest.value_or(INT64_MAX), stat.data_length);
        znode.may_be_missing = pending_.MayDelete(path, stat.ephemeral_owner);
      }
      if (znode.may_be_missing && pending_.MayCreateSequential(path)) znode.shortest = 0;
    }
    // An earlier operation of this list may have deleted or created it without naming it.
    if (IsInSubtrees(subtrees_, path)) znode.may_be_missing = true;
    if (znode.may_be_missing && parents_.contains(DirectoryOf(path))) znode.shortest = 0;
    return znode;
  }

  void Write(const std::string& path, int64_t length) {
    znodes_[path] = {.may_be_missing = false, .shortest = length};
    bound_->written.emplace_back(path, length);
  }

  void Replace(const std::string& path, int64_t length) {
    const std::optional<int64_t> shortest = Find(path).shortest;
    if (!shortest) fails_ = true;
    const int64_t bytes = length - shortest.value_or(length);
    ReserveClaim claim = ClaimOfPath(state_, path, bytes);
    if (bytes <= kReserveLongerBytes && native())
      claim = std::min(claim,
                       IsOfBrokers(state_, path, kBrokerRoots) ? ReserveClaim::kLongerData : ReserveClaim::kLockExtras);
    Grow(bytes, claim);
    Write(path, length);
  }

  void Delete(const std::string& path, bool must_exist) {
    Possible& znode = Find(path);
    if (must_exist && !znode.shortest) fails_ = true;
    if (znode.shortest && (must_exist || !znode.may_be_missing)) bytes_ -= ZnodeBytes(path, *znode.shortest);
    znode = {};
    deleted_.insert(path);
  }

  void DeleteSubtree(const std::string& root, bool must_exist) {
    Delete(root, must_exist);
    const access::Caller anyone = access::Caller::Unrestricted();
    uint64_t count = 0;
    if (state_.tree->CountDescendants(anyone, root, &count) != tree::Error::kOk || count > descendants_left_) return;
    descendants_left_ -= count;
    for (std::vector<std::string> open = {root}; !open.empty();) {
      const std::string parent = std::move(open.back());
      open.pop_back();
      std::vector<std::string> names;
      if (state_.tree->GetChildren(anyone, parent, &names, nullptr) != tree::Error::kOk) continue;
      for (const std::string& name : names) {
        open.push_back(absl::StrCat(parent, "/", name));
        Delete(open.back(), /*must_exist=*/false);
      }
    }
  }

  bool native() const { return session_ != nullptr && session_->native(); }

  ReserveClaim ClaimOfNew(const CreateOp& op, int64_t bytes) {
    const ReserveClaim of_path = IsSequential(op.mode) ? ReserveClaim::kNone : ClaimOfPath(state_, op.path, bytes);
    if (bytes > kReserveEphemeralBytes) return of_path;
    const size_t held = state_.tree->EphemeralCount(command_.session) + pending_.EphemeralsOf(command_.session) +
                        bound_->ephemeral_owners.size();
    if (op.mode == CreateMode::kContainer && DataLength(op.data) == 0)
      return std::min(of_path, held < kReserveEphemeralsOfSession ? ReserveClaim::kLocks : ReserveClaim::kLockExtras);
    if (!IsEphemeral(op.mode)) return of_path;
    if (held < kReserveLocksOfSession) bound_->ephemeral_owners.push_back(command_.session);
    if (held < kReserveEphemeralsOfSession) {
      const bool of_broker = native() && !IsSequential(op.mode) && IsOfBrokers(state_, op.path, kBrokerRoots);
      return of_broker ? ReserveClaim::kEphemerals : ReserveClaim::kLocks;
    }
    return held < kReserveLocksOfSession ? std::min(of_path, ReserveClaim::kLockExtras) : of_path;
  }

  void Grow(int64_t bytes, ReserveClaim claim) {
    if (claim < ReserveClaim::kQuotas && !native()) claim = ReserveClaim::kNone;
    bytes_ += bytes;
    if (bytes > 0) bound_->claim = std::max(bound_->claim, claim);
  }

  // An ACL is stored once, however many znodes have it.
  int64_t NewAclBytes(const WantedAcl& wanted) const {
    if (!wanted) return 0;
    const access::IdentitySet& caller =
        session_ == nullptr ? command_.identities : state_.identities.Get(session_->identities());
    const bool names_caller = std::ranges::any_of(*wanted, [](const auto& entry) { return entry.scheme == "auth"; });
    if (names_caller && pending_.MayAuthenticate(command_.session)) return kUnknownGrowthBytes;
    const std::optional<access::Acl> acl = FixUpAtVersion(*wanted, caller, command_.version);
    if (!acl || state_.acls.Contains(*acl)) return 0;  // an invalid one fails the command
    return kAclOverheadBytes + 2 * static_cast<int64_t>(access::AclTraits::Encode(*acl).size());
  }

  const State& state_;
  const PendingEffects& pending_;
  const Command& command_;
  const sessions::Session* const session_;  // may be null
  GrowthBound* const bound_;
  uint64_t descendants_left_;
  std::map<std::string, Possible> znodes_;
  std::set<std::string> deleted_;
  std::set<std::string, std::less<>> subtrees_;  // that may be deleted
  std::set<std::string, std::less<>> parents_;   // of sequential znodes
  int64_t bytes_ = 0;
  bool fails_ = false;
};

}  // namespace

void PendingEffects::Add(const GrowthBound& bound) {
  bytes_ += std::max<int64_t>(bound.bytes, 0);
  written_.insert(bound.written.begin(), bound.written.end());
  deleted_.insert(bound.deleted.begin(), bound.deleted.end());
  deleted_subtrees_.insert(bound.deleted_subtrees.begin(), bound.deleted_subtrees.end());
  sequential_parents_.insert(bound.sequential_parents.begin(), bound.sequential_parents.end());
  ephemeral_owners_.insert(bound.ephemeral_owners.begin(), bound.ephemeral_owners.end());
  if (bound.ended_session) ended_sessions_.insert(*bound.ended_session);
  if (bound.authenticated_session) authenticated_sessions_.insert(*bound.authenticated_session);
}

void PendingEffects::Remove(const GrowthBound& bound) {
  bytes_ -= std::max<int64_t>(bound.bytes, 0);
  for (const auto& write : bound.written) EraseOne(&written_, write);
  for (const std::string& path : bound.deleted) EraseOne(&deleted_, path);
  for (const std::string& path : bound.deleted_subtrees) EraseOne(&deleted_subtrees_, path);
  for (const std::string& path : bound.sequential_parents) EraseOne(&sequential_parents_, path);
  for (const SessionId owner : bound.ephemeral_owners) EraseOne(&ephemeral_owners_, owner);
  if (bound.ended_session) EraseOne(&ended_sessions_, *bound.ended_session);
  if (bound.authenticated_session) EraseOne(&authenticated_sessions_, *bound.authenticated_session);
}

std::optional<int64_t> PendingEffects::ShortestWrite(const std::string& path) const {
  const auto first = written_.lower_bound({path, 0});
  if (first == written_.end() || first->first != path) return std::nullopt;
  return first->second;
}

bool PendingEffects::MayDelete(std::string_view path, SessionId owner) const {
  return deleted_.contains(path) || IsInSubtrees(deleted_subtrees_, path) ||
         (owner != SessionId(0) && ended_sessions_.contains(owner));
}

bool PendingEffects::MayCreateSequential(std::string_view path) const {
  return sequential_parents_.contains(DirectoryOf(path));
}

GrowthBound BoundGrowth(const State& state, const PendingEffects& pending, const Command& command) {
  GrowthBound bound;
  const auto run = [&](std::span<const TreeOp> ops) { return GrowthWalk(state, pending, command, &bound).Run(ops); };
  std::visit(
      [&]<typename Op>(const Op& op) {
        if constexpr (TreeOperation<Op>) {
          const TreeOp single = op;
          bound.bytes = run({&single, 1});
        } else if constexpr (std::is_same_v<Op, MultiOp>) {
          bound.bytes = run(op.ops);
        } else if constexpr (std::is_same_v<Op, TxnOp>) {
          bound.bytes = run(op.then_ops);
          bound.bytes = std::max(bound.bytes, run(op.else_ops));
        } else if constexpr (std::is_same_v<Op, RemoveIdleOp>) {
          bound.deleted.push_back(op.path);
        } else if constexpr (std::is_same_v<Op, CloseSessionOp>) {
          bound.ended_session = command.session;
        } else if constexpr (std::is_same_v<Op, ExpireSessionOp> || std::is_same_v<Op, ContinueCloseOp>) {
          bound.ended_session = op.session;
        } else if constexpr (std::is_same_v<Op, AuthenticateOp>) {
          bound.authenticated_session = command.session;
        } else if (Grows(command.operation)) {
          bound.bytes = kUnknownGrowthBytes;
          bound.claim = ReserveClaim::kNone;
        }
      },
      command.operation);
  return bound;
}

}  // namespace synod::statemachine
