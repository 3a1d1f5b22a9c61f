// The parts of Node that fence a superseded ensemble (K4), an old copy of a data directory (K8) and a history that has
// diverged (D15).
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"
#include "coordinator/raft/node/history_check.h"
#include "coordinator/raft/node/node.h"

namespace synod::node {

void Node::OnLineage(EnsembleId ensemble, const interfaces::Lineage& lineage) {
  if (fatal_ || !Durable(member_.OnLineage(ensemble, lineage)) || !member_.lineage().superseded() || !core_) return;
  DropCore();
}

// As if the process had been restarted: a fenced server has no core.
void Node::DropCore() {
  const consensus::RoleChange no_leader{consensus::Role::kFollower, core_->term(), ServerId(0)};
  Stop();
  core_.reset();
  if (stop_done_) deps_.loop->Post(std::exchange(stop_done_, nullptr));
  deps_.observer->OnRoleChange(no_leader);
  barriers_.FailUnconfirmed();
}

void Node::Handle(const consensus::Identity& from, interfaces::HistoryReport report) {
  const consensus::LogEnd committed{report.committed.term, report.committed.index};
  const bool fenced = report.fenced;
  history_->OnReport(from.server, std::move(report));
  if (FenceIfDiverged() || fenced || history_->Diverged(from.server)) return;
  core_->PeerCommitted(from.server, committed);
  if (core_->HasOutput()) ScheduleDrain();
}

bool Node::FenceIfDiverged() {
  const std::optional<LogIndex> index = history_->TakeVerdict(*core_);
  if (!index) return false;
  if (deps_.mark_diverged && !Durable(deps_.mark_diverged(*index))) return true;
  diverged_at_ = *index;
  SLOG_ERROR("no longer voting or serving: {}", DivergedRefusal());
  history_->OnFenced();
  member_.UpdateHello({});
  DropCore();
  for (const ServerId peer : member_.ConnectedPeers()) deps_.observer->OnPeerDown(peer);
  return true;
}

std::string Node::DivergedRefusal() const {
  return absl::StrCat(
      "this server has committed writes that the other servers lack (found at log index ", diverged_at_.value(),
      "), probably because one of them was started from an old copy of its data. To keep their history, stop this "
      "server, run `synod-coordinator --rejoin FILE` and start it again. To keep this server's history, stop all "
      "servers, run `synod-coordinator --recover FILE` here and `--rejoin FILE` on the others, and start them");
}

bool Node::SaveHistory(bool retry) {
  std::optional<std::string> marks = deps_.save_history ? history_->TakeUnsaved(retry) : std::nullopt;
  if (!marks) return !history_->saving();
  // Raft does not need the marks, so a failure is not fatal.
  auto saved = scope_.Bind([this](bool ok) { history_->OnSaved(ok); });
  deps_.worker->Post(
      [save = deps_.save_history, marks = *std::move(marks), loop = deps_.loop, saved = std::move(saved)]() mutable {
        const absl::Status status = save(marks);
        if (!status.ok())
          SLOG_WARN_LIMITED("cannot save the history file: {}; retrying after the next snapshot", status.ToString());
        loop->Post([saved = std::move(saved), ok = status.ok()]() mutable { saved(ok); });
      });
  return false;
}

interfaces::ProbeReply Node::OnProbe() const {
  interfaces::ProbeReply reply;
  reply.ensemble = member_.ensemble();
  reply.lineage = member_.lineage();
  if (core_) reply.last = core_->Status().vote_end;
  // A leader steps down when it loses its quorum.
  const bool hears_leader = Now() - leader_heard_ < config_.tick * config_.core.election_ticks_max;
  reply.has_quorum = leading() || (leader() != ServerId(0) && hears_leader);
  return reply;
}

void Node::Handle(const consensus::Identity& from, interfaces::Acknowledged notice) {
  absl::Status status = stale_copies_.Check(from.server, notice);
  if (status.ok() || !deps_.mark_stale_copy) return;
  if (Durable(deps_.mark_stale_copy())) Fatal(std::move(status));
}

}  // namespace synod::node
