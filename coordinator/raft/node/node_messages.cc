// Passes each peer message to the part of the node that handles it.
#include <string>
#include <utility>
#include <variant>

#include "coordinator/raft/node/history_check.h"
#include "coordinator/raft/node/node.h"
#include "coordinator/raft/node/state_unloader.h"

namespace synod::node {

void Node::OnPeerMessage(const consensus::Identity& from, interfaces::PeerMessage message) {
  if (!core_ || fatal_) return;
  if (!history_->Admits(*core_, from.server, message)) {
    FenceIfDiverged();
    return;
  }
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
  for (std::string& command : forward.commands) proposer_.Admit(*core_, from.server, std::move(command), shortage);
  ScheduleDrain();
}

void Node::Handle(const consensus::Identity& from, interfaces::ForwardCredit credit) {
  if (from.server != leader() && credit.term < core_->term()) return;
  proposer_.OnCredit(credit);
  ScheduleDrain();
}

void Node::Handle(const consensus::Identity& from, interfaces::ServiceMessage message) {
  deps_.observer->OnServiceMessage(from.server, message.bytes);
}

void Node::Handle(const consensus::Identity& from, interfaces::RepairRequest request) {
  Drain();  // RepairExchange requires it
  if (fatal_ || repairs_.Answer(*core_, from.server, request, scheduler_.durable_index())) return;
  // The state may be its last good copy.
  if (request.index <= deps_.state_machine->applied_index()) scheduler_.Require(request.index);
}

void Node::Handle(const consensus::Identity& from, interfaces::RepairReply reply) {
  Drain();  // the same
  if (fatal_) return;
  const absl::StatusOr<bool> repaired = repairs_.OnReply(*core_, from.server, reply, receiver_.active(Now()));
  if (Durable(repaired.status()) && *repaired) ScheduleDrain();
}

void Node::Handle(const consensus::Identity& from, interfaces::SnapshotRequest request) {
  if (request.index <= scheduler_.durable_index()) sender_.Begin(from.server, request.index, false, Now());
}

void Node::Handle(const consensus::Identity& from, interfaces::SnapshotOffer offer) {
  Drain();  // StateUnloader requires it
  if (!fatal_) unloader_->OnOffer(*core_, from, offer, Now());
}

void Node::Handle(const consensus::Identity& from, interfaces::SnapshotData data) {
  receiver_.OnData(from, std::move(data), Now());
}

void Node::Handle(const consensus::Identity& from, interfaces::SnapshotProgress progress) {
  sender_.OnProgress(from.server, progress, Now());
}

void Node::Handle(const consensus::Identity& from, interfaces::DigestReport report) {
  peers_.OnReport(from.server, report);
  if (const auto notice = stale_copies_.TakeNotice(*core_, peers_, from)) deps_.transport->Send(from.server, *notice);
  OnDigestChange(digests_.OnReport(from, report, core_->configuration()));
}

void Node::Handle(const consensus::Identity&, const interfaces::RosterNotice& notice) { roster_.OnNotice(notice); }

void Node::Handle(const consensus::Identity& from, const interfaces::Fitness& fitness) {
  placement_.OnReport(from.server, fitness);
}

}  // namespace synod::node
