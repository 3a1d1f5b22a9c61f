// The peer port: one connection to each other server, made anew for ever (docs/internals/formats/peer_protocol.md).
//
// Both servers of a pair dial; whoever is first serves, and of two that crossed the one dialled by the higher id stays.
// The lower id waits a little before it dials, so that crossing is rare, and a restarted server, whichever it is, need
// not wait to be found.
#pragma once

#include <asio/ip/address.hpp>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/base/clock.h"
#include "coordinator/base/random.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/raft/interfaces/transport.h"
#include "coordinator/raft/transport/handshake.h"
#include "coordinator/raft/transport/peer_connection.h"
#include "coordinator/raft/transport/peer_security.h"
#include "coordinator/runtime/net/acceptor.h"
#include "coordinator/runtime/net/failure_filter.h"
#include "coordinator/runtime/net/flush_queue.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/runtime/process/name_resolver.h"

namespace synod::transport {

struct PeerTransportOptions {
  std::string listen_address;  // host:port; port 0: any free one
  ConnectionLimits limits;
  absl::Duration connect_timeout = absl::Seconds(1);
  absl::Duration backoff_min = absl::Milliseconds(10);
  absl::Duration backoff_max = absl::Milliseconds(200);
  absl::Duration lower_id_delay = absl::Milliseconds(20);
  size_t max_strangers = 64;                       // accepted connections that have not said who they are
  absl::Duration listen_retry = absl::Seconds(1);  // while the own host name does not resolve
  process::NameLookUp look_up = process::SystemLookUp;
  PeerTlsOptions tls = {};
};

// Loop thread only. The listener is never called from within a call to this class, only from the loop.
class PeerTransport : public interfaces::Transport, private PeerConnection::Owner {
 public:
  // `loop` and `clock` outlive it. `random` draws jitter and this process's incarnation.
  PeerTransport(process::Loop* loop, const Clock* clock, Random random, PeerTransportOptions options,
                const interfaces::PeerHello& hello);
  ~PeerTransport() override;

  // Begins to listen and to dial. `listener` outlives this. Unavailable if the address can't be listened at,
  // InvalidArgument if malformed. A host name is resolved in the background, and retried until it can be listened at;
  // meanwhile the server reaches its peers by dialling them.
  absl::Status Start(interfaces::TransportListener* listener);
  uint16_t port() const;

  void Send(ServerId to, interfaces::PeerMessage message) override;
  void Flush() override;
  void SetHello(const interfaces::PeerHello& hello) override;
  void SetPeers(const std::vector<std::pair<ServerId, std::string>>& addresses) override;
  size_t QueuedBytes(ServerId to) const override;

  // For status pages: the peers whose connection is up, ascending.
  std::vector<ServerId> Up() const;

 private:
  using ConnectionPtr = std::shared_ptr<PeerConnection>;
  struct Peer {
    std::vector<std::string> addresses;  // empty: it is not listed, and is known only while it is connected
    std::string address;                 // the one that was dialled last
    size_t dials = 0;
    ConnectionPtr live;       // established
    ConnectionOrigin origin;  // of `live`
    interfaces::PeerHello hello;
    absl::Duration since;   // when `live` was established
    ConnectionPtr dialled;  // by us, in its handshake
    uint64_t dial = 0;      // names the latest attempt or timer; older ones count for nothing
    bool dial_pending = false;
    int attempts = 0;             // since the last connection that held for a while
    net::FailureFilter failures;  // logged since the last connection
  };
  // What we know of one connection.
  struct Session {
    enum class Phase { kExpectHello, kExpectReady, kEstablished } phase = Phase::kExpectHello;
    ConnectionPtr connection;
    bool dialled = false;         // by us
    ServerId peer;                // dialled: whom; accepted: 0 until its hello
    Handshake handshake;          // the peer's
    interfaces::Lineage lineage;  // the peer's, which precedes its hello
    bool encrypted = false;
    std::optional<tls::PeerCertificate> unmatched;  // see PeerLink
    bool foreign_certificate = false;               // `unmatched` was found to be no server's
  };

  // PeerConnection::Owner
  void OnFrame(PeerConnection* connection, const Frame& frame) override;
  void OnClosed(PeerConnection* connection, const absl::Status& why) override;

  absl::Status ListenAt(const std::string& host, const asio::ip::address& address);
  void ListenAtName(const std::string& host, uint64_t attempt);
  void OnAccepted(net::AcceptedSocket socket);
  void DialLink(const std::string& address, PeerSecurity::Done done);
  void Adopt(PeerLink link, bool dialled, ServerId peer);
  size_t Strangers() const;
  void ScheduleDial(ServerId id, absl::Duration delay);
  void DialNow(ServerId id);
  absl::Duration Backoff(ServerId id, Peer* peer);

  // Whether the server may connect.
  bool Admits(const interfaces::PeerHello& peer) const;
  // PermissionDenied if another process with the same server id is connected and stays (D10).
  absl::Status CheckTwin(const Handshake& handshake) const;
  // A7. The second is for the frames that name no sender: whoever passes it could also say hello as that server.
  absl::Status CheckCertificate(const Session& session, ServerId claimed) const;
  bool IsSomeServer(const Session& session) const;
  void SayHello(Session* session);
  // The handshake's frames. Each may close and forget the connection.
  void OnHandshakeFrame(Session* session, const Frame& frame);
  void OnHello(Session* session, const Frame& frame);
  void OnLineage(Session* session, const Frame& frame);
  void OnProbe(Session* session);
  void Refuse(PeerConnection* connection, ServerId peer, const absl::Status& why);
  void Established(Session* session);
  void OnNewHello(Session* session, const Frame& frame);

  // Forgets a connection that is closed or closing, dials again if need be, and tells the listener if it was live.
  void Disconnected(PeerConnection* connection, const absl::Status& why);
  // Takes the connection out of all tables without a word to the listener.
  void Forget(PeerConnection* connection);
  void CloseQuietly(ConnectionPtr connection);
  // Closes the peer's live connection, if any, and tells the listener.
  void Drop(ServerId id, const char* reason);
  void AbortHandshakes();
  void Reconnect();     // after identity or ensemble changed
  void Resay();         // after anything else of the hello changed
  void DropUnlisted();  // forgets unlisted peers, except those of an ensemble that are connected
  std::vector<ServerId> Ids() const;
  // Once for each reason until the peer is connected again.
  void LogConnectFailure(ServerId id, const std::string& reason);
  void FlushLater(const ConnectionPtr& connection);

  process::Loop* const loop_;
  const Clock* const clock_;
  Random random_;
  const PeerTransportOptions options_;
  const uint64_t incarnation_;
  interfaces::TransportListener* listener_ = nullptr;
  interfaces::PeerHello hello_;
  process::NameResolver resolver_;
  PeerSecurity security_;
  uint16_t listen_port_ = 0;  // as configured
  std::unique_ptr<net::Acceptor> acceptor_;
  std::map<ServerId, Peer> peers_;
  uint64_t last_dial_ = 0;
  std::map<const PeerConnection*, Session> sessions_;  // never iterated for anything that is sent
  net::FlushQueue<PeerConnection> flush_queue_;
  TaskScope scope_;
};

}  // namespace synod::transport
