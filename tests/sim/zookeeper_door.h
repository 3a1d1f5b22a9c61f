// The ZooKeeper door of a simulated server: the real session of each connection, with bytes that come and go in pieces,
// as through a socket.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"
#include "coordinator/server/frontdoor/zookeeper/client_session.h"

namespace synod::sim {

// On the server's loop, all of it. Goes with the process, before the service does.
class ZookeeperDoor {
 public:
  using Options = frontdoor::zookeeper::ClientSessionOptions;
  // What the client is sent; `closed`: and that was all.
  using Output = std::function<void(std::string bytes, bool closed)>;

  ZookeeperDoor(const Options& options, Executor* loop, const Clock* clock, service::Service* service, Random random);
  ~ZookeeperDoor();

  uint64_t Accept(Output output);
  // Ignored if the connection is closed.
  void Take(uint64_t connection, const std::string& bytes);
  // The client closed it.
  void Closed(uint64_t connection);

 private:
  class Socket;

  const Options options_;
  Executor* const loop_;
  const Clock* const clock_;
  service::Service* const service_;
  Random random_;
  frontdoor::zookeeper::SessionWorkspace workspace_;
  uint64_t last_ = 0;
  std::map<uint64_t, std::shared_ptr<Socket>> sockets_;
};

}  // namespace synod::sim
