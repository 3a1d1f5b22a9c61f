#include "coordinator/service/write_encoder.h"

#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/statemachine/command_codec.h"
#include "coordinator/statemachine/limits.h"

namespace synod::service {

std::optional<tree::Error> WriteEncoder::Validate(const Operation& operation, Limit* limit) const {
  if (std::optional<tree::Error> refusal = RefusalOf(operation, deps_.config.max_data_bytes)) return refusal;
  if (!CreatesTooDeep(operation, deps_.state.tree())) return std::nullopt;
  *limit = Limit::kPathDepth;
  return tree::Error::kTooLarge;
}

std::string WriteEncoder::EncodeForSession(const ActiveSession& session, Sequence sequence, Operation&& operation,
                                           Limit* limit) {
  const ReplicatedSession* replicated = session.if_replicated();
  SYNOD_CHECK(replicated != nullptr);
  command_.session = session.id;
  command_.generation = replicated->generation;
  command_.sequence = sequence;
  command_.confirmed_below = replicated->unconfirmed.confirmed_below();
  command_.identities.clear();  // the state machine has the session's identities
  command_.max_data_bytes = deps_.config.max_data_bytes;
  command_.origin = {};
  if (const std::optional<tree::Error> refusal = Validate(operation, limit)) {
    ++deps_.metrics.counters().refused_writes;
    if (*refusal == tree::Error::kAuthFailed) ++deps_.metrics.counters().auth_failed;
    command_.operation = statemachine::RefusedOp{*refusal};
    command_.version = 1;
  } else {
    SetOperation(std::move(operation), limit);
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
  command_.max_data_bytes = deps_.config.max_data_bytes;
  command_.origin = origin;
  SetOperation(std::move(operation), limit);
  return statemachine::EncodeCommand(command_);
}

// L6: the node raises the version for a command that needs it, or logs kTooLarge in its place.
void WriteEncoder::SetOperation(Operation&& operation, Limit* limit) {
  command_.operation = ToCommandOperation(std::move(operation));
  command_.version = statemachine::VersionNeeded(command_.operation, deps_.config.max_data_bytes);
  if (command_.version > deps_.state.version_in_force()) *limit = Limit::kVersion;
}

void ExplainRefusal(Limit limit, Reply* reply) {
  // A multi that was executed has results, even if it failed.
  if (limit == Limit::kNone || reply->error != ToErrorCode(tree::Error::kTooLarge) || !reply->results.empty()) return;
  reply->message = Explain(limit);
  SLOG_WARN_LIMITED("refused a write: {}", reply->message);
}

}  // namespace synod::service
