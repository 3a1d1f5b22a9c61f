// The frames that may precede a hello: a server's lineage (K4), and the probe of the offline commands. Pure.
#pragma once

#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/transport/message_codec.h"

namespace synod::transport {

// Appends nothing for the default lineage: earlier releases refuse the frame (M9).
void EncodeLineage(const interfaces::PeerHello& hello, FrameQueue* out);
// The sender's ensemble and lineage. DataLoss if malformed.
absl::StatusOr<std::pair<EnsembleId, interfaces::Lineage>> DecodeLineage(std::string_view payload);

// The request is an empty frame of kind kProbe.
void EncodeProbeReply(const interfaces::ProbeReply& reply, FrameQueue* out);
// DataLoss if malformed.
absl::StatusOr<interfaces::ProbeReply> DecodeProbeReply(std::string_view payload);

}  // namespace synod::transport
