#include "coordinator/runtime/http/server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <future>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/log_control.h"
#include "coordinator/runtime/http/log_level_route.h"

namespace {

std::atomic<int> next_accept_error = 0;

}  // namespace

// Replaces the C library's function for this test program.
extern "C" int accept4(int socket, sockaddr* address, socklen_t* size, int flags) {
  const int error = next_accept_error.exchange(0);
  if (error == 0) return static_cast<int>(syscall(SYS_accept4, socket, address, size, flags));
  errno = error;
  return -1;
}

namespace synod::http {
namespace {

// A loop that runs nothing by itself. It hands the one task that is posted to the test.
class HeldLoop final : public Executor {
 public:
  void Post(Task task) override { posted_.set_value(std::move(task)); }
  void PostAfter(absl::Duration /*delay*/, Task task) override { Post(std::move(task)); }
  Task AwaitTask() { return task_.get(); }

 private:
  std::promise<Task> posted_;
  std::future<Task> task_ = posted_.get_future();
};

// A descriptor of this process that listens on `port`, or -1.
int ListeningSocket(uint16_t port) {
  for (int fd = 0; fd < 1024; ++fd) {
    sockaddr_in address = {};
    socklen_t size = sizeof address;
    int listens = 0;
    socklen_t flag_size = sizeof listens;
    if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &flag_size) == 0 && listens != 0 &&
        getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0 && ntohs(address.sin_port) == port)
      return fd;
  }
  return -1;
}

class HttpServerTest : public ::testing::Test {
 protected:
  void Start(uint16_t port = 0) {
    const auto page = [](const Request&, const LoopCaller&) { return Response{200, "up", "text/plain"}; };
    const auto on_loop = [this](const Request&, const LoopCaller& loop) {
      return Response{loop.Call([this] { return ran_on_loop_ = true; }) ? 200 : 503, ""};
    };
    const auto stream = [](const Request&, const LoopCaller&) {
      Response response{200, "", "text/plain"};
      response.stream = [](BodyWriter& writer) { EXPECT_TRUE(writer.Write("one ") && writer.Write("two")); };
      return response;
    };
    auto started = Server::Start({"127.0.0.1", port}, &loop_,
                                 {{{"/", page}, {"/loop", on_loop}, {"/stream", stream}, LogLevelRoute()}});
    ASSERT_TRUE(started.ok()) << started.status();
    server_ = *std::move(started);
    client_ = std::make_unique<httplib::Client>("127.0.0.1", server_->port());
    client_->set_read_timeout(60);
  }
  static int StatusOf(const httplib::Result& result) { return result ? result->status : 0; }

  HeldLoop loop_;
  bool ran_on_loop_ = false;
  std::unique_ptr<Server> server_;
  std::unique_ptr<httplib::Client> client_;
};

TEST_F(HttpServerTest, SendsAStream) {
  Start();
  const httplib::Result result = client_->Get("/stream");
  ASSERT_EQ(StatusOf(result), 200);
  EXPECT_EQ(result->body, "one two");
}

TEST_F(HttpServerTest, ServesAgainAfterAnErrorOfAccept) {
  next_accept_error = ENFILE;
  Start();
  EXPECT_EQ(StatusOf(client_->Get("/")), 200);
  EXPECT_EQ(next_accept_error, 0);
}

TEST_F(HttpServerTest, HasABacklogAndListensAgainAfterItsSocketWasShutDown) {
  // A socket keeps its port through a shutdown only if it was bound to that number. `reserved` keeps other processes
  // from being given the port first.
  const int reserved = ::socket(AF_INET, SOCK_STREAM, 0);
  const int yes = 1;
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t address_size = sizeof address;
  ASSERT_EQ(setsockopt(reserved, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes), 0);
  ASSERT_EQ(bind(reserved, reinterpret_cast<sockaddr*>(&address), address_size), 0);
  ASSERT_EQ(getsockname(reserved, reinterpret_cast<sockaddr*>(&address), &address_size), 0);
  const uint16_t port = ntohs(address.sin_port);
  ASSERT_NO_FATAL_FAILURE(Start(port));
  close(reserved);
  ASSERT_EQ(StatusOf(client_->Get("/")), 200);
  const int socket = ListeningSocket(port);
  tcp_info info = {};
  socklen_t size = sizeof info;
  ASSERT_EQ(getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size), 0);
  EXPECT_GE(info.tcpi_sacked, 128u) << "the backlog of a listening socket";
  ASSERT_EQ(shutdown(socket, SHUT_RDWR), 0);  // accept fails with EINVAL
  while (ListeningSocket(port) < 0) std::this_thread::yield();
  EXPECT_EQ(StatusOf(client_->Get("/")), 200);
}

TEST_F(HttpServerTest, ATakenPortIsUnavailable) {
  Start();
  const absl::Status taken = Server::Start({"127.0.0.1", server_->port()}, &loop_, {}).status();
  EXPECT_TRUE(absl::IsUnavailable(taken));
  EXPECT_THAT(std::string(taken.message()), ::testing::HasSubstr("cannot listen on 127.0.0.1"));
}

TEST_F(HttpServerTest, CompressesWithGzipAndNeverWithBrotli) {
  Start();
  for (const auto& [accepted, used] : {std::pair("gzip, deflate, br", "gzip"), std::pair("br", "")}) {
    const httplib::Result result = client_->Get("/", {{"Accept-Encoding", accepted}});
    ASSERT_TRUE(result);
    EXPECT_EQ(result->get_header_value("Content-Encoding"), used);
  }
}

TEST_F(HttpServerTest, RejectsABodyOfUnknownSize) {
  Start();
  for (const auto& [name, value] : {std::pair("Transfer-Encoding", "chunked"), std::pair("Content-Encoding", "gzip")}) {
    EXPECT_EQ(StatusOf(client_->Put(kLogLevelPath, {{name, value}}, "", "application/json")), 411) << name;
  }
}

TEST_F(HttpServerTest, StopEndsAWaitingRequestAndCancelsItsTask) {
  Start();
  std::future<int> status = std::async(std::launch::async, [this] { return StatusOf(client_->Get("/loop")); });
  Task task = loop_.AwaitTask();
  server_->Stop();
  EXPECT_EQ(status.get(), 503);
  task();
  EXPECT_FALSE(ran_on_loop_);
}

TEST_F(HttpServerTest, TheLogLevelIsReadWithGetAndChangedWithPut) {
  Start();
  const std::string body = R"({"level": "debug"})";
  EXPECT_EQ(StatusOf(client_->Post(kLogLevelPath, body, "text/plain")), 405);
  EXPECT_EQ(StatusOf(client_->Put(kLogLevelPath, {{"ORIGIN", "null"}}, body, "text/plain")), 403);
  EXPECT_EQ(GetLogLevel(), "info");
  EXPECT_EQ(StatusOf(client_->Put(kLogLevelPath, body, "application/x-www-form-urlencoded")), 200);  // as curl -d
  const httplib::Result level = client_->Get(kLogLevelPath);
  ASSERT_TRUE(level);
  EXPECT_EQ(level->body, "{\n  \"level\": \"debug\"\n}\n");
  EXPECT_TRUE(SetLogLevel("info"));
}

// Threads get a stack that any recursion over a request's characters overflows.
class SmallStackTest : public HttpServerTest {
 protected:
#ifdef __SANITIZE_THREAD__  // its thread-local state, nearly 1 MiB, is taken from the stack
  static constexpr size_t kStackBytes = 1536 << 10;
#else
  static constexpr size_t kStackBytes = 512 << 10;
#endif

  void SetUp() override {
    ASSERT_EQ(pthread_getattr_default_np(&original_), 0);
    pthread_attr_t small;
    ASSERT_EQ(pthread_attr_init(&small), 0);
    ASSERT_EQ(pthread_attr_setstacksize(&small, kStackBytes), 0);
    ASSERT_EQ(pthread_setattr_default_np(&small), 0);
    pthread_attr_destroy(&small);
    Start();
  }
  void TearDown() override {
    pthread_setattr_default_np(&original_);
    pthread_attr_destroy(&original_);
  }

  // Sends `bytes` as they are, and returns the response.
  std::string Send(const std::string& bytes) const {
    const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    address.sin_port = htons(server_->port());
    EXPECT_EQ(connect(socket, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    shutdown(socket, SHUT_WR);
    std::string response;
    std::array<char, 4096> part{};
    for (ssize_t size = 0; (size = recv(socket, part.data(), part.size(), 0)) > 0;)
      response.append(part.data(), static_cast<size_t>(size));
    close(socket);
    return response;
  }

  static std::string Repeated(const std::string& text, size_t bytes) {
    std::string all;
    while (all.size() < bytes) all += text;
    return all;
  }

  pthread_attr_t original_{};
};

TEST_F(SmallStackTest, ARangeHeaderIsIgnored) {
  for (const char* name : {"Range", "rAnGe"}) {
    const std::string response =
        Send(absl::StrCat("GET / HTTP/1.1\r\n", name, ": bytes=", Repeated("0-0,", 8000), "0-0\r\n\r\n"));
    EXPECT_THAT(response, ::testing::AllOf(::testing::StartsWith("HTTP/1.1 200"), ::testing::EndsWith("\r\n\r\nup")));
  }
}

TEST_F(SmallStackTest, AMultipartBodyIsRefused) {
  const std::string body =
      "--b\r\nContent-Disposition: form-data; name=\"" + Repeated("a", 8000) + "\"\r\n\r\nx\r\n--b--\r\n";
  EXPECT_EQ(StatusOf(client_->Put(kLogLevelPath, body, "multipart/form-data; boundary=b")), 415);
}

TEST_F(SmallStackTest, DeeplyNestedJsonIsRefused) {
  const std::string body = R"({"a":)" + Repeated("[", 30000) + Repeated("]", 30000) + R"(,"b":1,"level":"info"})";
  EXPECT_EQ(StatusOf(client_->Put(kLogLevelPath, body, "application/json")), 400);
}

TEST_F(SmallStackTest, OddRequestsDoNotEndTheServer) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): every run sends the same requests
  const auto one_of = [&](const std::vector<std::string>& texts) { return texts[random() % texts.size()]; };
  const auto odd_text = [&] {
    const std::string piece =
        one_of({"0-1,", "1", "-", " ", "a", "/", "%", "%u0041", "&a=", ";q=", "\"", "[", "{\"a\":", "\xff", "\r", ":"});
    const std::array<size_t, 5> sizes = {0, 1, 100, 8000, 20000};
    return Repeated(piece, sizes.at(random() % sizes.size()));
  };
  for (int i = 0; i < 400; ++i) {
    std::string request = one_of({"GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS", "PRI"}) + " ";
    request += one_of({"/", kLogLevelPath});
    if (random() % 4 == 0) request += one_of({"", "?"}) + odd_text();
    request += one_of({" HTTP/1.1\r\nHost: localhost\r\n", " HTTP/1.0\r\n"});
    for (size_t headers = random() % 4; headers > 0; --headers) {
      request +=
          one_of({"Range: bytes=", "RANGE:bytes=0-", "Range : bytes=", "Range: a:\r\nRange: bytes=", "Host: ",
                  "Expect: ", "Content-Type: multipart/form-data; boundary=b\r\nX: ", "Content-Type: ",
                  "Content-Length: ", "Content-Type: application/x-www-form-urlencoded\r\nX: ", "Accept-Encoding: gzip",
                  "Transfer-Encoding: chunked", "Authorization: Basic ", ""});
      request += odd_text();
      request += "\r\n";
    }
    std::string body =
        one_of({"", "--b\r\nContent-Disposition: form-data; name=\"", "--b\r\nContent-Type: ", "{\"a\":"});
    body += odd_text();
    body += "\"\r\n\r\n";
    const std::string response = Send(absl::StrCat(request, "Content-Length: ", body.size(), "\r\n\r\n", body));
    ASSERT_THAT(response, ::testing::StartsWith("HTTP/1.1 ")) << "request " << i;
  }
  EXPECT_EQ(StatusOf(client_->Get("/")), 200);
}

// Calls the handler directly, so that the peer can have any address.
class LogLevelRouteTest : public ::testing::Test {
 protected:
  static Request From(const std::string& peer, const std::string& host) {
    return {"PUT", kLogLevelPath, peer, {{"host", host}}, R"({"level": "error"})"};
  }
  int Put(const Request& request, bool authenticated = false) {
    const Route route = LogLevelRoute([authenticated](const Request&) { return authenticated; });
    const int status = route.put(request, LoopCaller(&loop_)).status;
    EXPECT_EQ(GetLogLevel(), status == 200 ? "error" : "info");
    EXPECT_TRUE(SetLogLevel("info"));
    return status;
  }

  HeldLoop loop_;
};

TEST_F(LogLevelRouteTest, OnlyALocalOrAuthenticatedCallerMayChangeIt) {
  EXPECT_EQ(Put(From("127.0.0.1", "localhost:8080")), 200);
  EXPECT_EQ(Put(From("::1", "[::1]:8080")), 200);
  EXPECT_EQ(Put(From("::ffff:127.0.0.1", "127.0.0.1")), 200);
  EXPECT_EQ(Put(From("192.0.2.1", "localhost")), 403);
  EXPECT_EQ(Put(From("127.0.0.1", "127.0.0.1.example.com")), 403);
  EXPECT_EQ(Put(From("127.0.0.1", "[")), 403);
  EXPECT_EQ(Put(From("192.0.2.1", "zk.example.com"), /*authenticated=*/true), 200);
  Request proxied = From("127.0.0.1", "localhost");
  proxied.headers["x-forwarded-for"] = "192.0.2.1";
  EXPECT_EQ(Put(proxied), 403);
}

TEST_F(LogLevelRouteTest, AWebPageMayNeverChangeIt) {
  Request request = From("127.0.0.1", "localhost:8080");
  request.headers["origin"] = "http://localhost:8080";
  EXPECT_EQ(Put(request, /*authenticated=*/true), 403);
}

TEST_F(LogLevelRouteTest, ABadBodyChangesNothing) {
  Request request = From("127.0.0.1", "localhost");
  for (const char* body :
       {"", "debug", "[1]", "{}", R"({"level": 1})", R"({"level": "off"})", "{\"level\": \"\xff\"}"}) {
    request.body = body;
    EXPECT_EQ(Put(request), 400) << body;
  }
}

}  // namespace
}  // namespace synod::http
