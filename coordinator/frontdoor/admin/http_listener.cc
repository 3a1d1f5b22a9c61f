#include "coordinator/frontdoor/admin/http_listener.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <condition_variable>
#include <functional>
#include <mutex>
#include <utility>

#include "absl/time/time.h"
#include "coordinator/base/log.h"

namespace synod::frontdoor {
namespace {

constexpr size_t kHttpThreads = 8;
constexpr size_t kHttpConnectionsMax = 32;  // further ones wait in the kernel's backlog, where they cost no descriptor
constexpr absl::Duration kHttpAcceptRetry = absl::Milliseconds(100);

}  // namespace

// Blocks the accepting thread while kHttpConnectionsMax connections are open.
class HttpListener::BoundedPool final : public httplib::TaskQueue {
 public:
  explicit BoundedPool(HttpListener* listener) : listener_(listener) {}

  void enqueue(std::function<void()> serve) override {
    {
      std::unique_lock lock(mutex_);
      room_.wait(lock, [this] { return open_ < kHttpConnectionsMax; });
      ++open_;
    }
    pool_.enqueue([this, serve = std::move(serve)] {
      serve();
      const std::lock_guard lock(mutex_);
      --open_;
      room_.notify_one();
    });
  }

  void shutdown() override {
    // httplib has closed its socket by now. Marking it invalid makes the threads skip connections that still wait.
    if (listener_->stopping_.HasBeenNotified()) listener_->svr_sock_ = INVALID_SOCKET;
    pool_.shutdown();
  }

 private:
  HttpListener* const listener_;
  std::mutex mutex_;
  std::condition_variable room_;
  size_t open_ = 0;  // guarded by mutex_
  httplib::ThreadPool pool_{kHttpThreads};
};

HttpListener::HttpListener() {
  new_task_queue = [this] { return new BoundedPool(this); };
}

void HttpListener::StartAccepting() {
  listening_socket_ = svr_sock_.exchange(INVALID_SOCKET);
  ::listen(listening_socket_, SOMAXCONN);
  thread_ = std::thread([this] { AcceptUntilStopped(); });
}

void HttpListener::AcceptUntilStopped() {
  bool logged = false;
  do {
    svr_sock_ = fcntl(listening_socket_, F_DUPFD_CLOEXEC, 0);
    if (svr_sock_ != INVALID_SOCKET) listen_after_bind();
    if (!stopping_.HasBeenNotified() && !std::exchange(logged, true)) {
      SLOG_WARN("admin HTTP: cannot accept a connection; retrying");
    }
  } while (!stopping_.WaitForNotificationWithTimeout(kHttpAcceptRetry));
}

void HttpListener::StopAccepting() {
  if (!thread_.joinable()) return;
  stopping_.Notify();
  ::shutdown(listening_socket_, SHUT_RDWR);  // makes accept fail, now and later
  thread_.join();
  close(listening_socket_);
}

}  // namespace synod::frontdoor
