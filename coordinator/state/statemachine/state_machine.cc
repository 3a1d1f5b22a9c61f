#include "coordinator/state/statemachine/state_machine.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/roster/roster.h"
#include "coordinator/state/statemachine/admission.h"
#include "coordinator/state/statemachine/applier.h"
#include "coordinator/state/statemachine/config_node.h"
#include "coordinator/state/statemachine/state.h"

namespace synod::statemachine {
namespace {

// Taken for one record of a cut, a cold read of it included; measured: 120 ns warm.
constexpr int64_t kRecordCostNs = 1000;
// The index of a tree of this size exceeds the processor's own cache. The misses of several commands then overlap if
// their slots are requested together.
constexpr size_t kPrefetchFromNodes = 50'000;
constexpr size_t kPrefetchCommands = 16;

class Loader final : public interfaces::StateLoader {
 public:
  explicit Loader(const StateMachineOptions& options)
      : state_(std::make_unique<State>(State::ForLoading{}, options.watch_window_bytes)),
        version_known_(options.version_known) {}

  absl::Status Add(std::string_view key, std::string_view value) override { return state_->LoadRecord(key, value); }

  absl::Status Finish(const interfaces::SnapshotMeta& meta) override {
    SYNOD_RETURN_IF_ERROR(state_->FinishLoading(meta, version_known_));
    finished_ = true;
    return absl::OkStatus();
  }

  std::unique_ptr<State> Take() {
    SYNOD_CHECK(finished_) << "Install of a state that was not finished";
    return std::move(state_);
  }

 private:
  std::unique_ptr<State> state_;
  const uint32_t version_known_;
  bool finished_ = false;
};

}  // namespace

DiscardedState::DiscardedState(std::unique_ptr<State> state) : state_(std::move(state)) {}
DiscardedState::DiscardedState(std::unique_ptr<tree::DataTree> tree) : tree_(std::move(tree)) {}
DiscardedState::~DiscardedState() = default;
DiscardedState::DiscardedState(DiscardedState&&) noexcept = default;

StateMachine::StateMachine(StateMachineOptions options)
    : options_(std::move(options)),
      state_(std::make_unique<State>(options_.watch_window_bytes)),
      applier_(NewApplier()),
      admission_(std::make_unique<Admission>()) {}
StateMachine::~StateMachine() = default;

std::unique_ptr<Applier> StateMachine::NewApplier() {
  return std::make_unique<Applier>(state_.get(),
                                   ApplierOptions{.version_known = options_.version_known,
                                                  .ephemerals_per_command = options_.ephemerals_per_command});
}

const tree::DataTree& StateMachine::tree() const { return *state_->tree; }
const sessions::SessionTable& StateMachine::sessions() const { return state_->sessions; }
const access::AclTable& StateMachine::acls() const { return state_->acls; }
const access::IdentityTable& StateMachine::identities() const { return state_->identities; }
const EventWindow& StateMachine::window() const { return state_->window; }
const Settings& StateMachine::settings() const { return state_->settings(); }
access::Caller StateMachine::CallerOf(const access::IdentitySet& who) const { return state_->CallerOf(who); }

access::Caller StateMachine::CallerOf(SessionId session) const {
  const sessions::Session* found = state_->sessions.Find(session);
  return state_->CallerOf(state_->identities.Get(found == nullptr ? access::kNoIdentities : found->identities()));
}

Zxid StateMachine::last_zxid() const { return state_->counters.zxid; }
SessionId StateMachine::next_session_id() const { return state_->counters.next_session; }
uint64_t StateMachine::EphemeralsOfTenant(std::string_view tenant) const { return state_->ephemeral_counts.Of(tenant); }
void StateMachine::CheckInvariants() const {
  if (loaded()) state_->ephemeral_counts.CheckInvariants(*state_);
}
uint64_t StateMachine::ComputeDigest() const { return state_->ComputeDigest(); }
uint64_t StateMachine::log_clock_us() const { return state_->counters.log_clock_us; }
uint64_t StateMachine::digest() const { return unloaded_digest_ ? *unloaded_digest_ : state_->digest(); }
uint32_t StateMachine::digest_version() const { return kDigestVersion; }
uint32_t StateMachine::version_in_force() const { return state_->counters.version; }
size_t StateMachine::changed_records() const { return state_->changed_records(); }
size_t StateMachine::memory_bytes() const { return state_->memory_bytes(); }

std::optional<std::string_view> StateMachine::Setting(std::string_view name) const {
  auto it = state_->texts().find(name);
  if (it == state_->texts().end()) return std::nullopt;
  return it->second;
}

absl::Status StateMachine::Apply(LogIndex index, Term term, const interfaces::CommandBatch& batch) {
  SYNOD_CHECK_EQ(index, applied_index_ + 1) << "entries are applied one by one";
  SYNOD_CHECK(loaded());
  if (term != applied_term_) *admission_ = {};  // what is left of an earlier term is never applied
  uint64_t& clock = state_->counters.log_clock_us;
  clock = std::max(clock, batch.times.log_clock_us);
  const std::vector<std::string_view>& commands = batch.commands;
  const bool prefetch = commands.size() > 1 && state_->tree->node_count() >= kPrefetchFromNodes;
  for (size_t i = 0; i < commands.size(); ++i) {
    if (prefetch && i % kPrefetchCommands == 0) {
      for (size_t k = i; k < std::min(i + kPrefetchCommands, commands.size()); ++k)
        state_->tree->Prefetch(PeekPath(commands[k]));
    }
    admission_->Forget(commands[i]);  // first, as an observer may submit the next command
    SYNOD_RETURN_IF_ERROR(applier_->Apply(batch.times, commands[i], observer_));
  }
  applied_index_ = index;
  applied_term_ = term;
  return absl::OkStatus();
}

void StateMachine::Skip(LogIndex index, Term term) {
  SYNOD_CHECK_EQ(index, applied_index_ + 1) << "entries are applied one by one";
  SYNOD_CHECK(loaded());
  if (term != applied_term_) *admission_ = {};
  applied_index_ = index;
  applied_term_ = term;
}

interfaces::SnapshotMeta StateMachine::CloseSnapshot() {
  SYNOD_CHECK(loaded());
  state_->CloseChanges();
  interfaces::SnapshotMeta meta;
  meta.index = applied_index_;
  meta.term = applied_term_;
  meta.digest = state_->digest();
  meta.digest_version = kDigestVersion;
  meta.state_machine_version = state_->counters.version;
  meta.log_clock_us = state_->counters.log_clock_us;
  return meta;
}

bool StateMachine::WriteClosed(absl::Duration budget, std::vector<interfaces::SnapshotRecord>* out) {
  int64_t ns = std::max<int64_t>(absl::ToInt64Nanoseconds(budget), 1);
  return state_->WriteClosed(static_cast<size_t>(ns / kRecordCostNs), static_cast<size_t>(ns), out);
}

void StateMachine::AbandonSnapshot() { state_->ReopenChanges(); }

std::unique_ptr<interfaces::StateLoader> StateMachine::NewLoader() { return std::make_unique<Loader>(options_); }

void StateMachine::Install(std::unique_ptr<interfaces::StateLoader> loader, const interfaces::SnapshotMeta& meta) {
  std::unique_ptr<State> loaded = static_cast<Loader*>(loader.get())->Take();
  std::unique_ptr<State> old = std::exchange(state_, std::move(loaded));
  applier_ = NewApplier();
  *admission_ = {};
  applied_index_ = meta.index;
  applied_term_ = meta.term;
  unloaded_digest_.reset();
  if (options_.dispose) options_.dispose(DiscardedState(std::move(old)));
  if (observer_ != nullptr) observer_->OnInstalled();
}

void StateMachine::Unload() {
  SYNOD_CHECK(loaded());
  unloaded_digest_ = state_->digest();
  std::unique_ptr<tree::DataTree> old = std::exchange(state_->tree, std::make_unique<tree::DataTree>(&state_->acls));
  applier_ = NewApplier();
  if (options_.dispose) options_.dispose(DiscardedState(std::move(old)));
}

std::string StateMachine::AdmitCommand(std::string command, interfaces::Shortage shortage) {
  if (shortage == interfaces::Shortage::kNone) {
    admission_->EndShortage();
    return command;
  }
  if (shortage == interfaces::Shortage::kVersion) {
    admission_->Forget(command);
    return EncodeRefusalOf(command, tree::Error::kTooLarge).value_or(std::move(command));
  }
  if (admission_->Admit(*state_, command, shortage)) return command;
  const tree::Error refusal =
      shortage == interfaces::Shortage::kDisk ? tree::Error::kRefusedDisk : tree::Error::kRefusedMemory;
  return EncodeRefusalOf(command, refusal).value_or(std::move(command));
}

std::string StateMachine::EncodeChangeResult(Zxid change, ChangeResult result) const {
  Command command;
  command.operation = SettleRosterOp{change, result};
  command.version = SettleRosterOp::kTraits.version;
  return EncodeCommand(command);
}

std::vector<ServerId> StateMachine::ServersReplacedBy(std::string_view command) const {
  std::vector<ServerId> replaced;
  const absl::StatusOr<Command> decoded = DecodeCommand(command);
  const auto* change = decoded.ok() ? std::get_if<ChangeRosterOp>(&decoded->operation) : nullptr;
  // A change that is bound to fail replaces nobody.
  if (change == nullptr || change->version != ConfigNodeVersion(tree())) return replaced;
  const auto before = roster::ParseRoster(Setting(kMembershipSetting).value_or(std::string_view()));
  const auto after = roster::ParseRoster(change->target);
  if (!before.ok() || !after.ok()) return replaced;
  for (const auto& [number, line] : *before) {
    const auto kept = after->find(number);
    if (kept == after->end() || roster::PeerAddress(kept->second) != roster::PeerAddress(line)) {
      replaced.push_back(ServerWithNumber(number));
    }
  }
  return replaced;
}

}  // namespace synod::statemachine
