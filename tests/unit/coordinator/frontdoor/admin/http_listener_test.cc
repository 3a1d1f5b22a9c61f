#include "coordinator/frontdoor/admin/http_listener.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <atomic>
#include <cerrno>

namespace {

std::atomic<int> next_accept_error = 0;

}  // namespace

// Replaces the C library's function for this test program, httplib's calls included.
extern "C" int accept(int socket, sockaddr* address, socklen_t* size) {
  const int error = next_accept_error.exchange(0);
  if (error == 0) return accept4(socket, address, size, 0);
  errno = error;
  return -1;
}

namespace synod::frontdoor {
namespace {

TEST(HttpListenerTest, ServesAgainAfterAnErrorOfAccept) {
  HttpListener listener;
  listener.Get("/", [](const httplib::Request&, httplib::Response& out) { out.set_content("up", "text/plain"); });
  const int port = listener.bind_to_any_port("127.0.0.1");
  ASSERT_GT(port, 0);
  next_accept_error = ENFILE;
  listener.StartAccepting();
  httplib::Client client("127.0.0.1", port);
  client.set_read_timeout(60);
  const httplib::Result answer = client.Get("/");
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->body, "up");
  EXPECT_EQ(next_accept_error, 0);
}

}  // namespace
}  // namespace synod::frontdoor
