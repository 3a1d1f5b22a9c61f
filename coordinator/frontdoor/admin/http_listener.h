// An httplib server that keeps accepting connections.
#pragma once

#include <httplib.h>

#include <thread>

#include "absl/synchronization/notification.h"

namespace synod::frontdoor {

// httplib alone has a backlog of 5, accepts any number of connections that its threads have no time for, and closes
// its port for good at most errors of accept. This class corrects all three.
class HttpListener final : public httplib::Server {
 public:
  HttpListener();
  ~HttpListener() override { StopAccepting(); }

  // Serves on threads of its own. REQUIRES a successful bind_to_port or bind_to_any_port. Once.
  void StartAccepting();
  // Returns when all handlers have ended. Idempotent.
  void StopAccepting();

 private:
  class BoundedPool;
  void AcceptUntilStopped();

  int listening_socket_ = -1;  // httplib gets duplicates, so that it cannot close the port
  absl::Notification stopping_;
  std::thread thread_;
};

}  // namespace synod::frontdoor
