#include "coordinator/raft/node/repair_exchange.h"

#include <optional>
#include <string>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"

namespace synod::node {

void RepairExchange::Tick(absl::Duration now, consensus::Core& core) {
  const std::optional<interfaces::RepairRequest> request = repairer_.Tick(now, core, core.Status());
  if (!request) return;
  // A read may fail once and succeed the next time.
  if (const auto own = log_->ReadRecord(request->index, request->term); own.ok()) {
    SLOG_WARN_LIMITED("log entry {} is readable again after a failed read; check the disk", request->index.value());
    core.EntryRepaired(*own, core.TermAt(request->index - 1).value_or(Term(0)));
    return repairer_.Mended();
  }
  if (std::exchange(last_logged_, request->index) != request->index) {
    SLOG_WARN_LIMITED("log entry {} is damaged; this server cannot become leader until it has fetched it from a peer",
                      request->index.value());
  }
  for (const auto& [peer, hello] : peers_->connected()) transport_->Send(peer, *request);
}

bool RepairExchange::Answer(const consensus::Core& core, ServerId from, const interfaces::RepairRequest& request,
                            LogIndex snapshot_index) {
  interfaces::RepairReply reply;
  reply.index = request.index;
  reply.snapshot_index = snapshot_index;
  absl::StatusOr<consensus::Entry> entry = log_->ReadRecord(request.index, request.term);
  // Unknown only for the first retained entry, which the snapshot covers. Without it the peer would write a guessed
  // term into the repaired record and trust it from then on.
  const std::optional<Term> previous_term = core.TermAt(request.index - 1);
  const bool found = entry.ok() && previous_term.has_value();
  if (found) {
    reply.found = true;
    reply.entry = *std::move(entry);
    reply.previous_term = *previous_term;
  }
  transport_->Send(from, std::move(reply));
  return found;
}

absl::StatusOr<bool> RepairExchange::OnReply(consensus::Core& core, ServerId from, const interfaces::RepairReply& reply,
                                             bool receiving_snapshot) {
  if (!repairer_.Wanted(reply) || core.TermAt(reply.entry.index) != reply.entry.term) {
    if (repairer_.CoveredBySnapshot(reply) && !receiving_snapshot) {
      transport_->Send(from, interfaces::SnapshotRequest{repairer_.wanted_index()});
    }
    return false;
  }
  const absl::Status status = log_->Repair(reply.entry, reply.previous_term);
  if (absl::IsInvalidArgument(status)) {
    SLOG_WARN_LIMITED("rejected the copy of log entry {} from server {}: {}", reply.index.value(), ServerNumber(from),
                      std::string(status.message()));
    return false;
  }
  if (!status.ok()) return status;
  SLOG_INFO_LIMITED("repaired log entry {} with the copy from server {}", reply.index.value(), ServerNumber(from));
  core.EntryRepaired(reply.entry, reply.previous_term);
  repairer_.Mended();
  return true;
}

}  // namespace synod::node
