// The connections of both protocols, for `cons`, `stat` and the admin commands.
#pragma once

#include <vector>

#include "coordinator/server/frontdoor/commands/connection_facts.h"
#include "coordinator/server/grpc_connections.h"
#include "coordinator/server/service/service.h"

namespace synod::server {

// Loop only. Its arguments outlive it. The counters are those of the ZooKeeper listener.
class ClientConnections final : public frontdoor::commands::ConnectionSource {
 public:
  ClientConnections(frontdoor::commands::ConnectionSource* zookeeper, GrpcConnections* grpc, service::Service* service)
      : zookeeper_(*zookeeper), grpc_(*grpc), service_(*service) {}

  // ZooKeeper's, then gRPC's. A gRPC connection is listed once for each of its sessions, or once if it has none.
  std::vector<frontdoor::commands::ConnectionFacts> Connections() const override;
  frontdoor::commands::DoorCounters Counters() const override { return zookeeper_.Counters(); }
  void ResetConnections() override { zookeeper_.ResetConnections(); }
  void ResetCounters() override { zookeeper_.ResetCounters(); }

 private:
  frontdoor::commands::ConnectionSource& zookeeper_;
  GrpcConnections& grpc_;
  service::Service& service_;
};

}  // namespace synod::server
