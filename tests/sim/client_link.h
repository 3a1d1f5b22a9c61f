// One connection of a simulated client to a server. Calls keep their order; a crash of the server loses what is under
// way.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "coordinator/server/service/service.h"
#include "tests/sim/way.h"
#include "tests/sim/world.h"
#include "tests/sim/zookeeper_door.h"

namespace synod::sim {

class GrpcDoor;

// What a client reaches: one incarnation of a server.
struct Endpoint {
  service::Service* service = nullptr;
  ZookeeperDoor* door = nullptr;
  GrpcDoor* grpc = nullptr;
  Executor* loop = nullptr;
  std::weak_ptr<void> alive;  // expired: crashed since
};

// One of the servers, drawn; nullopt: it is down.
using PickServer = std::function<std::optional<Endpoint>(Random*)>;

// What a client hears of its connection, in the order of the wire.
class LinkListener {
 public:
  virtual ~LinkListener() = default;
  virtual void OnConnected(const service::ConnectResult& result) = 0;
  virtual void OnReply(service::Reply reply) = 0;
  virtual void OnNotification(const service::Notification& notification) = 0;
  virtual void OnPong(uint64_t ping) = 0;
  virtual void OnFlow(bool paused) = 0;
  // The last call.
  virtual void OnClose(service::CloseReason reason, const std::string& message) = 0;
};

class ClientLink : public std::enable_shared_from_this<ClientLink> {
 public:
  ClientLink(World* world, Endpoint server, absl::Duration delay, LinkListener* client)
      : server_(std::move(server)),
        there_(world, Way::To::kServer, delay),
        back_(world, Way::To::kClient, delay),
        client_(client) {}
  virtual ~ClientLink() = default;

  virtual void Open(service::ConnectRequest request) = 0;
  virtual void Submit(service::Request request, Sequence confirmed_below) = 0;
  virtual void Ping(uint64_t number) = 0;
  // The client closes it and hears nothing more. `told`: so that the server learns of it.
  void Leave(bool told) {
    client_ = nullptr;
    if (told) ToServer([this] { ClosedByClient(); });
  }
  const std::weak_ptr<void>& server() const { return server_.alive; }

 protected:
  // Runs on the server's loop, unless it is gone.
  void ToServer(Task call);
  void ToClient(absl::AnyInvocable<void(LinkListener&)> call);
  virtual void ClosedByClient() = 0;

  const Endpoint server_;

 private:
  Way there_, back_;
  LinkListener* client_;
};

// To the service itself, past the doors: what our own clients' stream carries.
std::shared_ptr<ClientLink> MakeNativeLink(World* world, Endpoint server, absl::Duration delay, LinkListener* client);

}  // namespace synod::sim
