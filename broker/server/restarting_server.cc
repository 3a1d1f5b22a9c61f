#include "broker/server/restarting_server.h"

#include "coordinator/base/log.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/runtime/process/process_info.h"

namespace synod::broker::server {

absl::StatusOr<std::unique_ptr<RestartingServer>> RestartingServer::Start(const BrokerConfig& config) {
  SYNOD_ASSIGN_OR_RETURN(std::unique_ptr<Server> server, Server::Start(config));
  return std::unique_ptr<RestartingServer>(new RestartingServer(config, std::move(server)));
}

void RestartingServer::Run() {
  server_->Run();
  while (server_->must_restart() && Discard()) {
    absl::StatusOr<std::unique_ptr<Server>> next = Server::Start(config_);
    if (!next.ok()) process::EndProcess(next.status());
    SLOG_INFO("started again: {}", (*next)->Summary());
    {
      const std::lock_guard lock(mutex_);
      server_ = *std::move(next);
      if (stopped_) server_->Stop();
    }
    server_->Run();
  }
}

bool RestartingServer::Discard() {
  std::unique_ptr<Server> ended;  // destroyed without the lock, because it waits for its disks
  const std::lock_guard lock(mutex_);
  ended = std::move(server_);
  return !stopped_;
}

void RestartingServer::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  if (server_ != nullptr) server_->Stop();
}

void RestartingServer::ReloadTls() {
  const std::lock_guard lock(mutex_);
  if (server_ != nullptr) server_->ReloadTls();
}

}  // namespace synod::broker::server
