#include "coordinator/raft/transport/lineage_frames.h"

#include <vector>

#include "coordinator/base/status_macros.h"

namespace synod::transport {
namespace {

ByteWriter BeginLineageFrame(FrameKind kind, EnsembleId ensemble, const interfaces::Lineage& lineage) {
  ByteWriter body;
  body.U64(0);  // header, filled in by Append
  body.U8(static_cast<uint8_t>(kind));
  body.U64(ensemble.value());
  lineage.Put(&body);
  return body;
}

void EndLineageFrame(ByteWriter* body, FrameQueue* out) {
  std::vector<FrameQueue::Piece> pieces(1);
  pieces[0].own = body->Take();
  out->Append(std::move(pieces));
}

}  // namespace

void EncodeLineage(const interfaces::PeerHello& hello, FrameQueue* out) {
  if (hello.lineage.is_default()) return;
  ByteWriter body = BeginLineageFrame(FrameKind::kLineage, hello.ensemble, hello.lineage);
  EndLineageFrame(&body, out);
}

absl::StatusOr<std::pair<EnsembleId, interfaces::Lineage>> DecodeLineage(std::string_view payload) {
  ByteReader in(payload);
  const EnsembleId ensemble(in.U64());
  const interfaces::Lineage lineage = interfaces::Lineage::Get(&in);
  if (ensemble == EnsembleId(0) || lineage.successor == ensemble) in.Fail();
  SYNOD_RETURN_IF_ERROR(in.Finish("lineage"));
  return std::pair(ensemble, lineage);
}

void EncodeProbeReply(const interfaces::ProbeReply& reply, FrameQueue* out) {
  ByteWriter body = BeginLineageFrame(FrameKind::kProbe, reply.ensemble, reply.lineage);
  body.Bool(reply.has_quorum);
  body.Varint(reply.last.term.value());
  body.Varint(reply.last.index.value());
  EndLineageFrame(&body, out);
}

absl::StatusOr<interfaces::ProbeReply> DecodeProbeReply(std::string_view payload) {
  ByteReader in(payload);
  interfaces::ProbeReply reply;
  reply.ensemble = EnsembleId(in.U64());
  reply.lineage = interfaces::Lineage::Get(&in);
  reply.has_quorum = in.U8() != 0;
  reply.last.term = Term(in.Varint());
  reply.last.index = LogIndex(in.Varint());
  SYNOD_RETURN_IF_ERROR(in.Finish("probe reply"));
  return reply;
}

}  // namespace synod::transport
