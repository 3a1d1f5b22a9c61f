// Accepting and limiting gRPC connections.
#include "coordinator/server/grpc_listener.h"

#include <sys/resource.h>

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "coordinator/server/grpc_connections.h"
#include "tests/unit/coordinator/server/config/parsed_config.h"
#include "tests/unit/coordinator/server/ensemble.h"

namespace synod::server {
namespace {

class GrpcListenerTest : public ::testing::Test {
 protected:
  ~GrpcListenerTest() override {
    for (const int socket : accepted_) close(socket);
  }
  bool WaitForAccepted(size_t count) {
    return testing::Eventually([&] {
      loop_.RunOneTurn(absl::Milliseconds(10));
      return accepted_.size() == count;
    });
  }
  // The server's end of a new connection.
  int NewConnection() {
    clients_.emplace_back(listener_->port());
    EXPECT_TRUE(WaitForAccepted(accepted_.size() + 1));
    return accepted_.back();
  }
  void CloseAccepted(int socket) {
    close(socket);
    std::erase(accepted_, socket);
  }

  process::Loop loop_;
  std::vector<int> accepted_;
  std::list<testing::RawClient> clients_;
  std::unique_ptr<GrpcListener> listener_ =
      *GrpcListener::Start("127.0.0.1", 0, &loop_, [this](int socket) { accepted_.push_back(socket); });
};

TEST_F(GrpcListenerTest, AcceptsAgainAfterRunningOutOfDescriptors) {
  NewConnection();
  clients_.emplace_back(listener_->port());
  rlimit limit = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
  const rlimit none = {0, limit.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const bool ran = loop_.RunOneTurn(testing::kPatience);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
  EXPECT_TRUE(ran);
  EXPECT_EQ(accepted_.size(), 1u);
  EXPECT_TRUE(WaitForAccepted(2));
}

TEST_F(GrpcListenerTest, TheLimitPerAddressCountsOpenConnectionsWithoutAStream) {
  size_t streaming = 0;
  GrpcConnections connections(1, 100,
                              [&](const std::string& address) { return address == "127.0.0.1" ? streaming : 0; });
  const int first = NewConnection();
  const int second = NewConnection();
  const int third = NewConnection();
  EXPECT_TRUE(connections.Admit(first, 50).ok());
  EXPECT_THAT(connections.Admit(second, 50).ToString(), ::testing::HasSubstr("maxClientCnxns"));
  streaming = 1;
  EXPECT_TRUE(connections.Admit(second, 50).ok());
  EXPECT_FALSE(connections.Admit(third, 50).ok());
  CloseAccepted(second);
  NewConnection();  // probably gets the same descriptor, and is not counted
  EXPECT_TRUE(connections.Admit(third, 50).ok());
}

TEST_F(GrpcListenerTest, TheLimitPerAddressAppliesOnceHalfOfAllSocketsAreInUse) {
  GrpcConnections connections(1, 8, [](const std::string&) { return size_t{0}; });
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(connections.Admit(NewConnection(), 1).ok()) << i;
  const int fourth = NewConnection();
  EXPECT_THAT(connections.Admit(fourth, 1).ToString(), ::testing::HasSubstr("raise maxClientCnxns"));
  CloseAccepted(accepted_.front());
  EXPECT_TRUE(connections.Admit(fourth, 1).ok());
}

// L14
TEST_F(GrpcListenerTest, OnlyAnAddressWithFewConnectionsGetsTheLastSockets) {
  GrpcConnections connections(0, 16, nullptr);
  EXPECT_TRUE(connections.Admit(NewConnection(), 14).ok());
  const int second = NewConnection();
  EXPECT_THAT(connections.Admit(second, 14).ToString(), ::testing::HasSubstr("reserved"));
  CloseAccepted(accepted_.front());
  EXPECT_TRUE(connections.Admit(second, 14).ok());
}

TEST_F(GrpcListenerTest, TheOverallLimitIsSharedWithOtherSockets) {
  GrpcConnections connections(0, 3, nullptr);
  const int first = NewConnection();
  EXPECT_TRUE(connections.Admit(first, 2).ok());
  EXPECT_FALSE(connections.HasRoom(2));
  EXPECT_TRUE(absl::IsResourceExhausted(connections.Admit(NewConnection(), 2)));
  EXPECT_TRUE(connections.HasRoom(1));
  CloseAccepted(first);
  EXPECT_TRUE(connections.HasRoom(2));
}

// Whether the server answers the preface of HTTP/2 instead of closing the connection.
bool OpensChannel(testing::RawClient& client) {
  client.Send(std::string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") + std::string("\0\0\0\4\0\0\0\0\0", 9));
  return !client.Read(1).empty();
}

TEST(GrpcPortTest, IdleChannelsOfBothPortsCountAgainstMaxClientCnxns) {
  const testing::TempDirectory directory;
  ServerConfig config = testing::SmallConfig(directory.path());
  config.max_connections_per_address = 2;
  config.max_connections = 2;  // 18 client sockets
  testing::Running running(config);
  ASSERT_TRUE(running.status().ok()) << running.status();
  testing::Stream session(running);  // its connection is not idle
  ASSERT_TRUE(testing::Eventually([&] { return running.Status().ready(); }));
  ASSERT_TRUE(session.Connect());
  std::list<testing::RawClient> idle;
  for (const bool admitted : {true, true, true, true, false}) {  // up to half of the sockets
    for (const uint16_t port : {running.server().client_port(), running.server().grpc_port()}) {
      EXPECT_EQ(OpensChannel(idle.emplace_back(port)), admitted) << port;
    }
  }
  idle.clear();
  EXPECT_TRUE(testing::Eventually([&] { return OpensChannel(idle.emplace_back(running.server().grpc_port())); }));
}

TEST(GrpcPortTest, ATakenDefaultPortLeavesGrpcOnTheClientPort) {
  const testing::TempDirectory directory;
  testing::Port taken;
  taken.Listen();
  ServerConfig config = testing::SmallConfig(directory.path());
  config.grpc_port = taken.number();
  config.grpc_port_named = Parsed("dataDir=/d\n").grpc_port_named;
  testing::Running running(config);
  ASSERT_TRUE(running.status().ok()) << running.status();
  EXPECT_EQ(running.server().grpc_port(), running.server().client_port());
  EXPECT_EQ(running.Status().grpc_address(), running.address());
}

TEST(GrpcPortTest, AnImpossibleDefaultPortIsAWarning) {
  for (const char* lines : {"clientPort=65500", "clientPort=7980", "clientPort=2788\nserver.1=a:2888:3888"}) {
    const ServerConfig config = Parsed(std::string("dataDir=/d\n") + lines);
    EXPECT_FALSE(config.grpc_listener) << lines;
    EXPECT_THAT(config.warnings, ::testing::Contains(::testing::HasSubstr("on the client port only")));
  }
}

}  // namespace
}  // namespace synod::server
