#include "coordinator/server/service/leader/liveness_exchange.h"

#include <utility>

#include "absl/status/statusor.h"
#include "coordinator/base/log.h"
#include "coordinator/base/server_number.h"

namespace synod::service {

void LivenessExchange::OnMessage(ServerId from, const std::string& bytes) {
  if (!deps_.leader.running()) return;
  if (const absl::Status status = Dispatch(from, bytes); !status.ok()) {
    SLOG_WARN_LIMITED("ignoring an invalid liveness message from server {}: {}", ServerNumber(from), status.ToString());
  }
}

absl::Status LivenessExchange::Dispatch(ServerId from, const std::string& bytes) {
  const absl::StatusOr<LivenessKind> kind = PeekLivenessKind(bytes);
  if (!kind.ok()) return kind.status();
  if (*kind == LivenessKind::kReport) {
    absl::StatusOr<LivenessReport> report = DecodeReport(bytes);
    if (!report.ok()) return report.status();
    deps_.leader_tasks.OnReport(from, *std::move(report));
  } else {
    const absl::StatusOr<LivenessAck> ack = DecodeAck(bytes);
    if (!ack.ok()) return ack.status();
    OnAck(from, *ack);
  }
  return absl::OkStatus();
}

void LivenessExchange::OnAck(ServerId from, const LivenessAck& ack) {
  if (from != deps_.leader.node().leader()) return;
  pongs_.clear();
  deps_.liveness.OnAck(ack, &pongs_);
  for (const Liveness::Pong& pong : pongs_) {
    if (ClientConnection* connection = deps_.connections.FindBySession(pong.session)) {
      deps_.pipeline.OnPingConfirmed(*connection, pong.ping);
    }
  }
  deps_.leader.ReportLiveness(deps_.clock.Monotonic());  // an urgent report may have waited for this acknowledgement
}

void LivenessExchange::CloseUnacknowledged(absl::Duration now) {
  for (SessionId session : deps_.liveness.Overdue(now)) {
    if (ClientConnection* connection = deps_.connections.FindBySession(session)) {
      deps_.lifecycle.Close(*connection, CloseReason::kNoQuorum,
                            "no leader acknowledged the session's heartbeats in time; connect to another server");
    }
  }
}

}  // namespace synod::service
