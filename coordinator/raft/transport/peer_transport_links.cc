// How PeerTransport gets from a socket to a connection that carries frames, and checks its certificate (A7).
#include <algorithm>
#include <utility>

#include "coordinator/base/log.h"
#include "coordinator/raft/transport/dialer.h"
#include "coordinator/raft/transport/peer_transport.h"

namespace synod::transport {

void PeerTransport::OnAccepted(net::AcceptedSocket socket) {
  if (Strangers() >= options_.max_strangers) {
    SLOG_WARN_LIMITED("peer port: refused a connection from {}: {} others have not completed their handshake",
                      socket.peer().address().to_string(), options_.max_strangers);
    return;
  }
  std::unique_ptr<net::ByteStream> stream = net::MakeTcpStream(&loop_->context(), std::move(socket));
  if (stream == nullptr) return;
  std::string name = stream->PeerName();
  security_.Accept(std::move(stream), [this, name = std::move(name)](absl::StatusOr<PeerLink> link) {
    if (link.ok()) return Adopt(*std::move(link), /*dialled=*/false, ServerId(0));
    const std::string reason(link.status().message());
    if (absl::IsUnauthenticated(link.status())) {
      SLOG_WARN_LIMITED("peer port: the TLS handshake with {} failed: {}", name, reason);
    } else {
      SLOG_DEBUG("peer port: no handshake from {}: {}", name, reason);
    }
  });
}

size_t PeerTransport::Strangers() const {
  const auto is_stranger = [](const auto& item) {
    return !item.second.dialled && item.second.phase != Session::Phase::kEstablished;
  };
  return security_.pending() + static_cast<size_t>(std::count_if(sessions_.begin(), sessions_.end(), is_stranger));
}

void PeerTransport::DialLink(const std::string& address, PeerSecurity::Done done) {
  auto connected = [this, address,
                    done = std::move(done)](absl::StatusOr<std::unique_ptr<net::ByteStream>> stream) mutable {
    if (!stream.ok()) return done(stream.status());
    security_.Connect(*std::move(stream), address, std::move(done));
  };
  Dial(&loop_->context(), &resolver_, address, options_.connect_timeout, scope_.Bind(std::move(connected)));
}

void PeerTransport::Adopt(PeerLink link, bool dialled, ServerId peer) {
  PeerConnection::Owner* owner = this;
  auto connection = std::make_shared<PeerConnection>(&loop_->context(), std::move(link.stream), options_.limits, owner);
  Session& session = sessions_[connection.get()];
  session.connection = connection;
  session.dialled = dialled;
  session.peer = peer;
  session.encrypted = link.encrypted;
  session.unmatched = std::move(link.unmatched);
  if (dialled) {
    peers_.at(peer).dialled = connection;
    SayHello(&session);
  }
  connection->Start(link.received);
}

absl::Status PeerTransport::CheckCertificate(const Session& session, ServerId claimed) const {
  if (!session.unmatched) return absl::OkStatus();
  const auto peer = peers_.find(claimed);
  return security_.CheckServer(*session.unmatched, claimed,
                               peer == peers_.end() ? std::vector<std::string>() : peer->second.addresses);
}

bool PeerTransport::IsSomeServer(const Session& session) const {
  const auto matches = [&](const auto& entry) {
    return entry.first != hello_.identity.server && CheckCertificate(session, entry.first).ok();
  };
  const auto& configured = security_.configured();
  return !session.unmatched || std::any_of(peers_.begin(), peers_.end(), matches) ||
         std::any_of(configured.begin(), configured.end(), matches);
}

}  // namespace synod::transport
