#include "coordinator/raft/transport/peer_transport.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/server_number.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/transport/dialer.h"
#include "coordinator/raft/transport/lineage_frames.h"

namespace synod::transport {
namespace {

using interfaces::PeerHello;
using interfaces::PeerMessage;

constexpr absl::Duration kHeldForAWhile = absl::Seconds(1);  // then the next dialling starts with the shortest backoff
constexpr absl::Duration kOwnNameTimeout = absl::Seconds(10);
constexpr uint64_t kLogEveryListenAttempts = 10;
constexpr int kPeerBacklog = 64;

}  // namespace

PeerTransport::PeerTransport(process::Loop* loop, const Clock* clock, Random random, PeerTransportOptions options,
                             const PeerHello& hello)
    : loop_(loop),
      clock_(clock),
      random_(random),
      options_(std::move(options)),
      incarnation_(random_.Next()),
      hello_(hello),
      resolver_(&loop->context(), options_.look_up),
      security_(loop, options_.tls, options_.limits.handshake_timeout),
      flush_queue_(loop, [](const auto& batch) {
        for (const ConnectionPtr& connection : batch) connection->Flush();
      }) {}

PeerTransport::~PeerTransport() {
  scope_.Cancel();
  for (auto& [raw, session] : sessions_) session.connection->Close();
}

absl::Status PeerTransport::Start(interfaces::TransportListener* listener) {
  SYNOD_ASSIGN_OR_RETURN(const auto own, SplitAddress(options_.listen_address));
  listen_port_ = own.second;
  asio::error_code not_numeric;
  const asio::ip::address numeric = asio::ip::make_address(own.first, not_numeric);
  if (not_numeric) {
    ListenAtName(own.first, 0);
  } else {
    SYNOD_RETURN_IF_ERROR(ListenAt(own.first, numeric));
  }
  listener_ = listener;
  for (auto& [id, peer] : peers_) ScheduleDial(id, absl::ZeroDuration());
  return absl::OkStatus();
}

absl::Status PeerTransport::ListenAt(const std::string& host, const asio::ip::address& address) {
  const net::ListenOptions options{"peer port", host, listen_port_, kPeerBacklog};
  auto accept = [this](net::AcceptedSocket socket) { OnAccepted(std::move(socket)); };
  SYNOD_ASSIGN_OR_RETURN(acceptor_, net::Acceptor::ListenOn(loop_, address, options, accept));
  return absl::OkStatus();
}

// The name of a Kubernetes pod is published some time after the pod starts, or only once it is ready.
void PeerTransport::ListenAtName(const std::string& host, uint64_t attempt) {
  auto listen = [this, host, attempt](absl::StatusOr<process::NameResolver::Endpoints> endpoints) {
    const absl::Status status = endpoints.ok() ? ListenAt(host, endpoints->front().address()) : endpoints.status();
    if (status.ok()) {
      if (attempt > 0) SLOG_INFO("listening for peers on {}", options_.listen_address);
      return;
    }
    if (attempt % kLogEveryListenAttempts == 0) {
      SLOG_WARN(
          "peer port: {}; retrying. If this persists, correct this server's server.N line or set "
          "quorumListenOnAllIPs=true",
          std::string(status.message()));
    }
    loop_->PostAfter(options_.listen_retry, scope_.Bind([this, host, attempt] { ListenAtName(host, attempt + 1); }));
  };
  resolver_.Resolve(host, listen_port_, kOwnNameTimeout, std::move(listen));
}

uint16_t PeerTransport::port() const { return acceptor_ == nullptr ? listen_port_ : acceptor_->port(); }

// ---- Dialling ----

absl::Duration PeerTransport::Backoff(ServerId id, Peer* peer) {
  absl::Duration longest = options_.backoff_min;
  for (int i = 0; i < peer->attempts && longest < options_.backoff_max; ++i) longest *= 2;
  longest = std::min(longest, options_.backoff_max);
  ++peer->attempts;
  // Half of it fixed, half drawn, so that servers that lost each other at once do not dial at once for ever.
  uint64_t us = static_cast<uint64_t>(absl::ToInt64Microseconds(longest));
  absl::Duration delay = absl::Microseconds(static_cast<int64_t>(random_.Between(us / 2, us)));
  return id > hello_.identity.server ? delay + options_.lower_id_delay : delay;
}

void PeerTransport::ScheduleDial(ServerId id, absl::Duration delay) {
  Peer& peer = peers_.at(id);
  if (peer.addresses.empty()) return loop_->Post(scope_.Bind([this] { DropUnlisted(); }));
  if (peer.live != nullptr || peer.dialled != nullptr || peer.dial_pending || listener_ == nullptr) return;
  if (id > hello_.identity.server && delay == absl::ZeroDuration()) delay = options_.lower_id_delay;
  peer.dial_pending = true;
  uint64_t dial = peer.dial = ++last_dial_;
  loop_->PostAfter(delay, scope_.Bind([this, id, dial] {
    auto found = peers_.find(id);
    if (found != peers_.end() && found->second.dial == dial) DialNow(id);
  }));
}

void PeerTransport::DialNow(ServerId id) {
  Peer& peer = peers_.at(id);
  if (peer.live != nullptr || peer.addresses.empty()) {
    peer.dial_pending = false;
    return;
  }
  peer.address = peer.addresses[peer.dials++ % peer.addresses.size()];
  auto done = [this, id, dial = peer.dial](absl::StatusOr<PeerLink> link) {
    auto found = peers_.find(id);
    if (found == peers_.end() || found->second.dial != dial) return;
    Peer& peer = found->second;
    peer.dial_pending = false;
    if (peer.live != nullptr) return;
    if (link.ok()) return Adopt(*std::move(link), /*dialled=*/true, id);
    LogConnectFailure(id, std::string(link.status().message()));
    ScheduleDial(id, Backoff(id, &peer));
  };
  DialLink(peer.address, done);
}

// ---- Handshake ----

// M6: the list may be out of date. It lacks a server that was added while this one was away or had another disk, and a
// removed server must be able to learn of its removal. CheckHandshake refuses other ensembles.
bool PeerTransport::Admits(const PeerHello& peer) const {
  const auto listed = peers_.find(peer.identity.server);
  if (listed != peers_.end() && !listed->second.addresses.empty()) return true;
  if (peer.ensemble == EnsembleId(0)) return false;
  return hello_.ensemble != EnsembleId(0) || peer.configuration.Find(hello_.identity.server) != nullptr;
}

absl::Status PeerTransport::CheckTwin(const Handshake& handshake) const {
  const consensus::Identity& fresh = handshake.hello.identity;
  const auto found = peers_.find(fresh.server);
  if (found == peers_.end() || found->second.live == nullptr) return absl::OkStatus();
  const Peer& peer = found->second;
  if (!KeepsOut(peer.origin, peer.live->silent(), handshake, hello_.configuration)) return absl::OkStatus();
  const auto describe = [](const PeerHello& hello) {
    return absl::StrFormat("%s (storage %016x)", Printable(hello.address.substr(0, 100)),
                           hello.identity.storage.value());
  };
  return absl::PermissionDeniedError(absl::StrCat("two servers have the id ", ServerNumber(fresh.server),
                                                  "; check their myid files. Refused: ", describe(handshake.hello),
                                                  ". Connected: ", describe(peer.hello)));
}

void PeerTransport::SayHello(Session* session) {
  EncodeLineage(hello_, session->connection->lane(Lane::kUrgent));
  EncodeHandshake({hello_, session->peer, incarnation_}, session->connection->lane(Lane::kUrgent));
  session->connection->Flush();
}

void PeerTransport::OnFrame(PeerConnection* connection, const Frame& frame) {
  auto found = sessions_.find(connection);
  SYNOD_CHECK(found != sessions_.end());
  Session* session = &found->second;
  if (session->phase != Session::Phase::kEstablished) return OnHandshakeFrame(session, frame);
  if (frame.kind == FrameKind::kKeepAlive) return;
  if (frame.kind == FrameKind::kHello) return OnNewHello(session, frame);
  const consensus::Identity from = session->handshake.hello.identity;
  absl::StatusOr<PeerMessage> message = DecodeMessage(frame.kind, frame.payload, from, hello_.identity.server);
  if (!message.ok()) {
    connection->Close();
    return Disconnected(connection,
                        absl::DataLossError(absl::StrCat("it sent a malformed message: ", message.status().message())));
  }
  listener_->OnPeerMessage(from, *std::move(message));
}

void PeerTransport::OnHandshakeFrame(Session* session, const Frame& frame) {
  PeerConnection* connection = session->connection.get();
  if (frame.kind == FrameKind::kHello && session->phase == Session::Phase::kExpectHello) return OnHello(session, frame);
  if (frame.kind == FrameKind::kLineage) return OnLineage(session, frame);
  if (frame.kind == FrameKind::kProbe && !session->dialled) return OnProbe(session);
  if (frame.kind == FrameKind::kReady && session->phase == Session::Phase::kExpectReady) return Established(session);
  if (frame.kind == FrameKind::kRefused && session->dialled) {
    connection->Close();
    return OnClosed(connection, absl::PermissionDeniedError(
                                    absl::StrCat("it refused the handshake: ", DecodeRefused(frame.payload))));
  }
  Refuse(connection, session->peer, absl::InvalidArgumentError("received a frame that is not part of the handshake"));
}

void PeerTransport::OnHello(Session* session, const Frame& frame) {
  PeerConnection* connection = session->connection.get();
  absl::StatusOr<Handshake> handshake = DecodeHandshake(frame.payload);
  if (!handshake.ok()) return Refuse(connection, session->peer, handshake.status());
  handshake->hello.lineage = session->lineage;
  ServerId sender = handshake->hello.identity.server;
  HandshakeView view{hello_, session->dialled ? session->peer : ServerId(0), Admits(handshake->hello)};
  // First, so that a stranger's hello does not appear in the log under a member's name.
  if (const absl::Status proof = CheckCertificate(*session, sender); !proof.ok())
    return Refuse(connection, session->peer, proof);
  absl::Status check = CheckHandshake(view, *handshake);
  if (!check.ok()) return Refuse(connection, view.sender_known ? sender : session->peer, check);
  if (const absl::Status twin = CheckTwin(*handshake); !twin.ok()) return Refuse(connection, ServerId(0), twin);
  session->handshake = *std::move(handshake);
  session->peer = sender;
  if (session->dialled) return Established(session);
  SayHello(session);
  session->phase = Session::Phase::kExpectReady;
}

void PeerTransport::Refuse(PeerConnection* connection, ServerId peer, const absl::Status& why) {
  std::string reason(why.message());
  if (peers_.contains(peer)) {
    LogConnectFailure(peer, absl::StrCat("this server refused the handshake: ", reason));
  } else {
    SLOG_WARN_LIMITED("peer port: refused a connection from {}: {}", connection->PeerName(), reason);
  }
  ConnectionPtr keep = sessions_.at(connection).connection;
  if (!sessions_.at(connection).dialled) EncodeLineage(hello_, keep->lane(Lane::kUrgent));  // it may fence the peer
  EncodeRefused(reason, keep->lane(Lane::kUrgent));
  keep->CloseAfterFlush();
  Disconnected(connection, why);
}

void PeerTransport::Established(Session* session) {
  ConnectionPtr connection = session->connection;
  ServerId id = session->peer;
  if (!Admits(session->handshake.hello)) return CloseQuietly(connection);    // taken off the list since its hello
  if (!CheckTwin(session->handshake).ok()) return CloseQuietly(connection);  // the twin was faster
  Peer& peer = peers_[id];
  ConnectionOrigin origin{session->handshake.hello.identity, session->handshake.incarnation,
                          session->dialled == (hello_.identity.server > id)};
  bool peer_restarted = false;
  if (peer.live != nullptr) {
    if (!Replaces(origin, peer.origin)) return CloseQuietly(connection);
    peer_restarted = origin.peer != peer.origin.peer || origin.incarnation != peer.origin.incarnation;
    CloseQuietly(peer.live);
  }
  if (peer.dialled != connection) CloseQuietly(peer.dialled);
  peer.dialled = nullptr;
  peer.dial_pending = false;
  peer.dial = 0;
  peer.live = connection;
  peer.origin = origin;
  peer.hello = session->handshake.hello;
  peer.since = clock_->Monotonic();
  session->phase = Session::Phase::kEstablished;
  if (session->dialled) {
    EncodeEmpty(FrameKind::kReady, connection->lane(Lane::kUrgent));
    connection->Flush();
  }
  connection->Establish();
  peer.failures.Reset();
  SLOG_INFO_LIMITED("connected to server {} at {}{}{}", ServerNumber(id),
                    session->dialled ? peer.address : connection->PeerName(), session->encrypted ? " over TLS" : "",
                    peer_restarted ? "; it has restarted" : "");
  const PeerHello hello = peer.hello;
  if (peer_restarted) listener_->OnPeerDown(id);
  listener_->OnPeerUp(hello);
}

void PeerTransport::OnNewHello(Session* session, const Frame& frame) {
  absl::StatusOr<Handshake> handshake = DecodeHandshake(frame.payload);
  const PeerHello& old = session->handshake.hello;
  if (!handshake.ok() || handshake->hello.identity != old.identity || handshake->hello.ensemble != old.ensemble) {
    ConnectionPtr keep = session->connection;
    keep->Close();
    return Disconnected(keep.get(), absl::InvalidArgumentError("it changed its identity on an open connection"));
  }
  handshake->hello.lineage = session->lineage;
  session->handshake.hello = handshake->hello;
  peers_.at(session->peer).hello = handshake->hello;
  listener_->OnPeerUp(handshake->hello);
}

// ---- Closing ----

void PeerTransport::Forget(PeerConnection* connection) {
  auto found = sessions_.find(connection);
  if (found == sessions_.end()) return;
  auto peer = peers_.find(found->second.peer);
  if (peer != peers_.end()) {
    if (peer->second.live.get() == connection) peer->second.live = nullptr;
    if (peer->second.dialled.get() == connection) peer->second.dialled = nullptr;
  }
  sessions_.erase(found);
}

void PeerTransport::OnClosed(PeerConnection* connection, const absl::Status& why) {
  auto found = sessions_.find(connection);
  if (found != sessions_.end() && found->second.phase != Session::Phase::kEstablished) {
    const std::string reason(why.message());
    if (found->second.dialled) {
      LogConnectFailure(found->second.peer, reason);
    } else if (absl::IsUnauthenticated(why)) {
      SLOG_WARN_LIMITED("peer port: closed the connection from {}: {}", connection->PeerName(), reason);
    } else if (absl::IsDataLoss(why)) {
      SLOG_WARN_LIMITED("peer port: closed the connection from {}, which is not a Synod server: {}",
                        connection->PeerName(), reason);
    } else {
      SLOG_DEBUG("peer port: no handshake from {}: {}", connection->PeerName(), reason);
    }
  }
  Disconnected(connection, why);
}

void PeerTransport::Disconnected(PeerConnection* connection, const absl::Status& why) {
  auto found = sessions_.find(connection);
  if (found == sessions_.end()) return;
  ServerId id = found->second.peer;
  const bool was_live = found->second.phase == Session::Phase::kEstablished;
  const bool was_dialled = found->second.dialled;
  ConnectionPtr keep = found->second.connection;
  Forget(connection);
  auto peer = peers_.find(id);
  if (peer == peers_.end() || (!was_live && !was_dialled)) return;
  if (was_live && !peer->second.addresses.empty()) {
    SLOG_WARN_LIMITED("lost the connection to server {}: {}; reconnecting", ServerNumber(id),
                      std::string(why.message()));
    if (clock_->Monotonic() - peer->second.since >= kHeldForAWhile) peer->second.attempts = 0;
  }
  ScheduleDial(id, Backoff(id, &peer->second));
  if (was_live) listener_->OnPeerDown(id);
}

void PeerTransport::Drop(ServerId id, const char* reason) {
  auto peer = peers_.find(id);
  if (peer == peers_.end() || peer->second.live == nullptr) return;
  SLOG_INFO("closed the connection to server {}: {}", ServerNumber(id), reason);
  CloseQuietly(peer->second.live);
  listener_->OnPeerDown(id);
}

void PeerTransport::LogConnectFailure(ServerId id, const std::string& reason) {
  auto peer = peers_.find(id);
  if (peer == peers_.end() || !peer->second.failures.Admit(reason)) return;
  SLOG_WARN_LIMITED("cannot connect to server {} at {}: {}; retrying", ServerNumber(id), peer->second.address, reason);
}

// ---- Transport ----

void PeerTransport::FlushLater(const ConnectionPtr& connection) {
  const auto& pending = flush_queue_.pending();
  if (std::find(pending.begin(), pending.end(), connection) == pending.end()) flush_queue_.Add(connection);
}

void PeerTransport::Send(ServerId to, PeerMessage message) {
  auto peer = peers_.find(to);
  if (peer == peers_.end() || peer->second.live == nullptr || !peer->second.live->accepting()) return;
  const ConnectionPtr& connection = peer->second.live;
  Lane lane = LaneOf(message);
  if (!EncodeMessage(std::move(message), connection->lane(lane))) {
    SLOG_ERROR_LIMITED("dropped a message to server {}: it exceeds the frame limit of {} bytes", ServerNumber(to),
                       kMaxFrameBytes);
    return;
  }
  if (connection->QueueTooLong()) {
    // It does not read, though its kernel acknowledges. What is queued is lost, as messages may be; it starts afresh
    // when it is back.
    connection->FailLater(absl::ResourceExhaustedError(
        absl::StrCat("it reads too slowly: more than ", options_.limits.max_queue_bytes, " bytes are queued")));
    return;
  }
  FlushLater(connection);
}

void PeerTransport::Flush() {
  for (const ConnectionPtr& connection : flush_queue_.pending()) connection->Flush();
}

size_t PeerTransport::QueuedBytes(ServerId to) const {
  auto peer = peers_.find(to);
  return peer == peers_.end() || peer->second.live == nullptr ? 0 : peer->second.live->queued_bytes();
}

std::vector<ServerId> PeerTransport::Up() const {
  std::vector<ServerId> up;
  for (const auto& [id, peer] : peers_) {
    if (peer.live != nullptr) up.push_back(id);
  }
  return up;
}

void PeerTransport::SetHello(const PeerHello& hello) {
  bool anew = hello.identity != hello_.identity || hello.ensemble != hello_.ensemble || hello.lineage != hello_.lineage;
  hello_ = hello;
  if (listener_ == nullptr) return;
  loop_->Post(scope_.Bind([this, anew] { anew ? Reconnect() : Resay(); }));
}

// They said what no longer holds.
void PeerTransport::AbortHandshakes() {
  std::vector<ConnectionPtr> unfinished;
  for (const auto& [raw, session] : sessions_) {
    if (session.phase != Session::Phase::kEstablished) unfinished.push_back(session.connection);
  }
  for (const ConnectionPtr& connection : unfinished) CloseQuietly(connection);
}

void PeerTransport::Reconnect() {
  AbortHandshakes();
  for (ServerId id : Ids()) {
    Drop(id, "the identity, ensemble id or lineage of this server changed; reconnecting");
    auto found = peers_.find(id);
    if (found == peers_.end()) continue;
    found->second.attempts = 0;
    ScheduleDial(id, absl::ZeroDuration());
  }
}

void PeerTransport::Resay() {
  if (hello_.ensemble == EnsembleId(0)) {
    AbortHandshakes();
    for (ServerId id : Ids()) ScheduleDial(id, absl::ZeroDuration());
  }
  for (const auto& [id, peer] : peers_) {
    // Only formation and guests look at the rest of a hello.
    if (peer.live == nullptr || (hello_.ensemble != EnsembleId(0) && peer.hello.ensemble != EnsembleId(0))) continue;
    EncodeHandshake({hello_, id, incarnation_}, peer.live->lane(Lane::kUrgent));
    FlushLater(peer.live);
  }
}

std::vector<ServerId> PeerTransport::Ids() const {
  std::vector<ServerId> ids;
  for (const auto& [id, peer] : peers_) ids.push_back(id);
  return ids;
}

void PeerTransport::CloseQuietly(ConnectionPtr connection) {
  if (connection == nullptr) return;
  connection->Close();
  Forget(connection.get());
}

void PeerTransport::SetPeers(const std::vector<std::pair<ServerId, std::string>>& addresses) {
  std::map<ServerId, std::vector<std::string>> listed;
  for (const auto& [id, peer] : peers_) listed.try_emplace(id);
  for (const auto& [id, address] : addresses) {
    if (id != hello_.identity.server) listed[id].push_back(address);
  }
  for (auto& [id, list] : listed) {
    Peer& peer = peers_[id];
    if (peer.addresses != list) {
      peer.addresses = std::move(list);
      if (!peer.addresses.empty()) peer.address = peer.addresses.front();
      peer.attempts = 0;
      peer.dials = 0;
    }
    ScheduleDial(id, absl::ZeroDuration());
  }
}

void PeerTransport::DropUnlisted() {
  for (ServerId id : Ids()) {
    auto found = peers_.find(id);
    if (found == peers_.end() || !found->second.addresses.empty()) continue;
    if (found->second.live != nullptr && found->second.hello.ensemble != EnsembleId(0)) continue;
    CloseQuietly(found->second.dialled);
    Drop(id, "it was removed from the list of peers");
    // The listener, told just now, may have asked for it again.
    if (peers_.at(id).addresses.empty()) peers_.erase(id);
  }
}

}  // namespace synod::transport
