// An ensemble of real synod-coordinator processes on loopback, for tests that kill, pause and wipe them.
//
// Each cluster has a directory of its own (zoo.cfg, data and log per server) and ports of its own outside the range
// from which the kernel draws client ports. The destructor ends exactly the processes this object started, by their
// pids; the directory goes unless Keep() was called or SYNOD_KEEP is set. Should the test itself die, the kernel kills
// the servers.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/client/tls_options.h"
#include "synod/v1/ensemble.pb.h"
#include "tests/support/server_process.h"

namespace synod::client {
class TlsRelay;
}  // namespace synod::client

namespace synod::testing {

struct RealClusterOptions {
  int servers = 3;
  // Lines for every zoo.cfg, e.g. "minSessionTimeout=500".
  std::vector<std::string> config;
  // Where to put it, made if missing; empty: a fresh one below /tmp.
  std::string directory;
  // Whether SetWallClock can be used.
  bool own_wall_clocks = false;
  // Whether DelaySyncs can be used.
  bool slow_syncs = false;
  // Also configures a server that is no member and is not started: spare_id().
  bool spare_server = false;
  // Mutual TLS on every port, enforce.auth and the audit log. The users are `admin`, `broker` and `app`.
  bool secure = false;
  // The port of a proxy that `from` reaches when it connects to the peer port `port` of `to`. The configuration files
  // have the real ports.
  std::function<int(int from, int to, int port)> route;
};

// A blocking connection to a port on loopback. A failure to connect shows in the first send or receive. One thread.
class LoopbackConnection {
 public:
  // Over TLS unless `tls` is null. `timeout` applies to each send and receive.
  LoopbackConnection(int port, client::TlsContext tls, absl::Duration timeout);
  ~LoopbackConnection();
  LoopbackConnection(const LoopbackConnection&) = delete;

  bool Send(std::string_view bytes) const;
  // Empty unless all of the bytes arrive.
  std::string Receive(size_t bytes) const;

 private:
  std::unique_ptr<client::TlsRelay> relay_;
  int fd_ = -1;
};

// Not thread-safe. The thread that starts servers must outlive them: the kernel ties their lives to it.
class RealCluster {
 public:
  // Writes the configuration and starts all servers; they may not serve yet. NotFound: no binary in SYNOD_BIN_DIR.
  // ResourceExhausted: no free ports.
  static absl::StatusOr<std::unique_ptr<RealCluster>> Start(const RealClusterOptions& options);
  ~RealCluster();
  RealCluster(const RealCluster&) = delete;

  int size() const { return size_; }
  // Without the spare server.
  std::vector<int> ids() const;
  int spare_id() const { return size_ + 1; }
  // The value of its `server.N` line.
  std::string peer_line(int id) const;
  // host:port of the gRPC door of one server, and of all.
  std::string grpc_address(int id) const;
  std::vector<std::string> grpc_addresses() const;
  // The port for ZooKeeper's clients.
  int client_port(int id) const;
  // One that no server uses, for who else belongs to this cluster; 1 to 9.
  int spare_port(int number) const;
  const std::string& directory() const { return directory_; }
  std::string config_file(int id) const;
  std::string log_file(int id) const;
  // Where the server keeps its log and snapshot.
  std::string data_directory(int id) const;

  // ---- security ----
  bool secure() const { return secure_; }
  // The directory of `synod certs`.
  std::string certificates() const { return directory_ + "/tls"; }
  // The properties KEY_STORE.location and TRUST_STORE.location for `owner`: "hosts/localhost" or "users/NAME".
  std::string StoreProperties(const std::string& key_store, const std::string& trust_store,
                              const std::string& owner) const;
  // For the clients of a user. Null unless the cluster is secure.
  client::TlsContext TlsOf(const std::string& user) const;

  // ---- processes ----
  // FailedPrecondition: it runs already.
  absl::Status StartServer(int id);
  // SIGKILL, and waits until it is gone.
  void Kill(int id);
  // Several at one moment: all get the signal before any is waited for.
  void KillTogether(const std::vector<int>& ids);
  // SIGTERM, and waits until it has ended by itself. DeadlineExceeded: it had to be killed. Internal: it ended with an
  // error.
  absl::Status Terminate(int id, absl::Duration timeout = absl::Seconds(10));
  void Pause(int id);   // SIGSTOP
  void Resume(int id);  // SIGCONT
  // Looks whether the process has ended meanwhile.
  bool Running(int id);
  // As ServerProcess.
  std::string HowItEnded(int id) const { return servers_.at(id).process->HowItEnded(); }
  pid_t pid(int id) const { return servers_.at(id).process->pid(); }
  // From now on its wall clock is off by so much, whether it runs or not. REQUIRES: own_wall_clocks.
  void SetWallClock(int id, absl::Duration off);
  // REQUIRES: slow_syncs.
  void DelaySyncs(int id, uint8_t milliseconds);
  // Empties the data directory. REQUIRES: it does not run.
  void WipeData(int id);

  // ---- what servers say ----
  // GET /ready of the admin door.
  bool Ready(int id);
  absl::Status WaitReady(const std::vector<int>& ids, absl::Duration timeout);
  absl::Status WaitReady(absl::Duration timeout) { return WaitReady(ids(), timeout); }
  // Unavailable: it does not answer within `timeout`.
  absl::StatusOr<v1::StatusReply> Status(int id, absl::Duration timeout = absl::Seconds(1));
  absl::StatusOr<v1::MembersReply> Members(int id, absl::Duration timeout = absl::Seconds(1));
  // The server that says of itself, in the highest term, that it leads and is ready.
  absl::StatusOr<int> WaitLeader(absl::Duration timeout);
  // Waits until all of `ids` have applied the same index and answers their digest. Internal: at one index they differ.
  absl::StatusOr<std::string> WaitEqualDigests(const std::vector<int>& ids, absl::Duration timeout);

  // The directory stays, for whoever looks into a failure.
  void Keep() { keep_ = true; }

 private:
  struct Server {
    std::string directory;
    std::unique_ptr<ServerProcess> process;
  };

  RealCluster(std::string directory, int base_port, const RealClusterOptions& options);
  absl::Status CreateCertificates();
  void WriteConfig(int id, const RealClusterOptions& options) const;
  std::vector<std::string> Variables(int id, const RealClusterOptions& options) const;
  ServerProcess& process(int id) { return *servers_.at(id).process; }
  int port(int id, int kind) const { return base_port_ + kind * 10 + id; }

  const std::string directory_;
  const int base_port_;
  const int size_;
  const bool secure_;
  client::TlsContext admin_tls_;
  std::map<int, Server> servers_;
  bool keep_ = false;
};

}  // namespace synod::testing
