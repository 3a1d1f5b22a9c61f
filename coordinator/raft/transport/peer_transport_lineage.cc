// How PeerTransport handles the frames of lineage_frames.h.
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/raft/transport/lineage_frames.h"
#include "coordinator/raft/transport/peer_transport.h"

namespace synod::transport {

void PeerTransport::OnLineage(Session* session, const Frame& frame) {
  const auto told = DecodeLineage(frame.payload);
  if (!told.ok()) return Refuse(session->connection.get(), session->peer, told.status());
  session->lineage = told->second;
  // Checked only once for a stranger, who could otherwise stall the loop by repeating this frame. The hello that
  // follows is refused, with the reason.
  session->foreign_certificate = session->foreign_certificate || !IsSomeServer(*session);
  if (!session->foreign_certificate) listener_->OnLineage(told->first, told->second);
}

void PeerTransport::OnProbe(Session* session) {
  const ConnectionPtr connection = session->connection;
  if (IsSomeServer(*session)) {
    EncodeProbeReply(listener_->OnProbe(), connection->lane(Lane::kUrgent));
  } else {
    const std::string reason = "the certificate '" + Printable(session->unmatched->subject.substr(0, 100)) +
                               "' does not match the host name of any other server";
    SLOG_WARN_LIMITED("peer port: refused a probe from {}: {}", connection->PeerName(), reason);
    EncodeRefused(reason, connection->lane(Lane::kUrgent));
  }
  connection->CloseAfterFlush();
  Disconnected(connection.get(), absl::OkStatus());
}

}  // namespace synod::transport
