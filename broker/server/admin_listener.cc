#include "broker/server/admin_listener.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>

#include "absl/strings/match.h"
#include "coordinator/base/log.h"

namespace synod::broker::server {
namespace {

constexpr std::chrono::milliseconds kAcceptPause{100};
constexpr std::chrono::minutes kAcceptWarningInterval{1};

// httplib prefers Brotli, at a quality that takes seconds for a large page, and has no option against it. It chooses
// by this header of the request, which it passes to handlers as const although it is not.
httplib::Server::HandlerResponse AcceptGzipOnly(const httplib::Request& request, httplib::Response& /*response*/) {
  const bool gzip = absl::StrContains(request.get_header_value("Accept-Encoding"), "gzip");
  auto& headers = const_cast<httplib::Headers&>(request.headers);
  headers.erase("Accept-Encoding");
  if (gzip) headers.emplace("Accept-Encoding", "gzip");
  return httplib::Server::HandlerResponse::Unhandled;
}

}  // namespace

AdminListener::AdminListener() { set_pre_routing_handler(AcceptGzipOnly); }

AdminListener::~AdminListener() {
  if (socket_ >= 0) close(socket_);
}

void AdminListener::Adopt() {
  socket_ = svr_sock_.exchange(INVALID_SOCKET);
  ::listen(socket_, SOMAXCONN);  // httplib's backlog is 5
}

void AdminListener::Serve() {
  auto next_warning = std::chrono::steady_clock::now();
  std::unique_lock lock(mutex_);
  while (!shut_down_) {
    // Under the lock, because listen would undo a shutdown.
    const int duplicate = ::listen(socket_, SOMAXCONN) == 0 ? fcntl(socket_, F_DUPFD_CLOEXEC, 0) : -1;
    if (duplicate >= 0) {
      lock.unlock();
      svr_sock_ = duplicate;
      listen_after_bind();  // closes the duplicate
      svr_sock_ = INVALID_SOCKET;
      lock.lock();
    }
    if (wake_.wait_for(lock, kAcceptPause, [this] { return shut_down_; })) break;
    if (const auto now = std::chrono::steady_clock::now(); now >= next_warning) {
      SLOG_WARN("the admin listener could not accept a connection, and tries again: check the limits on open files");
      next_warning = now + kAcceptWarningInterval;
    }
  }
}

void AdminListener::Shutdown() {
  const std::lock_guard lock(mutex_);
  shut_down_ = true;
  ::shutdown(socket_, SHUT_RDWR);  // accept fails, and httplib returns
  wake_.notify_all();
}

}  // namespace synod::broker::server
