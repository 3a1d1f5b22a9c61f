// cpp-httplib's server, with a listening socket that survives errors of accept.
#pragma once

#include <httplib.h>

#include <condition_variable>
#include <mutex>

namespace synod::broker::server {

// httplib closes its socket and returns at almost any error of accept, such as ENFILE. It is therefore given a
// duplicate of the socket each time, and the port stays open in between.
class AdminListener final : public httplib::Server {
 public:
  AdminListener();
  ~AdminListener() override;
  AdminListener(const AdminListener&) = delete;

  // Takes over the socket. Call once, after bind_to_port or bind_to_any_port succeeded.
  void Adopt();
  // Accepts connections until Shutdown, and returns when the requests in progress are answered.
  void Serve();
  // From any thread; may come before Serve.
  void Shutdown();

 private:
  int socket_ = -1;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool shut_down_ = false;  // guarded by mutex_
};

}  // namespace synod::broker::server
