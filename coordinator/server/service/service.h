// The layer between the doors and the node: sessions as clients see them, order, reads, watches, liveness
// (docs/internals/architecture.md).
//
// One per server, on its loop. It turns requests into commands, hands them to the node, and answers when it sees them
// applied here. It decides nothing that is replicated: everything of that kind is in the commands. No wire type, clock,
// thread or socket; time is read from the injected Clock and wakes it through the injected Executor.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "coordinator/access/policy.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/raft/node/node.h"
#include "coordinator/runtime/audit/record.h"
#include "coordinator/server/service/admin/reconfigure.h"
#include "coordinator/server/service/connection.h"
#include "coordinator/server/service/node_port.h"
#include "coordinator/server/service/request.h"
#include "coordinator/server/service/status.h"
#include "coordinator/server/service/watches/watch_stream.h"
#include "coordinator/state/sessions/reply_cache.h"
#include "coordinator/state/statemachine/outcome.h"
#include "coordinator/state/statemachine/state_machine.h"

namespace synod {
class ClientBuffers;
}

namespace synod::access {
struct LimitChange;
}

namespace synod::service {

class Inspection;
class TenantTable;
struct ResourceStatus;  // shared_resource.h

struct ServiceConfig {
  absl::Duration session_timeout_min = absl::Milliseconds(4000);
  absl::Duration session_timeout_max = absl::Milliseconds(40000);
  uint32_t max_data_bytes = 1048575;
  uint32_t max_outstanding = 1000;  // per connection; beyond it the client is not read (L11)
  // Of all connections. It is shared out among those that have any: what comes first is answered soon, however many
  // would have more, and whoever is not read can tell a busy server from a dead one.
  uint32_t total_outstanding_max = 10'000;
  uint64_t connection_bytes_max =
      4 << 20;                           // of requests not answered, per connection; beyond it the client is not read
  uint64_t total_bytes_max = 256 << 20;  // of all connections; beyond it nobody is read, and nobody new accepted
  uint64_t memory_limit_bytes = 0;       // only to tell brokers; the Raft node enforces it
  uint64_t watch_bytes_max = 256 << 20;  // of all watches; near it, the largest holders are refused (L14)
  uint64_t client_buffer_bytes = 512 << 20;  // of all connections' unread replies and partial requests (L19)
  // A divisible multiRead that costs more, in the units of read_cost.h, is answered in slices (L12).
  uint64_t undivided_read_cost_max = 1 << 16;
  // How much reading is done before other work gets the loop, in the units of read_cost.h (L12).
  uint32_t read_slice = 16'384;
  absl::Duration unary_read_wait = absl::Seconds(10);  // for its turn; then a large unary read fails with kOverloaded
  uint32_t max_connections = 20000;
  uint32_t max_unary_calls = 10000;                             // not answered
  uint32_t unconfirmed_replies_max = sessions::kReplyCountCap;  // S3
  uint64_t unconfirmed_bytes_max = sessions::kReplyBytesCap;    // S3
  absl::Duration behind_wait = absl::Seconds(1);                // S9
  absl::Duration hold_max = absl::Seconds(2);                   // S6: min(this, timeout / 3)
  absl::Duration report_interval = absl::Milliseconds(100);     // S6
  absl::Duration ping_report_interval =
      absl::Milliseconds(20);  // a waiting ping brings a report forward, this often at most
  absl::Duration tick = absl::Milliseconds(10);
  absl::Duration expiry_tick = absl::Milliseconds(50);  // leader; a gap of more than two is a stall of our own (S5)
  absl::Duration slow_operation = absl::Milliseconds(500);
  // Containers and TTL nodes, proposed for removal by the leader.
  absl::Duration container_idle = absl::Seconds(60);  // how long a container has no children before it goes
  absl::Duration container_unused;                    // the same if it never had a child; zero: it is kept
  uint32_t removals_per_minute = 10'000;              // of containers and TTL nodes
  uint32_t max_watch_streams = 10'000;
  // readonlymode.enabled: a server that has been without a quorum for hold_max serves clients that accept it.
  bool read_only_mode = false;
  bool reconfig_enabled = false;
  bool external_acls = false;      // TLS or SASL is configured, so an x509 or sasl ACL may raise the version to 4 (A3)
  bool standalone_enabled = true;  // then no change may leave a single voter, as in ZooKeeper
  // Z4: an empty ensemble that has never mirrored serves no clients.
  bool await_migration = false;
  absl::Duration cut_over_hold_max = absl::Seconds(5);  // Z4: a handshake waits min(this, timeout / 6)
  uint32_t cut_over_handshakes_max = 10'000;            // that wait at a time
  // What this server's configuration says of the ensemble's settings (statemachine/settings.h): the leader writes into
  // the log what differs.
  std::vector<std::pair<std::string, std::string>> settings;
  bool load_accounting = true;  // count the busiest paths and clients
  access::Policy policy;        // for the rules of system_znodes.h
};

struct SlowOperation {
  std::string_view operation;
  std::string_view path;  // of a multi: the first operation's; empty if there is none
  absl::Duration duration;
  SessionId session;  // 0: a unary call
};

struct ServiceDependencies {
  Executor* loop = nullptr;
  const Clock* clock = nullptr;
  const statemachine::StateMachine* state_machine = nullptr;
  // Bytes nobody can guess, for passwords and connection ids (and the incarnation of this process).
  std::function<std::string(size_t)> secure_bytes;
  // Optional.
  std::function<void(const SlowOperation&)> on_slow_operation;
  // Optional. From the first online membership change on: after the start, and when the roster or its target changes.
  std::function<void(const RosterStatus&)> on_roster;
  audit::Sink* audit = nullptr;  // null while auditing is off
  // Optional. Whether the listeners admit a client with these identities; decides the result of a login's audit line.
  std::function<bool(const access::IdentitySet&)> accepts;
};

struct ConnectionOptions {
  // Our own clients number their writes; for a ZooKeeper connection the service does (S2).
  bool numbers_own_writes = true;
  std::string address;  // of the client, without port: its identity of scheme ip. Empty: none
  // Pongs keep their place among the replies, so requests behind a ping wait for its confirmation (S6). The service
  // numbers the pings from 1.
  bool pings_in_order = false;
  // Reads and watches treat paths as ZooKeeper does: a malformed one names no node, and the empty one reads the root.
  bool lenient_paths = false;
  uint16_t port = 0;  // of the client, for operators; 0: unknown
};

// Loop thread only, all of it.
class Service final : public node::NodeObserver, public statemachine::ApplyObserver {
 public:
  // The state machine's observer and the node's are to be set to this object by who builds the parts.
  Service(const ServiceConfig& config, ServiceDependencies dependencies);
  ~Service() override;
  Service(const Service&) = delete;

  // Gives it the node (not owned) and starts its timers. Doors may call from then on.
  void Start(NodePort* node);
  // Closes every connection with kShutdown (reported to nobody, S8), fails unary calls and refuses new ones. For the
  // start of a shutdown and before destruction.
  void Stop();

  // ---- for doors ----

  // The audit log, or null while auditing is off. Any thread.
  audit::Sink* audit() const;
  // Listeners charge to it what they hold for their clients, on the loop. They may keep it beyond the service.
  const std::shared_ptr<ClientBuffers>& buffers() const;
  // The resources that a listener counts itself, for SharedResources. Null: none.
  void ReportAlso(std::function<std::vector<ResourceStatus>()> resources);
  // What this server has applied so far.
  const statemachine::StateMachine& state() const;

  // A client connected. 0: refused (budgets reached or stopping), the door closes it with kOverloaded. `connection` is
  // not owned.
  ConnectionId Open(Connection* connection, const ConnectionOptions& options);
  // The first message of the client, once per connection. Answered by OnConnected or OnClose.
  void Connect(ConnectionId id, ConnectRequest request);
  // Requests in the order sent. `confirmed_below` (0: nothing said) is taken before them (S3). Any call counts as the
  // session being heard. A number out of order, a read with a number or a request before OnConnected closes with
  // kProtocolError.
  void Submit(ConnectionId id, absl::Span<Request> requests, Sequence confirmed_below = Sequence(0));
  // Answered by OnPong when the leader is known to have heard of this session since (S6); never answered without that.
  void Ping(ConnectionId id, uint64_t ping);
  // The connection is gone; no callback comes any more. `by_peer`: the other side closed or reset it (S8: reported,
  // with disconnect_grace); false: this server did (slow reader, protocol error found by the door). Unknown ids are
  // ignored.
  void ConnectionClosed(ConnectionId id, bool by_peer);
  // The client has taken what there was, after HasRoomForReplay said false. Unknown ids are ignored.
  void ContinueReplay(ConnectionId id);
  // One request without session: plain at-least-once. `done` is called once, maybe inside this call. Errors from
  // kNoQuorum on tell by Reply::effect whether a write may have been done.
  void Call(CallRequest call, CallDone done);

  // Opens a Watch stream, not owned. The stream may be told before this returns. 0: it was ended already.
  WatchStreamId OpenWatch(WatchStream* stream, WatchStreamRequest request);
  // The stream can take more. Unknown ids are ignored.
  void ResumeWatch(WatchStreamId id);
  // The client is gone; no callback comes any more. Unknown ids are ignored.
  void CloseWatch(WatchStreamId id);

  // ---- for operators ----
  ServiceStats Stats() const;
  ServerStatus Status() const;
  std::vector<MemberStatus> Members() const;
  RosterStatus Roster() const;
  // Changes the roster, on any server (M5). `done` is called once, maybe inside this call: on success, when every step
  // is committed except those of pending servers.
  void Reconfigure(ReconfigureRequest request, absl::AnyInvocable<void(ReconfigureResult)> done);
  // Logs one of the mirror's operations, on any server; without one it is a linearizable read. The caller must be an
  // administrator. `done` is called once, maybe inside this call. Unavailable: the outcome is unknown.
  void Mirror(std::optional<statemachine::Operation> operation,
              absl::AnyInvocable<void(absl::StatusOr<MirrorDescription>)> done);
  DigestStatus Digest() const;
  // Sessions of the ensemble, by id. On the leader with the time until each expires.
  std::vector<SessionStatus> Sessions() const;
  // Ephemeral znodes by session, then path.
  std::vector<EphemeralsOfSession> Ephemerals() const;
  // Watches of this server's connections, each path of a connection once: by session, then path.
  std::vector<WatchesOfSession> Watches() const;
  // What clients share on this server, and who holds the most of it (L14).
  std::vector<ResourceStatus> SharedResources() const;
  // srst: latencies, packet counters and sizes of proposals begin anew.
  void ResetStats();
  // 0: the most up-to-date voter. `done` with the new leader once it is known here. FailedPrecondition: not leading, or
  // no such voter; DeadlineExceeded: not taken over in time.
  void TransferLeadership(ServerId target, absl::AnyInvocable<void(absl::StatusOr<ServerId>)> done);
  struct SnapshotDone {
    LogIndex index;
    uint64_t records_written = 0;
    absl::Duration elapsed;
  };
  void TakeSnapshot(absl::AnyInvocable<void(absl::StatusOr<SnapshotDone>)> done);

  // Load, sessions, watchers and subtrees, for the console and `synod top` (inspection.h).
  Inspection& inspection();

  // The limits for tenants, and their use on this server (tenants/tenant_table.h).
  const TenantTable& tenants() const;
  // Works on any server. The caller must be an administrator. `done` is called once, maybe inside this call; OK: the
  // change is committed. Unavailable: the outcome is unknown. Other errors are those of access::TenantLimits::Apply.
  void ChangeLimits(const access::LimitChange& change, absl::AnyInvocable<void(absl::Status)> done);

  // Recomputes the indexes and totals and aborts on a mismatch. Visits every connection, so it is meant for tests and
  // the simulator. Must not be called from a callback of the service.
  void CheckInvariants() const;

  // ---- node::NodeObserver ----
  void OnRoleChange(const consensus::RoleChange& change) override;
  void OnResubmit() override;
  void OnServiceMessage(ServerId from, const std::string& bytes) override;
  void OnPeerUp(ServerId peer) override;
  void OnPeerDown(ServerId peer) override;
  void OnQueueDrained() override;
  void OnStateUnloaded() override;

  // ---- statemachine::ApplyObserver ----
  void OnCommand(const statemachine::Command& command, const statemachine::Outcome& outcome,
                 const std::vector<tree::Event>& events) override;
  void OnSessionGranted(const statemachine::SessionGrant& grant, uint64_t connection) override;
  void OnSessionClosing(SessionId session, bool expired) override;
  void OnQuotaExceeded(const tree::QuotaExcess& excess) override;
  void OnSessionEnded(SessionId session, bool expired) override;
  void OnInstalled() override;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace synod::service
