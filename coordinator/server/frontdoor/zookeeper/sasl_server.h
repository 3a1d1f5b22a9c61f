// What the connections of a listener share for SASL (A10).
#pragma once

#include <utility>

#include "coordinator/base/executor.h"
#include "coordinator/runtime/auth/runner.h"
#include "coordinator/runtime/auth/zookeeper_login.h"

namespace synod::frontdoor::zookeeper {

struct SaslServer {
  // `loop` outlives it.
  SaslServer(auth::ZooKeeperLogin login, bool allow_failed_clients, Executor* loop)
      : login(std::move(login)), allow_failed_clients(allow_failed_clients), loop(loop) {}

  const auth::ZooKeeperLogin login;
  const bool allow_failed_clients;  // allowSaslFailedClients
  Executor* const loop;
  auth::Runner runner{auth::Runner::Options()};
};

}  // namespace synod::frontdoor::zookeeper
