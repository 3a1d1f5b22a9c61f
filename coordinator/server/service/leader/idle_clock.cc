#include "coordinator/server/service/leader/idle_clock.h"

#include <string>

namespace synod::service {
namespace {

uint64_t AfterLogInterval(uint64_t log_clock_us) {
  return log_clock_us + static_cast<uint64_t>(absl::ToInt64Microseconds(IdleClock::kLogInterval));
}

}  // namespace

IdleClock::IdleClock(const Options& options, const statemachine::StateMachine* state)
    : state_(state),
      removes_unused_(options.container_unused > absl::ZeroDuration()),
      emptied_(options.container_idle),
      unused_(options.container_unused) {}

void IdleClock::BeginLeading() {
  emptied_.Load(Saved(kEmptiedSetting));
  unused_.Load(Saved(kUnusedSetting));
  next_proposal_us_ = 0;
}

tree::AgingZnodes IdleClock::Aging() const {
  tree::AgingZnodes aging = state_->tree().Aging();
  if (!removes_unused_) aging.last_unused = Zxid(0);
  return aging;
}

tree::IdleBounds IdleClock::Advance(uint64_t log_clock_us) {
  const tree::AgingZnodes aging = Aging();
  emptied_.Observe(aging.last_emptied, log_clock_us);
  unused_.Observe(aging.last_unused, log_clock_us);
  return {log_clock_us, emptied_.DueThrough(log_clock_us),
          removes_unused_ ? unused_.DueThrough(log_clock_us) : Zxid(0)};
}

std::vector<statemachine::Operation> IdleClock::TakeOperations(uint64_t log_clock_us) {
  std::vector<statemachine::Operation> operations;
  const tree::AgingZnodes aging = Aging();
  const bool has_emptied = aging.last_emptied != Zxid(0);
  const bool has_unused = aging.last_unused != Zxid(0);
  if (log_clock_us < next_proposal_us_ || (aging.ttl_znodes == 0 && !has_emptied && !has_unused)) return operations;
  if (has_emptied && emptied_.IsAheadOf(Saved(kEmptiedSetting)))
    operations.emplace_back(statemachine::SetSettingOp{std::string(kEmptiedSetting), emptied_.Encode()});
  if (has_unused && unused_.IsAheadOf(Saved(kUnusedSetting)))
    operations.emplace_back(statemachine::SetSettingOp{std::string(kUnusedSetting), unused_.Encode()});
  // Every entry carries the clock, and a sync changes nothing else.
  if (operations.empty() && log_clock_us >= AfterLogInterval(state_->log_clock_us()))
    operations.emplace_back(statemachine::SyncOp{"/"});
  if (!operations.empty()) next_proposal_us_ = AfterLogInterval(log_clock_us);
  return operations;
}

std::vector<statemachine::Operation> IdleClock::TakeResets(uint64_t log_clock_us) {
  std::vector<statemachine::Operation> operations;
  if (log_clock_us < next_proposal_us_) return operations;
  for (const std::string_view setting : {kEmptiedSetting, kUnusedSetting}) {
    if (!Saved(setting).empty()) operations.emplace_back(statemachine::SetSettingOp{std::string(setting), ""});
  }
  if (!operations.empty()) next_proposal_us_ = AfterLogInterval(log_clock_us);
  return operations;
}

}  // namespace synod::service
