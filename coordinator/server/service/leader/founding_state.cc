#include "coordinator/server/service/leader/founding_state.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "coordinator/base/status_macros.h"
#include "coordinator/server/service/leader/founding_gate.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::service {
namespace {

absl::Status ApplyFoundingEntry(const FoundingPlan& plan, statemachine::StateMachine* machine) {
  const std::pair<std::string_view, std::string> settings[] = {
      {statemachine::kMembershipSetting, plan.membership},
      {FoundingGate::kSetting, FoundingGate::Encode(plan.voters_needed, plan.fence_wait)}};
  std::vector<std::string> commands;
  for (const auto& [name, value] : settings) {
    if (machine->Setting(name).value_or("") == value) continue;
    statemachine::Command command;
    command.operation = statemachine::SetSettingOp{std::string(name), value};
    commands.push_back(statemachine::EncodeCommand(command));
  }
  interfaces::CommandBatch batch;
  batch.times = {machine->log_clock_us(), plan.wall_ms};
  batch.commands.assign(commands.begin(), commands.end());
  return machine->Apply(machine->applied_index() + 1, std::max(machine->applied_term(), Term(1)), batch);
}

// Merges the records of a map into a sorted stream.
class MergingSink final : public interfaces::RecordSink {
 public:
  MergingSink(const std::map<std::string, std::string>& records, interfaces::RecordSink* sink)
      : next_(records.begin()), end_(records.end()), sink_(sink) {}

  absl::Status Add(std::string_view key, std::string_view value) override {
    while (next_ != end_ && next_->first < key) SYNOD_RETURN_IF_ERROR(AddNext());
    return next_ != end_ && next_->first == key ? AddNext() : sink_->Add(key, value);
  }

  absl::Status Finish() {
    while (next_ != end_) SYNOD_RETURN_IF_ERROR(AddNext());
    return absl::OkStatus();
  }

 private:
  absl::Status AddNext() {
    const auto& [key, value] = *next_++;
    return sink_->Add(key, value);
  }

  std::map<std::string, std::string>::const_iterator next_, end_;
  interfaces::RecordSink* const sink_;
};

}  // namespace

absl::Status DeliverFoundingState(const FoundingState& state, interfaces::RecordSink* sink) {
  MergingSink merged(state.records, sink);
  if (state.bulk) SYNOD_RETURN_IF_ERROR(state.bulk(&merged));
  return merged.Finish();
}

absl::Status LoadFoundingState(const FoundingState& state, statemachine::StateMachine* machine) {
  std::unique_ptr<interfaces::StateLoader> loader = machine->NewLoader();
  SYNOD_RETURN_IF_ERROR(DeliverFoundingState(state, loader.get()));
  SYNOD_RETURN_IF_ERROR(loader->Finish(state.meta));
  machine->Install(std::move(loader), state.meta);
  return absl::OkStatus();
}

void UpdateFoundingState(statemachine::StateMachine* machine, FoundingState* state) {
  state->meta = machine->CloseSnapshot();
  std::vector<interfaces::SnapshotRecord> changes;
  for (bool done = false; !done;) done = machine->WriteClosed(absl::Seconds(1), &changes);
  for (interfaces::SnapshotRecord& change : changes) {
    if (change.value) {
      state->records[change.key] = *std::move(change.value);
    } else {
      state->records.erase(change.key);
    }
  }
}

absl::StatusOr<FoundingState> MakeFoundingState(FoundingState state, const FoundingPlan& plan) {
  statemachine::StateMachine machine;
  if (!state.records.empty() || state.bulk) SYNOD_RETURN_IF_ERROR(LoadFoundingState(state, &machine));
  SYNOD_RETURN_IF_ERROR(ApplyFoundingEntry(plan, &machine));
  UpdateFoundingState(&machine, &state);
  return state;
}

}  // namespace synod::service
