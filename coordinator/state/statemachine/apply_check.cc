#include "coordinator/state/statemachine/applier.h"
#include "coordinator/state/statemachine/limits.h"

namespace synod::statemachine {
namespace {

template <typename Field>
bool FieldMatches(Field expected, Field actual) {
  return expected == Field(-1) || expected == actual;
}

bool StatMatches(const tree::Stat& expected, const tree::Stat& actual) {
  const auto& [czxid, mzxid, pzxid, ctime_ms, mtime_ms, version, cversion, aversion, ephemeral_owner, data_length,
               num_children] = expected;
  return FieldMatches(czxid, actual.czxid) && FieldMatches(mzxid, actual.mzxid) && FieldMatches(pzxid, actual.pzxid) &&
         FieldMatches(ctime_ms, actual.ctime_ms) && FieldMatches(mtime_ms, actual.mtime_ms) &&
         FieldMatches(version, actual.version) && FieldMatches(cversion, actual.cversion) &&
         FieldMatches(aversion, actual.aversion) && FieldMatches(ephemeral_owner, actual.ephemeral_owner) &&
         FieldMatches(data_length, actual.data_length) && FieldMatches(num_children, actual.num_children);
}

}  // namespace

// Protocol sheet 11.5; alone as well (gRPC).
tree::Error Applier::Apply(const CheckOp& op, OpResult* result) {
  if (IsTooLarge(op.path)) return tree::Error::kTooLarge;
  return state_->tree->Check(context_.caller, op.path, op.version, &result->stat);
}

tree::Error Applier::Apply(const CheckNotExistsOp& op, OpResult*) {
  if (IsTooLarge(op.path)) return tree::Error::kTooLarge;
  tree::Stat stat;
  const tree::Error error = state_->tree->Check(context_.caller, op.path, op.version, &stat);
  if (error == tree::Error::kNoNode || error == tree::Error::kBadVersion) return tree::Error::kOk;
  return error == tree::Error::kOk ? tree::Error::kNodeExists : error;
}

tree::Error Applier::Apply(const CheckStatOp& op, OpResult*) {
  if (IsTooLarge(op.path)) return tree::Error::kTooLarge;
  tree::Stat stat;
  const tree::Error error = state_->tree->Check(context_.caller, op.path, op.version, &stat);
  if (error != tree::Error::kOk) return error;
  return StatMatches(op.stat, stat) ? tree::Error::kOk : tree::Error::kBadVersion;
}

}  // namespace synod::statemachine
