// Applying committed entries, and the reads that wait for them.
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/consensus/quorum.h"
#include "coordinator/node/node.h"

namespace synod::node {

void Node::Apply(const consensus::Entry& entry) {
  interfaces::StateMachine& state_machine = *deps_.state_machine;
  bytes_since_snapshot_ += entry.payload->size();
  switch (entry.type) {
    case consensus::EntryType::kCommands: {
      absl::StatusOr<interfaces::CommandBatch> batch = interfaces::DecodeBatch(*entry.payload);
      // L6: what cannot be read is never skipped.
      absl::Status status = batch.ok() ? state_machine.Apply(entry.index, entry.term, *batch) : batch.status();
      if (!status.ok()) return Fatal(std::move(status));
      break;
    }
    case consensus::EntryType::kConfiguration:  // the core keeps it
    case consensus::EntryType::kNoop:
      state_machine.Skip(entry.index, entry.term);
      break;
  }
  if (leading() && !own_term_applied_ && entry.term == core_->term()) OnOwnTermApplied();
  if (entry.index.value() % config_.digest_every == 0 || writes_stopped_ || digests_.Awaited(entry.index))
    CompareDigest();
}

// From here on the log holds everything that earlier leaders acknowledged, applied: the clock can go on from it, and
// commands be taken.
void Node::OnOwnTermApplied() {
  own_term_applied_ = true;
  log_clock_base_us_ = deps_.state_machine->log_clock_us();
  log_clock_since_ = Now();
  proposals_.Clear();
  for (const auto& [peer, hello] : peers_) {
    deps_.transport->Send(peer, interfaces::ForwardCredit{core_->term(), config_.forward_credit_bytes});
  }
  MaybeResubmit();
}

// L5. Monotonic, so a wall clock that jumps makes nothing fall due.
interfaces::BatchTimes Node::Times() const {
  interfaces::BatchTimes times;
  times.log_clock_us = log_clock_base_us_ + static_cast<uint64_t>(absl::ToInt64Microseconds(Now() - log_clock_since_));
  times.wall_ms = deps_.clock->WallMillis();
  return times;
}

interfaces::Shortage Node::ShortOf() const {
  if (config_.memory_limit_bytes != 0 && deps_.state_machine->memory_bytes() > config_.memory_limit_bytes)
    return interfaces::Shortage::kMemory;
  return MajorityHasRoom() ? interfaces::Shortage::kNone : interfaces::Shortage::kDisk;
}

// One full disk is no reason for all to refuse growth; with a majority full, what is taken now might be the last.
bool Node::MajorityHasRoom() const {
  if (!DiskLow() && low_disks_.empty()) return true;
  if (!core_) return !DiskLow();
  const consensus::Configuration& configuration = core_->configuration();
  size_t roomy = 0;
  for (const consensus::Member& member : configuration.members) {
    const ServerId server = member.identity.server;
    const bool has_room = server == self() ? !DiskLow() : peers_.contains(server) && !low_disks_.contains(server);
    if (member.role == consensus::MemberRole::kVoter && has_room) ++roomy;
  }
  return roomy >= consensus::Majority(configuration.VoterCount());
}

SubmitResult Node::Submit(std::string command) {
  if (fatal_ || !proposals_.HasRoom(command.size())) {
    full_told_ = true;
    return SubmitResult::kFull;
  }
  if (LeadingAndCaughtUp()) {
    Admit(ServerId(0), std::move(command), ShortOf());
  } else {
    proposals_.Push(ServerId(0), std::move(command));
  }
  ScheduleDrain();
  return SubmitResult::kQueued;
}

// L6: the version is raised by the first command that needs it, so that a rollback works until then.
void Node::Admit(ServerId from, std::string command, interfaces::Shortage shortage) {
  interfaces::StateMachine& state_machine = *deps_.state_machine;
  const size_t received = command.size();
  command = state_machine.AdmitCommand(std::move(command), shortage);
  if (!RaiseVersion(state_machine.VersionOf(command)))
    command = state_machine.AdmitCommand(std::move(command), interfaces::Shortage::kVersion);
  // L11: a refusal is shorter than the command for which the follower spent its credit.
  if (from != ServerId(0) && command.size() < received) proposals_.Refund(from, received - command.size());
  proposals_.Push(from, std::move(command));
}

void Node::ReadBarrier(absl::AnyInvocable<void(bool)> done) {
  if (!core_ || fatal_) {
    deps_.loop->Post([done = std::move(done)]() mutable { done(false); });
    return;
  }
  reads_.emplace(core_->RequestRead(), std::move(done));
  ScheduleDrain();
}

void Node::OnRead(const consensus::ReadReady& ready) {
  auto it = reads_.find(ready.id);
  if (it == reads_.end()) return;
  absl::AnyInvocable<void(bool)> done = std::move(it->second);
  reads_.erase(it);
  if (ready.failed) {
    done(false);
  } else {
    barriers_.emplace(ready.index, std::move(done));
  }
}

void Node::ReleaseBarriers() {
  LogIndex applied = deps_.state_machine->applied_index();
  while (!barriers_.empty() && barriers_.begin()->first <= applied) {
    absl::AnyInvocable<void(bool)> done = std::move(barriers_.begin()->second);
    barriers_.erase(barriers_.begin());
    done(true);
  }
}

// The rounds of a lost leadership answer themselves (the core fails them); barriers whose index was confirmed stay
// valid.
void Node::FailBarriers() {
  std::map<uint64_t, absl::AnyInvocable<void(bool)>> reads = std::exchange(reads_, {});
  for (auto& [id, done] : reads) done(false);
}

}  // namespace synod::node
