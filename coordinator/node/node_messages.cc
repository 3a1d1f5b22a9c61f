// What peers say, and what is forwarded to them.
#include <algorithm>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"
#include "coordinator/node/node.h"

namespace synod::node {

void Node::OnPeerMessage(const consensus::Identity& from, interfaces::PeerMessage message) {
  if (!core_ || fatal_) return;
  std::visit([&](auto&& m) { Handle(from, std::move(m)); }, std::move(message));
}

void Node::Handle(const consensus::Identity& from, consensus::Message message) {
  if (message.from != from) return;  // who speaks is who shook hands
  if (message.type == consensus::MessageType::kAppend && message.term >= core_->term()) leader_heard_ = Now();
  core_->Step(std::move(message));
  ScheduleDrain();
}

void Node::Handle(const consensus::Identity& from, interfaces::Forward forward) {
  // Meant for a leader of another time: its sender hears of the new one and submits again.
  if (!LeadingAndCaughtUp() || forward.term != core_->term()) return;
  const interfaces::Shortage shortage = ShortOf();
  for (std::string& command : forward.commands) Admit(from.server, std::move(command), shortage);
  ScheduleDrain();
}

void Node::Handle(const consensus::Identity& from, interfaces::ForwardCredit credit) {
  if (from.server != leader() && credit.term < core_->term()) return;
  credit_.Grant(credit.term, credit.bytes);
  ScheduleDrain();
}

void Node::Handle(const consensus::Identity& from, interfaces::ServiceMessage message) {
  deps_.observer->OnServiceMessage(from.server, message.bytes);
}

void Node::SendService(ServerId to, std::string bytes) {
  if (to != self()) {
    deps_.transport->Send(to, interfaces::ServiceMessage{std::move(bytes)});
    return;
  }
  deps_.loop->Post([this, bytes = std::move(bytes), alive = std::weak_ptr<bool>(alive_)] {
    if (alive.lock()) deps_.observer->OnServiceMessage(self(), bytes);
  });
}

void Node::FlushForwards() {
  ServerId leader = core_->leader();
  if (leader.value() == 0 || leader == self()) return;
  Term term = core_->term();
  while (!proposals_.empty() && credit_.Available(term) > 0) {
    interfaces::Forward forward;
    forward.term = term;
    forward.commands = proposals_.Pop(std::min(credit_.Available(term), config_.entry_bytes_max));
    uint64_t bytes = 0;
    for (std::string& command : forward.commands) {
      // L6: an older leader would log a newer command unchecked, and every older server would stop at it.
      const uint32_t version = deps_.state_machine->VersionOf(command);
      if (version > deps_.state_machine->version_in_force()) {
        const auto known = versions_known_.find(leader);
        if (known == versions_known_.end() || known->second < version)
          command = deps_.state_machine->AdmitCommand(std::move(command), interfaces::Shortage::kVersion);
      }
      bytes += command.size();
    }
    credit_.Spend(bytes);
    deps_.transport->Send(leader, std::move(forward));
  }
}

void Node::GrantCredits() {
  if (!leading()) return;
  for (const auto& [peer, bytes] : proposals_.TakeFreed()) {
    deps_.transport->Send(peer, interfaces::ForwardCredit{core_->term(), bytes});
  }
}

// S2: once per leader and connection to it, everything unanswered goes again.
void Node::MaybeResubmit() {
  ServerId to = leader();
  if (to.value() == 0) return;
  if (to == self() ? !own_term_applied_ : !peers_.contains(to)) return;
  auto target = std::make_tuple(core_->term(), to, to == self() ? 0 : connections_made_[to]);
  if (target == resubmitted_to_) return;
  resubmitted_to_ = target;
  if (to != self()) proposals_.Clear();
  deps_.observer->OnResubmit();
  ScheduleDrain();
}

void Node::MaybeRepair() {
  const std::optional<interfaces::RepairRequest> request = repairer_.Tick(Now(), *core_, core_->Status());
  if (!request) return;
  // A read may fail once and succeed the next time.
  if (const auto own = deps_.log->ReadRecord(request->index, request->term); own.ok()) {
    SLOG_WARN("record {} can be read again", request->index.value());
    core_->EntryRepaired(*own, core_->TermAt(request->index - 1).value_or(Term(0)));
    return repairer_.Mended();
  }
  for (const auto& [peer, hello] : peers_) deps_.transport->Send(peer, *request);
}

void Node::Handle(const consensus::Identity& from, interfaces::RepairRequest request) {
  Drain();  // a cut that only the core knows of would pair a record with a term of another branch
  if (fatal_) return;
  interfaces::RepairReply reply;
  reply.index = request.index;
  reply.snapshot_index = snapshot_index_;
  absl::StatusOr<consensus::Entry> entry = deps_.log->ReadRecord(request.index, request.term);
  // Unknown only for the first retained record, which the snapshot covers. Without it the asker would write its guess
  // into the mended record, and believe it from then on.
  const std::optional<Term> previous_term = core_->TermAt(request.index - 1);
  if (entry.ok() && previous_term) {
    reply.found = true;
    reply.entry = *std::move(entry);
    reply.previous_term = *previous_term;
  } else if (request.index <= deps_.state_machine->applied_index()) {
    // The state may be its last good copy.
    snapshot_wanted_ = std::max(snapshot_wanted_, request.index);
  }
  deps_.transport->Send(from.server, std::move(reply));
}

void Node::Handle(const consensus::Identity& from, interfaces::RepairReply reply) {
  Drain();  // the same
  if (fatal_) return;
  if (repairer_.Wanted(reply) && core_->TermAt(reply.entry.index) == reply.entry.term) {
    absl::Status status = deps_.log->Repair(reply.entry, reply.previous_term);
    if (absl::IsInvalidArgument(status)) {
      SLOG_WARN("repair of record {} refused: {}", reply.index.value(), status.ToString());
      return;
    }
    if (!Durable(status)) return;
    SLOG_INFO("record {} repaired from server {}", reply.index.value(), ServerNumber(from.server));
    core_->EntryRepaired(reply.entry, reply.previous_term);
    repairer_.Mended();
    ScheduleDrain();
  } else if (repairer_.CoveredBySnapshot(reply) && !receiver_.active(Now())) {
    deps_.transport->Send(from.server, interfaces::SnapshotRequest{repairer_.wanted_index()});
  }
}

void Node::Handle(const consensus::Identity& from, interfaces::SnapshotRequest request) {
  if (request.index <= snapshot_index_) sender_.Begin(from.server, request.index, false, Now());
}

void Node::Handle(const consensus::Identity& from, interfaces::SnapshotOffer offer) {
  // A snapshot holds committed commands only, so any peer's will do (D6).
  receiver_.OnOffer(from, offer, offer.meta.index > deps_.state_machine->applied_index(), Now());
}

void Node::Handle(const consensus::Identity& from, interfaces::SnapshotData data) {
  receiver_.OnData(from, std::move(data), Now());
}

void Node::Handle(const consensus::Identity& from, interfaces::SnapshotProgress progress) {
  sender_.OnProgress(from.server, progress, Now());
}

void Node::Handle(const consensus::Identity& from, interfaces::DigestReport report) {
  versions_known_[from.server] = report.state_machine_version_known;
  if (report.disk_low) {
    low_disks_.insert(from.server);
  } else {
    low_disks_.erase(from.server);
  }
  digests_.Report(from, report);
  if (digests_.Awaited(deps_.state_machine->applied_index())) return CompareDigest();
  JudgeDigests();
}

SnapshotReceiver::Dependencies::Go Node::MayGoLive(LogIndex index) const {
  using Go = SnapshotReceiver::Dependencies::Go;
  if (index <= deps_.state_machine->applied_index()) return Go::kNever;
  return snapshotter_.running() ? Go::kNotNow : Go::kYes;
}

void Node::OnInstalled(const interfaces::SnapshotMeta& meta, std::unique_ptr<interfaces::StateLoader> state) {
  if (fatal_) return;
  Drain();  // nothing of the log as it was may be left to write
  if (fatal_) return;
  SLOG_INFO("snapshot of index {} installed", meta.index.value());
  bool keep_tail = core_->SnapshotInstalled({meta.index, meta.term, meta.configuration});
  if (!keep_tail && !Durable(deps_.log->ResetTo(meta.index, meta.term))) return;
  bytes_since_snapshot_ = 0;
  OnSnapshotDurable(meta.index);
  deps_.state_machine->Install(std::move(state), meta);
  if (digests_.Awaited(meta.index)) CompareDigest();
  if (keep_tail) CompactLog(meta);
  repairer_.Mended();
  ApplyHeld();
  ScheduleDrain();
}

}  // namespace synod::node
