// What other servers of the ensemble send: the frames of the peer protocol, and what the services tell each other in
// them.
#include <iterator>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "coordinator/base/check.h"
#include "coordinator/raft/transport/message_codec.h"
#include "coordinator/server/service/leader/liveness_codec.h"
#include "tests/fuzz/again.h"
#include "tests/fuzz/targets.h"

namespace synod::fuzz {
namespace {

using interfaces::PeerMessage;
using transport::Frame;
using transport::FrameKind;
using transport::FrameQueue;

constexpr consensus::Identity kPeer{ServerId(2), StorageId(22)};
constexpr ServerId kSelf(1);

std::string BytesOf(FrameQueue* queue) {
  std::vector<FrameQueue::Piece> pieces;
  while (!queue->empty()) queue->TakeInto(&pieces, transport::kMaxFrameBytes);
  std::string bytes;
  for (const FrameQueue::Piece& piece : pieces) bytes.append(piece.view());
  return bytes;
}

// The frame as it would come over the wire.
std::string FrameOf(PeerMessage message) {
  FrameQueue queue;
  SYNOD_CHECK(EncodeMessage(std::move(message), &queue));
  return BytesOf(&queue);
}

std::string FrameOf(const transport::Handshake& handshake) {
  FrameQueue queue;
  EncodeHandshake(handshake, &queue);
  return BytesOf(&queue);
}

// What stands in one whole frame of `kind`.
std::string_view PayloadOf(std::string_view bytes, FrameKind kind) {
  const absl::StatusOr<Frame> frame = transport::ReadFrame(bytes, transport::kMaxFrameBytes);
  SYNOD_CHECK(frame.ok()) << frame.status().ToString();
  SYNOD_CHECK(frame->kind == kind);
  SYNOD_CHECK_EQ(frame->bytes, bytes.size());
  return frame->payload;
}

// Of a connection that may send anything. All of it is left in place.
void CheckFrame(std::string_view stream) {
  const absl::StatusOr<Frame> frame = transport::ReadFrame(stream, transport::kMaxHandshakeFrameBytes);
  if (!frame.ok()) return;
  SYNOD_CHECK_LE(frame->bytes, stream.size());
  SYNOD_CHECK_LE(frame->needed, transport::kMaxHandshakeFrameBytes);
  SYNOD_CHECK(frame->bytes == 0 || frame->bytes == frame->needed);
}

void CheckLiveness(std::string_view bytes) {
  CheckCodec(bytes, service::DecodeReport, service::EncodeReport);
  CheckCodec(bytes, service::DecodeAck, service::EncodeAck);
  const absl::StatusOr<service::LivenessKind> kind = service::PeekLivenessKind(bytes);
  if (service::DecodeReport(bytes).ok()) SYNOD_CHECK(kind.ok() && *kind == service::LivenessKind::kReport);
  if (service::DecodeAck(bytes).ok()) SYNOD_CHECK(kind.ok() && *kind == service::LivenessKind::kAck);
}

void CheckMessage(FrameKind kind, std::string_view payload) {
  const auto decode = [kind](std::string_view bytes) { return DecodeMessage(kind, bytes, kPeer, kSelf); };
  CheckCodec(payload, decode, [kind](const PeerMessage& message) {
    if (const auto* service = std::get_if<interfaces::ServiceMessage>(&message)) CheckLiveness(service->bytes);
    const std::string frame = FrameOf(message);
    return std::string(PayloadOf(frame, kind));
  });
}

std::string SeedOf(std::string_view frame) { return std::string(frame.substr(transport::kFrameHeaderBytes)); }

struct Example {
  std::string name;
  PeerMessage message;
};

std::vector<Example> Examples() {
  using consensus::EntryType;
  const consensus::Configuration members = {
      {{kPeer, consensus::MemberRole::kVoter, "host2:2888"}, {{ServerId(3), StorageId(33)}, {}, "[::1]:2888"}}};
  const std::vector<consensus::Entry> entries = {
      {Term(3), LogIndex(8), EntryType::kNoop, MakeSharedBytes("")},
      {Term(3), LogIndex(9), EntryType::kCommands, MakeSharedBytes("commands")},
      {Term(3), LogIndex(10), EntryType::kConfiguration, MakeSharedBytes(members.Encode())}};
  consensus::Message append;
  append.type = consensus::MessageType::kAppend;
  append.term = Term(3);
  append.log_end = {Term(2), LogIndex(7)};
  append.commit = LogIndex(7);
  append.entries = entries;
  interfaces::SnapshotMeta meta;
  meta.index = LogIndex(10);
  meta.term = Term(3);
  meta.configuration = members;
  const service::LivenessReport report{5,
                                       6,
                                       {{SessionId(1), OwnerGeneration(1)}, {SessionId(9), OwnerGeneration(2)}},
                                       {{SessionId(4), OwnerGeneration(1)}}};
  return {
      {"append", append},
      {"forward", interfaces::Forward{Term(3), {"one", "two"}}},
      {"forward_credit", interfaces::ForwardCredit{Term(3), 1 << 20}},
      {"liveness_report", interfaces::ServiceMessage{service::EncodeReport(report)}},
      {"liveness_ack", interfaces::ServiceMessage{service::EncodeAck({5, 6, report.heard})}},
      {"repair_request", interfaces::RepairRequest{LogIndex(9), Term(3)}},
      {"repair_reply", interfaces::RepairReply{LogIndex(9), true, entries[1], Term(3), LogIndex(4)}},
      {"snapshot_offer", interfaces::SnapshotOffer{7, Term(3), meta}},
      {"snapshot_data", interfaces::SnapshotData{7, {1, "records", 0x1234, true}}},
      {"snapshot_progress", interfaces::SnapshotProgress{7, 2, interfaces::SnapshotProgress::State::kInstalled}},
      {"snapshot_request", interfaces::SnapshotRequest{LogIndex(9)}},
      {"digest_report", interfaces::DigestReport{LogIndex(9), 0x1234, 2, 1, true}},
  };
}

}  // namespace

void RunPeerMessage(const Target&, std::string_view input) {
  CheckFrame(testing::ExactBytes(input).view());
  if (input.empty()) return;
  const auto kind = static_cast<FrameKind>(static_cast<uint8_t>(input[0]));
  const std::string_view payload = input.substr(1);
  if (kind == FrameKind::kHello) {
    CheckCodec(payload, transport::DecodeHandshake, [](const transport::Handshake& handshake) {
      const std::string frame = FrameOf(handshake);
      return std::string(PayloadOf(frame, FrameKind::kHello));
    });
  } else if (kind == FrameKind::kRefused) {
    const std::string reason = transport::DecodeRefused(payload);
    SYNOD_CHECK_LE(reason.size(), payload.size());
    for (const char c : reason) SYNOD_CHECK(c >= ' ' && c <= '~') << "it goes into the log";
  } else {
    CheckMessage(kind, payload);
  }
}

std::vector<Seed> PeerMessageSeeds() {
  std::vector<Seed> seeds;
  for (Example& example : Examples()) seeds.push_back({example.name, SeedOf(FrameOf(std::move(example.message)))});
  transport::Handshake handshake;
  handshake.hello.identity = kPeer;
  handshake.hello.ensemble = EnsembleId(7);
  handshake.hello.address = "host2:2888";
  handshake.hello.configuration.members = {{kPeer, consensus::MemberRole::kVoter, "host2:2888"}};
  handshake.to = kSelf;
  seeds.push_back({"hello", SeedOf(FrameOf(handshake))});
  FrameQueue refused;
  transport::EncodeRefused("two servers have the id 2\n", &refused);
  seeds.push_back({"refused", SeedOf(BytesOf(&refused))});
  return seeds;
}

}  // namespace synod::fuzz
