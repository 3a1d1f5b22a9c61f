// A whole broker: the real parts put together, started and stopped in order.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/server/config.h"

namespace synod::broker::server {

struct ServerHooks {
  // Something durable failed (D12). Called on the loop; must end the process. Unset: process::EndProcess.
  std::function<void(absl::Status)> fatal;
};

// One loop (the thread that calls Start and Run), and beside it those of each disk, a worker, the client library's and
// the admin door's.
class Server {
 public:
  // Takes the log directories, finds the ensemble and its cluster, listens, and registers, in this order: nobody is
  // sent to a broker that does not listen, and whoever comes is told of the whole cluster. Returns when it serves. A
  // taken admin port is a warning, everything else an error with a text for people: those of DirectorySet::Open;
  // FailedPrecondition: the log directory belongs to another cluster, or another broker has this id; Unavailable: the
  // ensemble does not answer in time, or a listener's address is taken or not ours. Ports may be 0: any free one.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const BrokerConfig& config, ServerHooks hooks = {});
  // REQUIRES Run has returned or never ran.
  ~Server();
  Server(const Server&) = delete;

  // The loop; returns after Stop, or with must_restart(). Once.
  void Run();
  // The ensemble was rolled back (K15), and the logs are closed. The caller destroys this server and starts another.
  bool must_restart() const;
  // Any thread, any number of times: hands leaderships over, closes the clients' connections, gives up the
  // registration, closes the logs, then ends Run.
  void Stop();
  // Any thread: reads the key stores and trust stores again, in the background.
  void ReloadTls();

  // "broker 1 serves on 127.0.0.1:9092, admin http://127.0.0.1:8090".
  std::string Summary() const;
  uint16_t port(std::string_view listener = "PLAINTEXT") const;
  uint16_t admin_port() const;  // 0: there is no admin door

 private:
  struct Impl;
  explicit Server(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace synod::broker::server
