#include "coordinator/server/service/write_encoder.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "coordinator/base/log.h"
#include "coordinator/server/service/existing_znodes.h"
#include "coordinator/server/service/system_znodes.h"
#include "coordinator/state/statemachine/command_codec.h"
#include "coordinator/state/statemachine/ephemeral_counts.h"
#include "coordinator/state/statemachine/external_acls.h"
#include "coordinator/state/statemachine/limits.h"

namespace synod::service {
namespace {

bool MayCreateEphemeral(const Operation& operation) {
  if (const auto* create = std::get_if<CreateOp>(&operation)) return statemachine::IsEphemeral(create->mode);
  return std::holds_alternative<MultiOp>(operation) || std::holds_alternative<TxnOp>(operation);
}

}  // namespace

std::optional<tree::Error> WriteEncoder::Validate(const Operation& operation, const access::IdentitySet& caller,
                                                  Limit* limit) {
  if (std::optional<tree::Error> refusal = RefusalOf(operation, deps_.config.max_data_bytes)) return refusal;
  *limit = CreatesTooDeep(operation, deps_.state.tree())
               ? Limit::kPathDepth
               : SystemZnodeLimit(operation, caller, deps_.config.policy, deps_.state, &record_limit_);
  return *limit == Limit::kNone ? std::nullopt : std::optional(ErrorOfLimit(*limit));
}

std::string WriteEncoder::EncodeForSession(const ActiveSession& session, Sequence sequence, Operation& operation,
                                           bool exempt, Limit* limit) {
  const ReplicatedSession* replicated = session.if_replicated();
  SYNOD_CHECK(replicated != nullptr);
  command_.session = session.id;
  command_.generation = replicated->generation;
  command_.sequence = sequence;
  command_.confirmed_below = replicated->unconfirmed.confirmed_below();
  command_.identities.clear();  // the state machine has the session's identities
  if (exempt && MayCreateEphemeral(operation)) command_.identities.push_back(statemachine::ExemptMark());  // L15
  command_.max_data_bytes = deps_.config.max_data_bytes;
  command_.origin = {};
  // The session may have ended already; then the command fails whatever its version.
  const sessions::Session* stored = deps_.state.sessions().Find(session.id);
  const access::IdentitySet& identities =
      deps_.state.identities().Get(stored == nullptr ? access::kNoIdentities : stored->identities());
  const access::IdentitySet& caller = replicated->proved.empty() ? identities : replicated->proved;
  if (const std::optional<tree::Error> refusal = Validate(operation, caller, limit)) {
    ++deps_.metrics.counters().refused_writes;
    if (*refusal == tree::Error::kAuthFailed) ++deps_.metrics.counters().auth_failed;
    command_.operation = statemachine::RefusedOp{*refusal};
    command_.version = 1;
  } else {
    SetOperation(std::move(operation), identities, limit);
    // Only for ClickHouse. Brokers send such multis too and bear the refusal, and an upgrade alone raises no version.
    if (stored != nullptr && !stored->native() && deps_.state.version_in_force() < statemachine::kKeepExistingVersion &&
        NeedsKeepExistingVersion(command_.operation, caller, deps_.state)) {
      command_.version = statemachine::kKeepExistingVersion;
      *limit = Limit::kKeepExistingVersion;
    }
  }
  return statemachine::EncodeCommand(command_);
}

std::string WriteEncoder::EncodeForCall(const statemachine::Origin& origin, const access::IdentitySet& identities,
                                        Operation&& operation, Limit* limit) {
  command_.session = SessionId(0);
  command_.generation = OwnerGeneration(0);
  command_.sequence = Sequence(0);
  command_.confirmed_below = Sequence(0);
  command_.identities = identities;
  // Only a command without a session carries its own identities.
  if (ReclaimsSystemZnode(operation, identities, deps_.config.policy))
    access::Insert({"super", ""}, &command_.identities);
  command_.max_data_bytes = deps_.config.max_data_bytes;
  command_.origin = origin;
  SetOperation(std::move(operation), identities, limit);
  return statemachine::EncodeCommand(command_);
}

// L6: the node raises the version for a command that needs it, or logs kTooLarge in its place.
void WriteEncoder::SetOperation(Operation&& operation, const access::IdentitySet& caller, Limit* limit) {
  const bool enables_keeper = std::holds_alternative<EnableKeeperWrites>(operation);
  command_.operation = ToCommandOperation(std::move(operation));
  command_.version = enables_keeper ? KeeperVersionFor(caller, deps_.state)
                                    : statemachine::VersionNeeded(command_.operation, deps_.config.max_data_bytes);
  const uint32_t in_force = deps_.state.version_in_force();
  // A server without TLS or SASL leaves the version low, so the ACL is invalid, as in ZooKeeper without the provider.
  const bool external = (deps_.config.external_acls || in_force >= statemachine::kExternalAclVersion) &&
                        statemachine::HasExternalAcl(command_.operation, caller);
  if (external) command_.version = std::max(command_.version, statemachine::kExternalAclVersion);
  if (command_.version <= in_force) return;
  if (command_.version == statemachine::kKeeperVersion) {
    *limit = Limit::kKeeperVersion;
  } else if (enables_keeper) {
    *limit = Limit::kKeepExistingVersion;
  } else {
    *limit = external ? Limit::kExternalAclVersion : Limit::kVersion;
  }
}

void ExplainRefusal(Limit limit, Reply* reply) {
  // A multi that was executed has results, even if it failed.
  if (limit == Limit::kNone || reply->error != ToErrorCode(ErrorOfLimit(limit)) || !reply->results.empty()) return;
  reply->message = Explain(limit);
  if (limit == Limit::kKeepExistingVersion)
    reply->error = ToErrorCode(tree::Error::kNoAuth);  // as without that version
  SLOG_WARN_LIMITED("refused a write: {}", reply->message);
}

}  // namespace synod::service
