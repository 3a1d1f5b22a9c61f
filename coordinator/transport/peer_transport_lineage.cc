// How PeerTransport handles the frames of lineage_frames.h.
#include "coordinator/transport/lineage_frames.h"
#include "coordinator/transport/peer_transport.h"

namespace synod::transport {

void PeerTransport::OnLineage(Session* session, const Frame& frame) {
  const auto told = DecodeLineage(frame.payload);
  if (!told.ok()) return Refuse(session->connection.get(), session->peer, told.status());
  session->lineage = told->second;
  listener_->OnLineage(told->first, told->second);
}

void PeerTransport::OnProbe(Session* session) {
  const ConnectionPtr connection = session->connection;
  EncodeProbeReply(listener_->OnProbe(), connection->lane(Lane::kUrgent));
  connection->CloseAfterFlush();
  Disconnected(connection.get(), absl::OkStatus());
}

}  // namespace synod::transport
