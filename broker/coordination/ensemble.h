// The broker's way to the ensemble: a cluster::Store over the client library, with one session at a time, all on the
// broker's loop.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/cluster/store.h"
#include "broker/coordination/cluster_clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"
#include "coordinator/client/client.h"
#include "coordinator/client/server_list.h"

namespace synod::broker::coordination {

struct EnsembleOptions {
  std::string servers;  // "host:2181,host:2181": ZooKeeper's ports or gRPC's, both are served on either
  std::string chroot;   // "/kafka", made if it is missing; empty: none
  // When a broker's host dies or is cut off, this long passes until others know. Kafka's 18 s bear with the pauses of a
  // Java heap, which there are none of here; 6 s is the least that an ensemble grants unless its minSessionTimeout says
  // otherwise. Renewed six times within it, by a thread that nothing else of the broker holds up.
  absl::Duration session_timeout = absl::Seconds(6);
  // When only the process dies its connection closes, and this long passes (S8). A broker that outlives its session was
  // taken for dead wrongly, so each time it asks for a longer grace, up to the session timeout.
  absl::Duration disconnect_grace = absl::Milliseconds(200);
  uint64_t seed = 0;                            // of jitter and server order; 0: drawn from the system
  std::vector<client::Credential> credentials;  // presented at every connect
  client::TlsContext tls;                       // null: plaintext
  client::Acl owner;         // the entries that may write the znodes that it creates (A16); empty: everybody
  std::string sasl_user;     // as whom `credentials` log in; empty: nobody
  std::string login_advice;  // for the message if the ensemble refuses the broker; empty: the usual advice
  absl::Duration longer_grace_lasts = absl::Minutes(5);  // after the last session expired
};

// The clocks of the servers that answer. Blocks for about a second at most.
std::vector<CoordinatorTime> ReadCoordinatorClocks(const EnsembleOptions& options);

enum class SessionState : uint8_t {
  kConnected,  // ephemerals are safe: after the start, after each suspension, and with each new session
  kSuspended,  // the connection broke, another is sought. Nothing is lost yet
  kLost,       // the session may end any moment, or has: roles by it end now (B7). kConnected may follow: it was kept
  kExpired     // it ended, its ephemerals are gone. Another one is on its way already: register again
};
const char* SessionStateName(SessionState state);

// Loop only. While no server can be reached calls wait, as long as that takes: their writes may still be done. Who owes
// somebody an answer in time keeps a timer of his own.
class Ensemble final : public cluster::Store {
 public:
  using OnSession = absl::AnyInvocable<void(SessionState)>;

  // Connects in the background; calls may follow at once. InvalidArgument: servers or chroot make no sense. `loop`
  // outlives it; `on_session` runs there.
  static absl::StatusOr<std::unique_ptr<Ensemble>> Start(EnsembleOptions options, Executor* loop, OnSession on_session);
  // No callback runs any more. The session lives on until its grace has passed, unless Close was called.
  ~Ensemble() override;
  Ensemble(const Ensemble&) = delete;

  void Commit(std::vector<cluster::Write> writes, absl::AnyInvocable<void(cluster::WriteOutcome)> done) override;
  void Read(std::vector<std::string> paths, absl::AnyInvocable<void(Values)> done) override;
  void List(std::string path, bool with_data, absl::AnyInvocable<void(Children)> done) override;

  // Ends the session after everything called before, so that others need not wait for the grace. Later calls are not
  // done; there is no other session. `done` may come late if no server can be reached.
  void Close(Task done);

  // After each break of the session's connection, a client that has seen no zxid reads `paths`, linearizably (K15).
  // `new_check` is called before each read, and its result with the values and their zxid. That returns whether the
  // ensemble is this broker's, with its history; then a session that it still does not serve is replaced.
  using Check = absl::AnyInvocable<bool(const Values& values, int64_t zxid)>;
  void ProbeAfterBreaks(std::vector<std::string> paths, absl::AnyInvocable<Check()> new_check);

  SessionState state() const { return state_; }
  absl::Duration disconnect_grace() const { return grace_; }
  // PermissionDenied, with what to do, if the ensemble refused this broker or one of its calls since the session was
  // last connected.
  const absl::Status& refusal() const { return refusal_; }
  // Why no server can be reached; empty while one is.
  std::string ConnectionErrors() const;

 private:
  Ensemble(EnsembleOptions options, Executor* loop, OnSession on_session);
  // Another client, with another session.
  absl::Status Connect();
  client::ClientOptions ClientSettings() const;
  void Renew();
  void ProbeSoon();
  void Probe();
  void OnProbed(bool intact);
  void LengthenGrace();
  void RestoreGraceWhenCalm();
  void MakeChroot();
  void WarnUnlessChrootExists(const client::Error& error);
  // Logs each new reason why TLS with a server fails. `logged` is the last one.
  void WatchTlsErrors(std::string logged);
  std::vector<client::ReadOperation> Gets(const std::vector<std::string>& paths) const;
  void OnState(uint64_t generation, client::SessionState state);
  void Tell(SessionState state);
  void OnRefused(const std::string& reason);
  // A function for the client's thread that reports an error to OnRefused if it is about credentials.
  auto RefusalCheck();
  // `done` as a callback of the client's thread, to run on the loop if this object still lives then.
  template <typename Result, typename Done>
  auto OnLoop(Done done);

  const EnsembleOptions options_;
  const client::Chroot chroot_;
  Executor* const loop_;
  OnSession on_session_;
  SessionState state_ = SessionState::kSuspended;
  absl::Duration grace_ = options_.disconnect_grace;
  absl::Duration expired_at_;  // MonotonicNow, while grace_ is longer than configured
  absl::Status refusal_;
  bool closing_ = false;
  bool chroot_made_ = false;
  uint64_t generation_ = 0;  // counts clients
  std::vector<std::string> probe_paths_;
  absl::AnyInvocable<Check()> new_check_;
  bool probing_ = false;
  bool probe_owed_ = false;                       // the connection broke after the last probe began
  std::optional<absl::Duration> unserved_since_;  // MonotonicNow; probes have succeeded since, but the session is lost
  TaskScope scope_;
  std::unique_ptr<client::Client> client_;
  std::unique_ptr<client::Client> prober_;  // until it has an answer, and with it a zxid
};

}  // namespace synod::broker::coordination
