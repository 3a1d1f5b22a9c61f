// A Server that is built again, in the same process, when it ends because the ensemble was rolled back (K15).
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "broker/server/config.h"
#include "broker/server/server.h"

namespace synod::broker::server {

// Its methods and threads are those of Server. If a later start fails, the process exits with that error.
class RestartingServer {
 public:
  static absl::StatusOr<std::unique_ptr<RestartingServer>> Start(const BrokerConfig& config);

  void Run();
  void Stop();
  void ReloadTls();
  // REQUIRES Run has not begun.
  std::string Summary() const { return server_->Summary(); }

 private:
  RestartingServer(BrokerConfig config, std::unique_ptr<Server> server)
      : config_(std::move(config)), server_(std::move(server)) {}
  // Destroys the server. False: Stop was called.
  bool Discard();

  const BrokerConfig config_;
  std::mutex mutex_;
  std::unique_ptr<Server> server_;  // null during a restart; only Run's thread changes it, under mutex_
  bool stopped_ = false;            // guarded by mutex_
};

}  // namespace synod::broker::server
