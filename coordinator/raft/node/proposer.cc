#include "coordinator/raft/node/proposer.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"
#include "coordinator/raft/node/roster_view.h"

namespace synod::node {
namespace {

// A batch of this size gains nothing from waiting.
constexpr uint64_t kLargeBatchBytes = 16 << 10;

void LogOlderRelease(ServerId server, uint32_t supported, uint32_t needed) {
  SLOG_WARN_LIMITED(
      "a request needs state-machine version {}, but server {} runs an older release that supports version {}; upgrade "
      "it",
      needed, ServerNumber(server), supported);
}

}  // namespace

Proposer::Proposer(Options options, Dependencies dependencies)
    : options_(std::move(options)), deps_(std::move(dependencies)), proposals_(options_.queue_bytes_max) {}

// The log clock is monotonic, so a jump of the wall clock expires nothing.
interfaces::BatchTimes Proposer::Times() const {
  const absl::Duration elapsed = deps_.clock->Monotonic() - log_clock_since_;
  interfaces::BatchTimes times;
  times.log_clock_us = log_clock_base_us_ + static_cast<uint64_t>(absl::ToInt64Microseconds(elapsed));
  times.wall_ms = deps_.clock->WallMillis();
  return times;
}

bool Proposer::CheckRoom(size_t bytes) {
  if (proposals_.HasRoom(bytes)) return true;
  refused_ = true;
  return false;
}

bool Proposer::TakeDrained() {
  return proposals_.bytes() * 2 < options_.queue_bytes_max && std::exchange(refused_, false);
}

void Proposer::Enqueue(std::string command) { proposals_.Push(ServerId(0), std::move(command)); }

void Proposer::Admit(const consensus::Core& core, ServerId from, std::string command, interfaces::Shortage shortage) {
  SYNOD_CHECK(own_term_applied_);
  interfaces::StateMachine& state_machine = *deps_.state_machine;
  const size_t received = command.size();
  command = state_machine.AdmitCommand(std::move(command), shortage);
  if (!RaiseVersion(core.configuration(), command))
    command = state_machine.AdmitCommand(std::move(command), interfaces::Shortage::kVersion);
  // A refusal is shorter than the command for which the follower spent its credit.
  if (from != ServerId(0) && command.size() < received) proposals_.Refund(from, received - command.size());
  proposals_.Push(from, std::move(command));
}

// Returns whether the command may be queued next. The first command that needs a version raises it, so a
// rollback works until then. Every server must support it, also one that lost its disk and is not a member for the
// moment: it must not return to a log that it cannot read. Only a server that is down and that the command replaces is
// not asked, or a dead machine could never be replaced (M9).
bool Proposer::RaiseVersion(const consensus::Configuration& configuration, const std::string& command) {
  const uint32_t version = deps_.state_machine->VersionOf(command);
  if (version <= deps_.state_machine->version_in_force() || version <= version_proposed_) return true;
  if (version > deps_.state_machine->version_known()) return false;
  std::set<ServerId> others;
  const RosterView listed = RosterView::Of(deps_.state_machine->EncodedRoster(), options_.seeds);
  for (const Seed& seed : listed.servers) others.insert(seed.server);
  for (const Seed& seed : listed.target) others.insert(seed.server);
  for (const consensus::Member& member : configuration.members) others.insert(member.identity.server);
  others.erase(options_.self);
  for (const ServerId server : deps_.state_machine->ServersReplacedBy(command)) {
    if (!deps_.peers->connected().contains(server)) others.erase(server);
  }
  for (const ServerId server : others) {
    const std::optional<uint32_t> supported = deps_.peers->SupportedVersion(server);
    if (!supported) return false;
    if (*supported < version) {
      LogOlderRelease(server, *supported, version);
      return false;
    }
  }
  version_proposed_ = version;
  SLOG_INFO("raising the state machine version to {}; releases that do not support it cannot read this log", version);
  proposals_.Push(ServerId(0), deps_.make_raise_version(version));
  return true;
}

// The commands that arrive during a sync become one entry. With an idle disk a command is proposed at once, and so it
// is when the followers have committed everything without this server's disk (L8).
void Proposer::MaybePropose(consensus::Core& core, uint64_t unsynced_bytes) {
  SYNOD_CHECK(own_term_applied_);
  if (proposals_.empty()) return;
  const bool disk_busy = deps_.log->SyncInFlight() || deps_.log->NeedsSync();
  if (disk_busy && unsynced_bytes >= options_.queue_bytes_max) return;
  const bool followers_idle = core.commit() == core.last_index() && core.configuration().VoterCount() > 1;
  if (disk_busy && !followers_idle && proposals_.bytes() < options_.entry_bytes_max) return;
  const bool uncommitted = core.commit() < deps_.log->last_index();
  if (uncommitted && proposals_.bytes() < kLargeBatchBytes && deps_.delay->ShouldWait()) return;
  deps_.delay->OnBatchSent();
  std::vector<std::string> commands = proposals_.Pop(options_.entry_bytes_max);
  SharedBytes payload = MakeSharedBytes(interfaces::EncodeBatch(Times(), commands));
  if (core.Propose(consensus::EntryType::kCommands, std::move(payload)) != consensus::ProposeResult::kAccepted) {
    proposals_.PutBack(std::move(commands));  // leadership is being transferred
  }
  ReturnCredit(core.term());  // now, so that it shares a write with the entry
}

void Proposer::ReturnCredit(Term term) {
  for (const auto& [peer, bytes] : proposals_.TakeFreed()) {
    deps_.transport->Send(peer, interfaces::ForwardCredit{term, bytes});
  }
}

void Proposer::Flush(const consensus::Core& core) {
  if (core.role() == consensus::Role::kLeader) {
    ReturnCredit(core.term());
  } else if (core.leader() != ServerId(0) && !proposals_.empty()) {
    // The commands then share a write with the acknowledgement that follows the sync.
    if (deps_.log->SyncInFlight() && proposals_.bytes() < kLargeBatchBytes && deps_.delay->ShouldWait()) return;
    deps_.delay->OnBatchSent();
    Forward(core.leader(), core.term());
  }
}

void Proposer::Forward(ServerId leader, Term term) {
  while (!proposals_.empty() && credit_.Available(term) > 0) {
    interfaces::Forward forward;
    forward.term = term;
    forward.commands = proposals_.Pop(std::min(credit_.Available(term), options_.entry_bytes_max));
    uint64_t bytes = 0;
    for (std::string& command : forward.commands) {
      // An older leader would log a newer command unchecked, and every older server would stop at it.
      const uint32_t version = deps_.state_machine->VersionOf(command);
      if (version > deps_.state_machine->version_in_force()) {
        const std::optional<uint32_t> supported = deps_.peers->SupportedVersion(leader);
        if (supported && *supported < version) LogOlderRelease(leader, *supported, version);
        if (!supported || *supported < version)
          command = deps_.state_machine->AdmitCommand(std::move(command), interfaces::Shortage::kVersion);
      }
      bytes += command.size();
    }
    credit_.Spend(bytes);
    deps_.transport->Send(leader, std::move(forward));
  }
}

void Proposer::OnRoleChange(bool was_leader, bool is_leader) {
  version_proposed_ = 0;
  if (was_leader || is_leader) own_term_applied_ = false;
  if (was_leader && !is_leader) proposals_.Clear();
}

void Proposer::OnOwnTermApplied(Term term) {
  SYNOD_CHECK(!own_term_applied_);
  own_term_applied_ = true;
  log_clock_base_us_ = deps_.state_machine->log_clock_us();
  log_clock_since_ = deps_.clock->Monotonic();
  proposals_.Clear();
  for (const auto& [peer, hello] : deps_.peers->connected()) GrantInitialCredit(peer, term);
}

void Proposer::GrantInitialCredit(ServerId peer, Term term) {
  SYNOD_CHECK(own_term_applied_);
  deps_.transport->Send(peer, interfaces::ForwardCredit{term, options_.forward_credit_bytes});
}

bool Proposer::TakeResubmit(const consensus::Core& core) {
  const ServerId leader = core.leader();
  if (leader == ServerId(0)) return false;
  const bool local = leader == options_.self;
  if (local ? !own_term_applied_ : !deps_.peers->connected().contains(leader)) return false;
  const std::tuple<Term, ServerId, uint64_t> target(core.term(), leader,
                                                    local ? 0 : deps_.peers->ConnectionNumber(leader));
  if (target == resubmitted_to_) return false;
  resubmitted_to_ = target;
  if (!local) proposals_.Clear();
  return true;
}

}  // namespace synod::node
