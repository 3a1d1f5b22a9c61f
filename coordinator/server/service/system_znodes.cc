#include "coordinator/server/service/system_znodes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <type_traits>
#include <variant>
#include <vector>

#include "coordinator/base/quota_format.h"
#include "coordinator/base/znode_path.h"
#include "coordinator/server/backup_records/record.h"
#include "coordinator/server/service/watches/past_events.h"

namespace synod::service {
namespace {

constexpr std::string_view kReservedRoot = "/zookeeper";

bool IsOfBackupRecords(std::string_view path) { return IsAtOrBelow(path, backup_records::kRootPath); }

// The visitor returns the rule that forbids the operation.
class SystemZnodeRules {
 public:
  SystemZnodeRules(const access::IdentitySet& caller, const access::Policy& policy,
                   const statemachine::StateMachine& state, BackupRecordLimit* record_limit)
      : caller_(caller), policy_(policy), state_(state), record_limit_(*record_limit) {}

  template <typename Op>
  Limit operator()(const Op& op) const {
    if constexpr (std::is_same_v<Op, MultiOp>) {
      return OfAll(op.ops);
    } else if constexpr (std::is_same_v<Op, TxnOp>) {
      for (const Compare& compare : op.compares) {
        if (const Limit limit = OfRead(compare.path); limit != Limit::kNone) return limit;
      }
      return std::max(OfAll(op.then_ops), OfAll(op.else_ops));
    } else if constexpr (statemachine::CheckOperation<Op>) {
      return OfRead(op.path);
    } else if constexpr (std::is_same_v<Op, JumpZxidOp> || std::is_same_v<Op, RaiseZxidOp>) {
      return OfAdministration("/");
    } else if constexpr (std::is_same_v<Op, SetAclOp> || std::is_same_v<Op, SetStatOp> ||
                         std::is_same_v<Op, RaiseSequenceOp>) {
      return OfAdministration(op.path);
    } else if constexpr (statemachine::TreeOperation<Op>) {
      if (!op.path.starts_with(kReservedRoot)) return Limit::kNone;
      if (IsOfBackupRecords(op.path)) return OfBackupRecords(op);
      const bool quota = GuardsQuotas(policy_) && op.path != kQuotaRoot && IsAtOrBelow(op.path, kQuotaRoot);
      return quota ? Require(kQuotaRoot, Limit::kQuotas) : Limit::kNone;
    } else {
      return Limit::kNone;
    }
  }

 private:
  Limit OfAll(const std::vector<TreeOp>& ops) const {
    for (const TreeOp& op : ops) {
      if (const Limit limit = std::visit(*this, op); limit != Limit::kNone) return limit;
    }
    return Limit::kNone;
  }

  Limit OfRead(std::string_view path) const {
    return IsQuotaReadDenied(path, caller_, policy_, state_) ? Limit::kPrivateQuota : Limit::kNone;
  }

  template <typename Op>
  Limit OfBackupRecords(const Op& op) const {
    const Limit limit = Require(backup_records::kRootPath, Limit::kBackupRecords);
    return limit == Limit::kNone || IsOpenToCaller(op) ? Limit::kNone : limit;
  }

  // The record of a backup of topics is protected as well as the znodes of its brokers. No quota covers it, so its
  // size and number are limited here.
  template <typename Op>
  bool IsOpenToCaller(const Op& op) const {
    constexpr bool kCreates = std::is_same_v<Op, CreateOp>;
    if constexpr (kCreates) {
      // What is created must stay, and stay open, or it would keep others from recording.
      if (op.mode != statemachine::CreateMode::kPersistent || op.acl.has_value()) return false;
      if (op.path == backup_records::kRootPath) return op.data.value_or("").empty();
    }
    if constexpr (requires { op.data; }) {
      if (op.data.has_value() && op.data->size() > backup_records::kEncodedBytesMax) return false;
    }
    if (ParentPath(op.path) != backup_records::kRootPath) return false;
    const std::optional<backup_records::Subject> subject = backup_records::SubjectOf(BaseName(op.path));
    if (!subject.has_value() || !subject->topics || !MayChangeBrokersUnder(subject->chroot)) return false;
    return !kCreates || record_limit_.Admit(BaseName(op.path), *subject, state_.tree());
  }

  bool MayChangeBrokersUnder(const std::string& chroot) const {
    AclId id;
    return state_.tree().GetAcl(access::Caller::Unrestricted(), chroot + "/brokers/ids", &id, nullptr, nullptr) ==
               tree::Error::kOk &&
           state_.CallerOf(caller_).Allows(id, access::kCreate);
  }

  // Until adminUsers is set, whoever secures an ensemble restricts "/" as an ordinary client, as in ZooKeeper.
  Limit OfAdministration(std::string_view path) const {
    if (IsOfBackupRecords(path)) return Require(backup_records::kRootPath, Limit::kBackupRecords);
    if (!GuardsQuotas(policy_)) return Limit::kNone;
    if (path == "/") return policy_.admin_users.empty() ? Limit::kNone : Require(path, Limit::kSystemAcl);
    if (path == kReservedRoot) return Require(path, Limit::kSystemAcl);
    return IsAtOrBelow(path, kQuotaRoot) ? Require(kQuotaRoot, Limit::kQuotas) : Limit::kNone;
  }

  // Passes administrators, and callers to whom an entry other than world:anyone grants ADMIN on the system znode.
  Limit Require(std::string_view path, Limit otherwise) const {
    if (state_.CallerOf(caller_).bypass() || policy_.IsAdministrator(caller_)) return Limit::kNone;
    AclId id;
    if (state_.tree().GetAcl(access::Caller::Unrestricted(), path, &id, nullptr, nullptr) != tree::Error::kOk)
      return otherwise;
    access::Acl named = state_.acls().Get(id);
    std::erase_if(named, [](const access::AclEntry& entry) { return entry.scheme == "world"; });
    return !named.empty() && access::Grants(named, caller_, access::kAdmin) ? Limit::kNone : otherwise;
  }

  const access::IdentitySet& caller_;
  const access::Policy& policy_;
  const statemachine::StateMachine& state_;
  BackupRecordLimit& record_limit_;
};

// The topmost quota znode above `path` whose children the caller may not learn; empty if there is none.
std::string_view UnlistableQuotaAbove(std::string_view path, const access::Caller& caller, const tree::DataTree& tree) {
  if (!IsAtOrBelow(path, kQuotaRoot)) return {};
  for (size_t slash = path.find('/', kQuotaRoot.size()); slash != std::string_view::npos;
       slash = path.find('/', slash + 1)) {
    if (IsQuotaOfUnreadable(path.substr(0, slash), caller, tree)) return path.substr(0, slash);
  }
  return {};
}

}  // namespace

Limit SystemZnodeLimit(const Operation& operation, const access::IdentitySet& caller, const access::Policy& policy,
                       const statemachine::StateMachine& state, BackupRecordLimit* record_limit) {
  return std::visit(SystemZnodeRules(caller, policy, state, record_limit), operation);
}

bool ReclaimsSystemZnode(const Operation& operation, const access::IdentitySet& caller, const access::Policy& policy) {
  const auto reclaims = []<typename Op>(const Op& op) {
    if constexpr (std::is_same_v<Op, SetAclOp>) {
      return op.path == "/" || op.path == kReservedRoot || IsAtOrBelow(op.path, kQuotaRoot) ||
             IsOfBackupRecords(op.path);
    } else if constexpr (statemachine::TreeOperation<Op>) {
      return IsOfBackupRecords(op.path);
    } else {
      return false;
    }
  };
  return std::visit(reclaims, operation) && policy.IsAdministrator(caller);
}

bool IsQuotaOfUnreadable(std::string_view path, const access::Caller& caller, const tree::DataTree& tree) {
  if (!IsAtOrBelow(path, kQuotaRoot)) return false;
  if (BaseName(path) == kLimitsName || BaseName(path) == kUsageName) path = ParentPath(path);
  std::string_view subject = path == kQuotaRoot ? "/" : path.substr(kQuotaRoot.size());
  while (subject != "/" && !tree.Has(subject)) subject = ParentPath(subject);
  return tree.Exists(caller, subject, nullptr) == tree::Error::kNoAuth;
}

// A missing znode is reported as missing, because tools look for a quota on every ancestor of a path.
bool IsQuotaReadDenied(std::string_view path, const access::IdentitySet& caller, const access::Policy& policy,
                       const statemachine::StateMachine& state) {
  return IsAtOrBelow(path, kQuotaRoot) && GuardsQuotas(policy) && state.tree().Has(path) &&
         IsQuotaOfUnreadable(path, state.CallerOf(caller), state.tree()) && !policy.IsAdministrator(caller);
}

void SkipQuotasOfUnreadable(const access::Caller& caller, const tree::DataTree& tree, std::vector<std::string>* paths,
                            std::string* cursor) {
  constexpr std::string_view kLastName = "\uFFEF";  // the highest character that a path may have
  std::erase_if(*paths, [&](const std::string& path) { return !UnlistableQuotaAbove(path, caller, tree).empty(); });
  const std::string_view hidden = UnlistableQuotaAbove(*cursor, caller, tree);
  if (!hidden.empty()) *cursor = ChildPath(hidden, kLastName);
}

}  // namespace synod::service
