// K8: what an import needs besides creating znodes.
#include <algorithm>
#include <string>

#include "coordinator/state/statemachine/applier.h"
#include "coordinator/state/statemachine/clock_floor.h"
#include "coordinator/state/statemachine/limits.h"

namespace synod::statemachine {
namespace {

// Leaves room below 2^31 for more children and for the gap of a restore.
constexpr uint32_t kMaxRaisedSequence = 2'000'000'000;

}  // namespace

tree::Error Applier::Apply(const RaiseSequenceOp& op, OpResult* result) {
  if (IsTooLarge(op.path)) return tree::Error::kTooLarge;
  if (op.next > kMaxRaisedSequence) return tree::Error::kBadArguments;
  return state_->tree->RaiseSequence(context_, op.path, op.next, &result->stat);
}

tree::Error Applier::Apply(const SetStatOp& op, OpResult* result) {
  if (IsTooLarge(op.path)) return tree::Error::kTooLarge;
  if (op.next_sequence > kMaxImportedSequence) return tree::Error::kBadArguments;
  // Anybody has ADMIN on an open znode, and one number close to 2^31 leaves no room for the gap of a restore (K7).
  const int64_t highest = std::max<int64_t>({op.version, op.aversion, static_cast<int64_t>(op.next_sequence)});
  if (highest > kMaxRaisedSequence && !context_.caller.bypass()) return tree::Error::kNoAuth;
  const tree::SettableStat wanted{op.ctime_ms, op.mtime_ms,      op.version,
                                  op.aversion, op.next_sequence, op.keep_higher_sequence};
  return state_->tree->SetStat(context_, op.path, op.if_mzxid, wanted, &result->stat);
}

tree::Error Applier::Apply(const JumpZxidOp&, OpResult*) { return JumpZxid(Zxid(0)); }

tree::Error Applier::Apply(const RaiseZxidOp& op, OpResult*) {
  if (op.above < Zxid(0) || op.above > kMaxImportedZxid) return tree::Error::kBadArguments;
  // Anybody has ADMIN on an open "/", and restores (K5) and brokers (K13) rely on a zxid below the clock floor.
  const Zxid harmless = std::max(state_->counters.zxid, ClockFloor(context_.wall_ms));
  if (op.above >= harmless && !context_.caller.bypass()) return tree::Error::kNoAuth;
  return JumpZxid(op.above + 1);
}

// The target is absolute and bounded, so no client can use up the zxids.
tree::Error Applier::JumpZxid(Zxid at_least) {
  AclId acl;
  bool admin = false;
  if (state_->tree->GetAcl(context_.caller, "/", &acl, &admin, nullptr) != tree::Error::kOk || !admin)
    return tree::Error::kNoAuth;
  const Zxid floor = ClockFloor(context_.wall_ms);
  if (floor > kMaxFloor) return tree::Error::kBadArguments;
  Counters& counters = state_->counters;
  counters.zxid = std::max({counters.zxid, floor, at_least});
  counters.next_session = std::max(counters.next_session, SessionId(counters.zxid.value() + 1));
  outcome_.zxid = counters.zxid;
  state_->SetSetting(std::string(kHistoryFloorSetting), std::to_string(counters.zxid.value()));
  return tree::Error::kOk;
}

}  // namespace synod::statemachine
