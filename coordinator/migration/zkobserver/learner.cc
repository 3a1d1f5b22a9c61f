#include "coordinator/migration/zkobserver/learner.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/migration/zkdata/snapshot.h"

namespace synod::zkobserver {
namespace {

using zkdata::ZxidText;

constexpr int32_t kProtocolVersion = 0x10000;
constexpr int32_t kSyncOpcode = 9;
// Closing a session with many ephemerals makes a transaction far above jute.maxbuffer.
constexpr int32_t kMaxPacketBytes = 1 << 30;
constexpr size_t kPacketPieceBytes = 1 << 20;

absl::Status Unexpected(PacketType type) {
  return absl::InternalError(absl::StrCat("the leader sent an unexpected packet of type ", static_cast<int>(type)));
}

absl::Status NotContinued(const std::string& source_has, int64_t mirrored) {
  return absl::DataLossError(absl::StrCat("the source's history ", source_has, ", but the mirror is at ",
                                          ZxidText(mirrored), ". It is another ensemble, or it has lost transactions"));
}

}  // namespace

std::string EncodePacket(PacketType type, int64_t zxid, std::optional<std::string_view> data) {
  std::string packet =
      Int(static_cast<int32_t>(type)) + Long(zxid) + Int(data ? static_cast<int32_t>(data->size()) : -1);
  if (data) packet += *data;
  return packet + Int(-1);  // no credentials
}

Learner::Learner(const ObserverOptions* options, SourceServer peer, Stream* stream, History* history, Deliver deliver)
    : options_(*options),
      peer_(std::move(peer)),
      stream_(*stream),
      history_(*history),
      deliver_(std::move(deliver)),
      servers_(history->servers) {}

absl::Status Learner::Fatal(absl::Status status) {
  fatal_ = true;
  return status;
}

absl::Status Learner::Greet() {
  // Epoch 0: a leader that is starting would adopt a higher one for good.
  SYNOD_RETURN_IF_ERROR(
      stream_.Write(EncodePacket(PacketType::kObserverInfo, 0, Long(options_.id) + Int(kProtocolVersion) + Long(0))));
  char reply[24];
  SYNOD_RETURN_IF_ERROR(stream_.Read(reply, 4));
  if (tls::LooksLikeTls({reply, 4})) {
    return absl::UnauthenticatedError(
        "it requires quorum TLS; give a zoo.cfg with sslQuorum and the ssl.quorum.* keys");
  }
  absl::Status foreign = absl::InvalidArgumentError("it does not speak ZooKeeper's quorum protocol");
  if (IntAt(reply) != static_cast<int32_t>(PacketType::kLeaderInfo)) return foreign;
  SYNOD_RETURN_IF_ERROR(stream_.Read(reply + 4, sizeof reply - 4));
  epoch_ = EpochOf(LongAt(reply + 4));
  if (IntAt(reply + 12) != 4 || epoch_ < 0) return foreign;
  const int64_t known = std::max(history_.epoch, EpochOf(history_.zxid.value_or(0)));
  if (epoch_ < known) {
    return absl::FailedPreconditionError(absl::StrCat("it leads epoch ", epoch_, ", but the mirror has reached epoch ",
                                                      known, ". It is a deposed leader or another ensemble"));
  }
  return absl::OkStatus();
}

absl::StatusOr<Learner::Packet> Learner::ReadPacket() {
  char head[16];
  SYNOD_RETURN_IF_ERROR(stream_.Read(head, sizeof head));
  Packet packet{static_cast<PacketType>(IntAt(head)), LongAt(head + 4), {}};
  const int32_t size = IntAt(head + 12);
  if (size < -1 || size > kMaxPacketBytes) {
    return absl::InternalError(absl::StrCat("the leader sent a packet of ", size, " bytes"));
  }
  // In pieces, so that a wrong length alone takes no memory.
  for (size_t left = static_cast<size_t>(std::max(size, 0)); left > 0;) {
    const size_t piece = std::min(left, kPacketPieceBytes), at = packet.data.size();
    packet.data.resize(at + piece);
    SYNOD_RETURN_IF_ERROR(stream_.Read(packet.data.data() + at, piece));
    left -= piece;
  }
  SYNOD_RETURN_IF_ERROR(stream_.Read(head, 4));
  if (IntAt(head) > 0) return absl::InternalError("the leader sent a packet with credentials");
  return packet;
}

absl::Status Learner::Synchronize() {
  const bool wants_diff = history_.zxid.has_value() && !history_.needs_snapshot;
  // Current epoch -1: this answer does not count towards the leader's quorum.
  SYNOD_RETURN_IF_ERROR(stream_.Write(EncodePacket(PacketType::kAckEpoch, wants_diff ? *history_.zxid : -1, Int(-1))));
  SYNOD_ASSIGN_OR_RETURN(const Packet first, ReadPacket());
  if (first.type == PacketType::kSnap) {
    SYNOD_RETURN_IF_ERROR(ReadSnapshot(first.zxid));
  } else if (first.type == PacketType::kDiff && wants_diff) {
    last_ = history_.zxid;
  } else {
    return first.type == PacketType::kTrunc && wants_diff ? OnTrunc(first.zxid) : Unexpected(first.type);
  }
  while (!attached_) SYNOD_RETURN_IF_ERROR(Step());
  return absl::OkStatus();
}

absl::Status Learner::ReadSnapshot(int64_t zxid) {
  got_snapshot_ = true;
  SYNOD_ASSIGN_OR_RETURN(
      image_, zkdata::ReadSnapshotBody([this](char* buffer, size_t size) { return stream_.Read(buffer, size); }));
  const std::string expected = Int(10) + "BenWasHere";
  std::string signature(expected.size(), '\0');
  SYNOD_RETURN_IF_ERROR(stream_.Read(signature.data(), signature.size()));
  if (signature != expected) return absl::InternalError("the leader's snapshot does not end with its signature");
  snapshot_zxid_ = zxid;
  image_->set_zxid(zxid);
  return absl::OkStatus();
}

absl::Status Learner::OnTrunc(int64_t zxid) {
  const int64_t mirrored = *history_.zxid;
  if (mirrored != EpochStart(EpochOf(mirrored))) return Fatal(NotContinued("ends at " + ZxidText(zxid), mirrored));
  // No transaction has such a zxid, and 3.4 takes it for one that it lacks.
  history_.needs_snapshot = true;
  return absl::UnavailableError(absl::StrCat("the leader cannot continue from ", ZxidText(mirrored)));
}

absl::Status Learner::Step() {
  SYNOD_ASSIGN_OR_RETURN(Packet packet, ReadPacket());
  switch (packet.type) {
    case PacketType::kProposal:
      if (proposal_) break;
      proposal_ = std::move(packet);
      return absl::OkStatus();
    case PacketType::kCommit:
    case PacketType::kCommitAndActivate:
      if (!proposal_ || proposal_->zxid != packet.zxid) break;
      return OnCommit(packet.zxid, std::exchange(proposal_, std::nullopt)->data);
    case PacketType::kInform:
      return OnCommit(packet.zxid, packet.data);
    case PacketType::kInformAndActivate:
      return OnReconfig(packet);
    case PacketType::kNewLeader:
      if (acknowledged_) break;
      // The id is checked first: with a voter's id, this ACK would count as that voter's.
      SYNOD_RETURN_IF_ERROR(OnConfiguration(packet.data));
      acknowledged_ = true;
      return stream_.Write(EncodePacket(PacketType::kAck, packet.zxid));
    case PacketType::kUpToDate:
      if (!acknowledged_ || attached_) break;
      return OnUpToDate();
    case PacketType::kPing:
      return OnPing(packet.zxid);
    case PacketType::kSync:
      if (unanswered_.empty()) break;
      return OnSync();
    default:
      break;
  }
  return Unexpected(packet.type);
}

absl::Status Learner::OnCommit(int64_t zxid, std::string_view payload) {
  // 3.4 sends a transaction twice if it is both in its list of commits and still being applied.
  if (!attached_ && last_ && zxid <= *last_) return absl::OkStatus();
  const bool follows_snapshot = image_ && last_.value_or(0) <= snapshot_zxid_ &&
                                (zxid <= snapshot_zxid_ || zkdata::Follows(snapshot_zxid_, zxid));
  if (!follows_snapshot && !(last_ && zkdata::Follows(*last_, zxid))) {
    if (!attached_) history_.needs_snapshot = true;
    return absl::InternalError(absl::StrCat("the leader sent transaction ", ZxidText(zxid), " after ",
                                            ZxidText(last_.value_or(snapshot_zxid_))));
  }
  absl::StatusOr<zkdata::Txn> txn = zkdata::ParseTxn(payload);
  if (txn.ok() && txn->zxid != zxid) txn = absl::DataLossError("its header has another zxid");
  if (!txn.ok()) {
    return Fatal(absl::UnimplementedError(
        absl::StrCat("cannot read the source's transaction ", ZxidText(zxid), ": ", txn.status().message())));
  }
  last_ = zxid;
  const size_t bytes = payload.size() + sizeof(zkdata::Txn) + txn->parts.size() * sizeof(zkdata::TxnPart);
  if (attached_) {
    Commits commits;
    commits.txns.push_back(*std::move(txn));
    history_.leader_zxid = std::max(history_.leader_zxid, zxid);
    SYNOD_RETURN_IF_ERROR(deliver_(std::move(commits), bytes));
    history_.zxid = zxid;
  } else if (image_) {
    digest_ = zxid >= snapshot_zxid_ ? txn->digest : std::nullopt;
    image_->Apply(*std::move(txn), nullptr);
  } else {
    diff_.txns.push_back(*std::move(txn));
    diff_bytes_ += bytes;
    if (diff_bytes_ > options_.buffer_bytes) {
      history_.needs_snapshot = true;
      return absl::ResourceExhaustedError("the missed transactions do not fit into the buffer");
    }
  }
  return absl::OkStatus();
}

absl::Status Learner::OnReconfig(const Packet& packet) {
  if (packet.data.size() < 8) return Unexpected(packet.type);
  const std::string_view payload = std::string_view(packet.data).substr(8);  // after the designated leader
  if (const absl::StatusOr<zkdata::Txn> txn = zkdata::ParseTxn(payload); txn.ok() && txn->parts.size() == 1) {
    SYNOD_RETURN_IF_ERROR(OnConfiguration(txn->parts[0].data.value_or("")));
  }
  return OnCommit(packet.zxid, payload);
}

absl::Status Learner::OnConfiguration(std::string_view text) {
  absl::StatusOr<std::vector<SourceServer>> servers = ParseConfiguration(text, peer_.host);
  if (!servers.ok()) return Fatal(servers.status());
  for (const SourceServer& server : *servers) {
    if (server.id != options_.id) continue;
    return Fatal(absl::InvalidArgumentError(
        absl::StrCat("the observer id is that of ", ServerName(server), "; choose another with --observer-id")));
  }
  if (!servers->empty()) servers_ = *std::move(servers);
  if (attached_) history_.servers = servers_;
  return absl::OkStatus();
}

SourceServer Learner::IdentifyLeader() const {
  std::vector<SourceServer> same_port;
  for (const SourceServer& server : servers_) {
    if (server.quorum_port != peer_.quorum_port) continue;
    if (server.host == peer_.host) return server;
    same_port.push_back(server);
  }
  return same_port.size() == 1 ? same_port[0] : peer_;
}

// 3.4 queues NEWLEADER before it writes the snapshot, so the tree is settled only here.
absl::Status Learner::OnUpToDate() {
  if (image_ && history_.zxid && image_->zxid() < *history_.zxid) {
    if (*history_.zxid != EpochStart(EpochOf(*history_.zxid))) {
      return Fatal(NotContinued("ends at " + ZxidText(image_->zxid()), *history_.zxid));
    }
    image_->set_zxid(*history_.zxid);
  }
  const int64_t zxid = image_ ? image_->zxid() : *history_.zxid;
  history_.servers = servers_;
  history_.leader_zxid = image_ ? zxid : *last_;
  if (image_) last_ = zxid;
  SYNOD_RETURN_IF_ERROR(
      deliver_(Attached{IdentifyLeader(), servers_, epoch_, std::exchange(image_, std::nullopt), digest_}, 0));
  history_.zxid = zxid;
  history_.epoch = epoch_;
  history_.needs_snapshot = false;
  attached_ = true;
  if (!diff_.txns.empty()) SYNOD_RETURN_IF_ERROR(deliver_(std::move(diff_), diff_bytes_));
  history_.zxid = last_;
  return absl::OkStatus();
}

absl::Status Learner::OnPing(int64_t zxid) {
  // The leader expects the ACK of NEWLEADER before anything else.
  if (!acknowledged_) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(SendPing(zxid));
  if (attached_) history_.leader_zxid = std::max(history_.leader_zxid, zxid);
  for (const uint64_t request : std::exchange(awaiting_ping_, {})) {
    SYNOD_RETURN_IF_ERROR(deliver_(Synced{request, zxid}, 0));
  }
  return absl::OkStatus();
}

// In several packets if need be: the leader drops a learner that sends more than jute.maxbuffer in one.
absl::Status Learner::SendPing(int64_t zxid) {
  constexpr size_t kPieceBytes = 4096 * (sizeof(int64_t) + sizeof(int32_t));
  std::string packets;
  for (size_t at = 0; at == 0 || at < ping_answer_.size(); at += kPieceBytes) {
    packets += EncodePacket(PacketType::kPing, zxid, std::string_view(ping_answer_).substr(at, kPieceBytes));
  }
  return stream_.Write(packets);
}

absl::Status Learner::OnSync() {
  const SyncRequest request = unanswered_.front();
  unanswered_.pop_front();
  if (!request.await_ping) return deliver_(Synced{request.number, 0}, 0);
  awaiting_ping_.push_back(request.number);
  return absl::OkStatus();
}

absl::Status Learner::RequestSync(uint64_t request, bool await_ping) {
  unanswered_.push_back({request, await_ping});
  const std::string body = Long(0) + Int(static_cast<int32_t>(request)) + Int(kSyncOpcode) + Int(1) + "/";
  return stream_.Write(EncodePacket(PacketType::kRequest, -1, body));
}

absl::Status Learner::KeepAlive(const zkdata::Image::Sessions& sessions) {
  ping_answer_.clear();
  for (const auto& [id, timeout_ms] : sessions) ping_answer_ += Long(id) + Int(timeout_ms);
  if (!attached_ || sessions.empty()) return absl::OkStatus();
  return SendPing(history_.leader_zxid);
}

}  // namespace synod::zkobserver
