// The doors that clients and operators come in by, opened and closed together: gRPC, ZooKeeper's protocol, and the
// admin HTTP doors.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/base/clock.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/server/client_connections.h"
#include "coordinator/server/config/config.h"
#include "coordinator/server/console.h"
#include "coordinator/server/frontdoor/admin/http_server.h"
#include "coordinator/server/frontdoor/admin/slow_log.h"
#include "coordinator/server/frontdoor/commands/facts.h"
#include "coordinator/server/frontdoor/grpc/grpc_server.h"
#include "coordinator/server/frontdoor/zookeeper/door.h"
#include "coordinator/server/grpc_connections.h"
#include "coordinator/server/grpc_listener.h"
#include "coordinator/server/grpc_relays.h"
#include "coordinator/server/listener_tls.h"
#include "coordinator/server/service/service.h"

namespace synod::server {

// Outlive the doors.
struct DoorsDependencies {
  process::Loop* loop = nullptr;
  service::Service* service = nullptr;
  inspect::Inspector* inspector = nullptr;
  const console::KafkaApiFactory* kafka_api = nullptr;
  backup::Source* backups = nullptr;
  const Clock* clock = nullptr;
  const frontdoor::SlowLog* slow = nullptr;
  ListenerContexts tls;
  std::function<frontdoor::ProcessInfo()> grpc_process;                // any thread
  std::function<frontdoor::AdminProcess()> admin_process;              // any thread
  std::function<frontdoor::commands::ProcessFacts()> command_process;  // the loop
};

// Loop only, but for Open, which may run before the loop does, and Leave.
class Doors {
 public:
  // Unavailable, with a text for people: the clientPort, or a gRPC port that was named, cannot be listened at. For an
  // admin port or the default gRPC port that is a warning in the log, and the server runs without it.
  static absl::StatusOr<std::unique_ptr<Doors>> Open(const ServerConfig& config, DoorsDependencies dependencies);
  ~Doors();
  Doors(const Doors&) = delete;

  // What gRPC's health service answers.
  void SetReady(bool ready) { grpc_->SetReady(ready); }
  // Closes the client port and stops accepting on the gRPC port. After Service::Stop, before Leave.
  void CloseClients();
  // Ends what has threads of its own. Not on the loop, which must still run.
  void Leave();
  // gRPC streams that still exist after Leave.
  size_t open_streams() const { return grpc_->open_streams(); }

  // "clients on 127.0.0.1:2281 (gRPC) and 127.0.0.1:2181 (ZooKeeper), TLS clients on 127.0.0.1:2182"
  std::string ClientAddresses() const;
  // The client port, if gRPC has no port of its own.
  uint16_t grpc_port() const { return grpc_listener_ == nullptr ? client_port() : grpc_listener_->port(); }
  // The secure port, if there is no plaintext port.
  uint16_t client_port() const { return zookeeper_->port() != 0 ? zookeeper_->port() : zookeeper_->secure_port(); }
  uint16_t admin_port() const { return admin_ == nullptr ? 0 : admin_->port(); }        // 0: no such door
  uint16_t metrics_port() const { return metrics_ == nullptr ? 0 : metrics_->port(); }  // 0: no such door

 private:
  explicit Doors(DoorsDependencies dependencies);
  absl::Status OpenGrpc(const ServerConfig& config);
  absl::Status OpenZooKeeper(const ServerConfig& config);
  void TakeGrpcConnection(int socket, std::string_view read, bool from_client_port);
  void TakeSecureGrpcConnection(net::SecuredStream client, int socket);
  bool HasDescriptorsFor(size_t others);
  void OpenHttp(const ServerConfig& config);
  std::unique_ptr<http::Server> OpenAdmin(const frontdoor::AdminConfig& config);

  const DoorsDependencies deps_;
  const size_t descriptors_max_;  // for clients
  frontdoor::commands::ServerFacts facts_;
  frontdoor::commands::CommandContext context_;
  std::unique_ptr<frontdoor::GrpcServer> grpc_;
  std::unique_ptr<GrpcConnections> grpc_connections_;
  std::unique_ptr<GrpcListener> grpc_listener_;
  std::unique_ptr<GrpcRelays> grpc_relays_;
  std::unique_ptr<frontdoor::zookeeper::Door> zookeeper_;
  std::unique_ptr<ClientConnections> connections_;
  std::unique_ptr<Console> console_;  // null without the admin server
  std::unique_ptr<http::Server> admin_;
  std::unique_ptr<http::Server> metrics_;
  std::unique_ptr<http::Server> secure_metrics_;
};

}  // namespace synod::server
