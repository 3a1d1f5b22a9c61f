#include "coordinator/server/service/writes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/server/service/credentials.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/limits.h"
#include "coordinator/state/tree/path.h"

namespace synod::service {
namespace {

using statemachine::PathRule;
using statemachine::TreeOperation;
using tree::Error;

// Sheet section 9: the rules that come before any look at the tree.
bool HopelessName(const std::string& path) {
  return path.empty() || path[0] != '/' || path.find('\0') != std::string::npos;
}

// A list that FixUp refuses whoever asks: bounded before it gets into the log.
bool HopelessAcl(const WantedAcl& acl) {
  if (!acl) return false;
  if (acl->size() > access::kMaxAclEntries) return true;
  return std::any_of(acl->begin(), acl->end(), [](const access::AclEntry& entry) {
    return entry.scheme.size() > access::kMaxAclTextBytes || entry.id.size() > access::kMaxAclTextBytes;
  });
}

bool Satisfies(const std::string& path, PathRule rule) {
  switch (rule) {
    case PathRule::kValid:
      return tree::IsValidPath(path);
    case PathRule::kAbsolute:
      return !HopelessName(path);
    case PathRule::kAbsoluteNotSystem:
      return !HopelessName(path) && !tree::IsSystemPath(path);
  }
  return false;
}

// The limits that the fields of a tree operation exceed.
struct FieldDefects {
  bool too_large = false;
  bool invalid_acl = false;
};

FieldDefects DefectsOf(const auto& op, uint32_t max_data_bytes) {
  FieldDefects defects;
  statemachine::ForEachField(op, [&]<typename Field>(const Field& field) {
    if constexpr (std::is_same_v<Field, std::string>) {
      defects.too_large |= statemachine::IsTooLarge(field);
    } else if constexpr (std::is_same_v<Field, NodeData>) {
      defects.too_large |= field && field->size() > max_data_bytes;
    } else if constexpr (std::is_same_v<Field, WantedAcl>) {
      defects.invalid_acl |= HopelessAcl(field);
    } else {
      static_assert(std::is_scalar_v<Field> || std::is_same_v<Field, tree::Stat>,
                    "DefectsOf needs a check for a field of this type");
    }
  });
  return defects;
}

// Of a list of operations or conditions.
template <typename Part>
statemachine::OperationBytes Sum(const std::vector<Part>& parts) {
  statemachine::OperationBytes bytes;
  for (const Part& part : parts) bytes.Add(part);
  return bytes;
}

template <typename Part>
size_t Held(const std::vector<Part>& parts) {
  const statemachine::OperationBytes bytes = Sum(parts);
  return parts.size() * sizeof(Part) + bytes.data + bytes.acl;
}

// What the state machine would refuse at one of them, seen for the whole list: it does not get into the log.
bool IsTooLarge(const std::vector<TreeOp>& ops, uint32_t max_data_bytes) {
  return ops.size() > statemachine::kMaxMultiOps || Sum(ops).TooLarge(max_data_bytes);
}
bool IsTooLarge(const MultiOp& multi, uint32_t max_data_bytes) {
  constexpr uint32_t kVersion = statemachine::kLargeMultiVersion;
  // Each setAcl copies its node's data, whatever the size of the request.
  const auto acl_changes = std::count_if(multi.ops.begin(), multi.ops.end(),
                                         [](const TreeOp& op) { return std::holds_alternative<SetAclOp>(op); });
  return multi.ops.size() > statemachine::MultiOpsMax(max_data_bytes, kVersion) ||
         static_cast<size_t>(acl_changes) > statemachine::kMaxMultiOps ||
         Sum(multi.ops).TooLarge(max_data_bytes, kVersion);
}
bool IsTooLarge(const std::vector<Compare>& compares, uint32_t max_data_bytes) {
  return compares.size() > statemachine::kMaxCompares || Sum(compares).TooLarge(max_data_bytes);
}

// A value that no command can carry: a server that read it from the log would stop (L6), and so would all others.
bool OutOfRange(const auto& op) {
  bool out_of_range = false;
  statemachine::ForEachField(op, [&]<typename Field>(const Field& field) {
    if constexpr (std::is_enum_v<Field>) out_of_range |= field > statemachine::MaxValue(field);
  });
  return out_of_range;
}
bool AnyOutOfRange(const std::vector<TreeOp>& ops) {
  return std::any_of(ops.begin(), ops.end(),
                     [](const TreeOp& op) { return std::visit([](const auto& one) { return OutOfRange(one); }, op); });
}
bool AnyOutOfRange(const std::vector<Compare>& compares) {
  return std::any_of(compares.begin(), compares.end(), [](const Compare& compare) { return OutOfRange(compare); });
}

struct Refuser {
  uint32_t max_data_bytes;

  template <TreeOperation Op>
  std::optional<Error> operator()(const Op& op) const {
    if (OutOfRange(op)) return Error::kBadArguments;
    const FieldDefects defects = DefectsOf(op, max_data_bytes);
    if (defects.too_large) return Error::kTooLarge;
    if (!Satisfies(op.path, Op::kPathRule)) return Error::kBadArguments;
    if (defects.invalid_acl) return Error::kInvalidAcl;
    return std::nullopt;
  }
  // Malformed paths inside a multi are the state machine's to judge: each operation gets its own result.
  std::optional<Error> operator()(const MultiOp& op) const {
    if (AnyOutOfRange(op.ops)) return Error::kBadArguments;
    return IsTooLarge(op, max_data_bytes) ? std::optional(Error::kTooLarge) : std::nullopt;
  }
  std::optional<Error> operator()(const TxnOp& op) const {
    if (AnyOutOfRange(op.compares) || AnyOutOfRange(op.then_ops) || AnyOutOfRange(op.else_ops))
      return Error::kBadArguments;
    bool too_large = IsTooLarge(op.compares, max_data_bytes) || IsTooLarge(op.then_ops, max_data_bytes) ||
                     IsTooLarge(op.else_ops, max_data_bytes);
    return too_large ? std::optional(Error::kTooLarge) : std::nullopt;
  }
  std::optional<Error> operator()(const Authenticate& op) const {
    if (!Prove(op.credential)) return Error::kAuthFailed;
    return std::nullopt;
  }
  std::optional<Error> operator()(const Unintelligible& op) const {
    return op.error == Error::kOk ? Error::kBadArguments : op.error;
  }
  std::optional<Error> operator()(const RaiseSequenceOp& op) const { return OfPath(op.path); }
  std::optional<Error> operator()(const SetStatOp& op) const { return OfPath(op.path); }
  std::optional<Error> operator()(const RaiseZxidOp&) const { return std::nullopt; }
  std::optional<Error> operator()(const JumpZxidOp&) const { return std::nullopt; }
  std::optional<Error> operator()(const EnableKeeperWrites&) const { return std::nullopt; }
  std::optional<Error> operator()(const CloseSession&) const { return std::nullopt; }
  template <NonWriteOperation Op>
  std::optional<Error> operator()(const Op&) const {
    return std::nullopt;
  }

  static std::optional<Error> OfPath(const std::string& path) {
    if (statemachine::IsTooLarge(path)) return Error::kTooLarge;
    return tree::IsValidPath(path) ? std::nullopt : std::optional(Error::kBadArguments);
  }
};

struct CommandConverter {
  template <LoggedOperation Op>
  statemachine::Operation operator()(Op& op) const {
    return std::move(op);
  }
  statemachine::Operation operator()(Authenticate& op) const {
    std::optional<access::IdentitySet> proved = Prove(op.credential);
    if (!proved) return statemachine::RefusedOp{Error::kAuthFailed};
    return statemachine::AuthenticateOp{*std::move(proved)};
  }
  statemachine::Operation operator()(EnableKeeperWrites&) const { return statemachine::SyncOp{}; }
  statemachine::Operation operator()(Unintelligible& op) const { return statemachine::RefusedOp{op.error}; }
  template <NonWriteOperation Op>
  statemachine::Operation operator()(Op&) const {
    SYNOD_CHECK(false) << "a read cannot be logged: " << Op::kTraits.name;
    return statemachine::RefusedOp{};
  }
};

struct ByteCounter {
  template <TreeOperation Op>
  size_t operator()(const Op& op) const {
    statemachine::OperationBytes bytes;
    bytes.Add(op);
    return bytes.data + bytes.acl;
  }
  size_t operator()(const MultiOp& op) const { return Held(op.ops); }
  size_t operator()(const TxnOp& op) const { return Held(op.compares) + Held(op.then_ops) + Held(op.else_ops); }
  size_t operator()(const RaiseSequenceOp& op) const { return op.path.size(); }
  size_t operator()(const JumpZxidOp&) const { return 0; }
  size_t operator()(const SetStatOp& op) const { return op.path.size(); }
  size_t operator()(const RaiseZxidOp&) const { return 0; }
  size_t operator()(const CloseSession&) const { return 0; }
  template <typename Op>
  size_t operator()(const Op& op) const {
    return op.Bytes();
  }
};

bool IsTooDeep(const CreateOp* create, const tree::DataTree& tree) {
  if (create == nullptr || create->path.size() <= kMaxPathDepth) return false;
  const auto depth = static_cast<size_t>(std::count(create->path.begin(), create->path.end(), '/'));
  return depth > kMaxPathDepth && (statemachine::IsSequential(create->mode) || !tree.Has(create->path));
}
bool AnyTooDeep(const std::vector<TreeOp>& ops, const tree::DataTree& tree) {
  return std::any_of(ops.begin(), ops.end(),
                     [&](const TreeOp& op) { return IsTooDeep(std::get_if<CreateOp>(&op), tree); });
}

template <typename Op>
std::string_view FirstPath(const std::vector<Op>& ops) {
  if (ops.empty()) return {};
  return std::visit([](const auto& o) -> std::string_view { return o.path; }, ops.front());
}

template <typename Variant>
std::string_view PathOfAny(const Variant& operation) {
  return std::visit(
      [](const auto& op) -> std::string_view {
        using Op = std::decay_t<decltype(op)>;
        if constexpr (std::is_same_v<Op, MultiOp>) {
          return FirstPath(op.ops);
        } else if constexpr (std::is_same_v<Op, TxnOp>) {
          return op.compares.empty() ? FirstPath(op.then_ops) : std::string_view(op.compares.front().path);
        } else if constexpr (std::is_same_v<Op, MultiRead>) {
          return FirstPath(op.ops);
        } else if constexpr (std::is_same_v<Op, SetWatches>) {
          return op.watches.empty() ? std::string_view() : std::string_view(op.watches.front().path);
        } else if constexpr (requires { op.path; }) {
          return op.path;
        } else {
          return {};
        }
      },
      operation);
}

}  // namespace

std::optional<Error> RefusalOf(const Operation& operation, uint32_t max_data_bytes) {
  return std::visit(Refuser{max_data_bytes}, operation);
}

bool CreatesTooDeep(const Operation& operation, const tree::DataTree& tree) {
  if (const auto* multi = std::get_if<MultiOp>(&operation)) return AnyTooDeep(multi->ops, tree);
  if (const auto* txn = std::get_if<TxnOp>(&operation))
    return AnyTooDeep(txn->then_ops, tree) || AnyTooDeep(txn->else_ops, tree);
  return IsTooDeep(std::get_if<CreateOp>(&operation), tree);
}

std::string Explain(Limit limit) {
  switch (limit) {
    case Limit::kPathDepth:
      return absl::StrCat("the path of a new znode has more than ", kMaxPathDepth, " levels; use a flatter hierarchy");
    case Limit::kVersion:
      return absl::StrCat("a multi with more than ", statemachine::kMaxMultiOps,
                          " operations or 1 MiB of ACLs needs state-machine version ", statemachine::kLargeMultiVersion,
                          ", which is enabled once every server is upgraded and connected to the leader; upgrade or "
                          "start the remaining servers, or split the multi. The same holds for raise_sequence and "
                          "jump_zxid, which need version 3, and for set_stat and raise_zxid, which need version 5");
    case Limit::kExternalAclVersion:
      return absl::StrCat("an ACL with an x509 or sasl identity needs state-machine version ",
                          statemachine::kExternalAclVersion,
                          ", which is enabled once every server is upgraded and connected to the leader; upgrade or "
                          "start the remaining servers");
    case Limit::kKeeperVersion:
      return absl::StrCat(
          "ClickHouse Keeper's CheckNotExists, CheckStat, TryRemove and RemoveRecursive need state-machine version ",
          statemachine::kKeeperVersion,
          ", which is enabled once every server is upgraded and connected to the leader; upgrade or "
          "start the remaining servers, then let ClickHouse reconnect");
    case Limit::kKeepExistingVersion:
      return absl::StrCat(
          "ClickHouse's CreateIfNotExists below a znode that denies it CREATE needs state-machine version ",
          statemachine::kKeepExistingVersion,
          ", which is enabled once every server is upgraded and connected to the leader; upgrade or "
          "start the remaining servers, then let ClickHouse reconnect");
    case Limit::kSystemAcl:
      return "only administrators, and identities to which the znode's ACL grants ADMIN by name, may change the ACL or "
             "the counters of / and /zookeeper, or raise the zxid; use an identity in adminUsers or the server's "
             "token, or import with --no-zxid-jump";
    case Limit::kQuotas:
      return "only administrators, and identities to which the ACL of /zookeeper/quota grants ADMIN by name, may "
             "change quotas; use an identity in adminUsers or the server's token";
    case Limit::kPrivateQuota:
      return "reading a quota needs READ on the znode that it is for";
    case Limit::kBackupRecords:
      return "the records of backups need an administrator, or ADMIN by name in the ACL of /zookeeper/backups; for a "
             "backup of topics, the right to write the brokers' znodes under its chroot is enough for 64 records of "
             "8 KiB, while its quota or top-level znode has not used its share of 1,024 records; `synod backups "
             "forget` makes room";
    case Limit::kNone:
      break;
  }
  return {};
}

statemachine::Operation ToCommandOperation(Operation operation) { return std::visit(CommandConverter(), operation); }

size_t BytesOf(const Operation& operation) { return std::visit(ByteCounter(), operation); }

size_t ReplyBytes(const statemachine::Outcome& outcome) {
  constexpr size_t kFixed = 17, kPerResult = 44;  // zxid, flags and framing; a Stat and counts in varints
  size_t bytes = kFixed + kPerResult + outcome.result.path.size();
  for (const OpResult& result : outcome.results) bytes += kPerResult + result.path.size();
  return bytes;
}

std::string_view PathOf(const Operation& operation) { return PathOfAny(operation); }
std::string_view PathOf(const statemachine::Operation& operation) { return PathOfAny(operation); }

void FillReply(const statemachine::Outcome& outcome, Reply* reply) {
  reply->zxid = outcome.zxid;
  reply->error = ToErrorCode(outcome.error);
  if (outcome.error == Error::kReplyLost) reply->effect = Effect::kMayHaveBeenDone;
  if (outcome.error == Error::kLimitExceeded)
    reply->message = "this client has reached its limit of ephemeral znodes; delete some or have the limit raised";
  reply->result = outcome.result;
  reply->results = outcome.results;
  reply->succeeded = outcome.succeeded;
  reply->repeated = outcome.repeated;
}

}  // namespace synod::service
