// The door's own rules, over a service without an ensemble.
#include "coordinator/server/frontdoor/grpc/session_stream.h"

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/unit/coordinator/server/frontdoor/grpc/door.h"

namespace synod::frontdoor {
namespace {

using ::testing::HasSubstr;

class SessionStreamTest : public testing::DoorTest {
 protected:
  struct Client {
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientReaderWriter<v1::ClientMessage, v1::ServerMessage>> stream;
    // The end of the stream, whatever still comes before it.
    grpc::Status End() {
      v1::ServerMessage rest;
      while (stream->Read(&rest)) {
      }
      return stream->Finish();
    }
  };

  std::unique_ptr<Client> Open() {
    auto client = std::make_unique<Client>();
    testing::Limit(&client->context);
    client->stream = stub_->Session(&client->context);
    return client;
  }
  std::unique_ptr<Client> Connect(uint32_t max_reply_bytes = 0) {
    auto client = Open();
    v1::ClientMessage message;
    message.mutable_connect()->set_timeout_ms(30000);
    message.mutable_connect()->set_max_reply_bytes(max_reply_bytes);
    v1::ServerMessage answer;
    EXPECT_TRUE(client->stream->Write(message));
    EXPECT_TRUE(client->stream->Read(&answer));
    EXPECT_TRUE(answer.has_connected());
    return client;
  }
  // Fewer than `count` if the stream ends first.
  static std::vector<v1::Reply> ReadReplies(Client& client, size_t count) {
    std::vector<v1::Reply> replies;
    for (v1::ServerMessage message; replies.size() < count && client.stream->Read(&message);) {
      for (v1::Item& item : *message.mutable_items()) replies.push_back(std::move(*item.mutable_reply()));
    }
    return replies;
  }
};

TEST_F(SessionStreamTest, RequestsOfOneMessageAreAnsweredInOrder) {
  Serve();
  auto client = Connect();
  v1::ClientMessage message;
  for (uint64_t i = 1; i <= 100; ++i) {
    v1::Request* request = message.add_requests();
    request->set_id(i);
    request->set_sequence(i);
    request->mutable_create()->set_path(absl::StrCat("/n", i));
  }
  ASSERT_TRUE(client->stream->Write(message));
  uint64_t seen = 0;
  v1::ServerMessage answer;
  while (seen < 100 && client->stream->Read(&answer)) {
    for (const v1::Item& item : answer.items()) {
      EXPECT_EQ(item.reply().id(), ++seen);
      EXPECT_EQ(item.reply().error(), v1::OK);
    }
  }
  EXPECT_EQ(seen, 100u);
}

TEST_F(SessionStreamTest, AClosedSessionEndsTheStreamWithOk) {
  Serve();
  auto client = Connect();
  v1::ClientMessage message;
  message.add_requests()->set_sequence(1);
  message.mutable_requests(0)->mutable_close_session();
  ASSERT_TRUE(client->stream->Write(message));
  EXPECT_TRUE(client->End().ok());
}

TEST_F(SessionStreamTest, AnythingBeforeConnectEndsTheStream) {
  Serve();
  auto client = Open();
  v1::ClientMessage message;
  message.add_requests()->mutable_exists()->set_path("/");
  ASSERT_TRUE(client->stream->Write(message));
  EXPECT_EQ(client->End().error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  client = Open();
  message.mutable_connect();
  ASSERT_TRUE(client->stream->Write(message));
  EXPECT_EQ(client->End().error_code(), grpc::StatusCode::INVALID_ARGUMENT);
}

TEST_F(SessionStreamTest, AWatchOfAnUnknownKindCannotBeSetAgain) {  // to leave it out would lose its events
  Serve();
  auto client = Open();
  v1::ClientMessage message;
  message.mutable_connect()->set_timeout_ms(30000);
  message.mutable_connect()->add_rearm()->set_kind(static_cast<v1::WatchKind>(99));
  ASSERT_TRUE(client->stream->Write(message));
  EXPECT_EQ(client->End().error_code(), grpc::StatusCode::INVALID_ARGUMENT);
}

TEST_F(SessionStreamTest, AMessageThatIsTooLargeEndsItsStreamOnly) {
  GrpcServerConfig config;
  config.message_bytes_max = 10000;
  Serve(config);
  auto other = Connect();
  auto client = Connect();
  v1::ClientMessage message;
  message.add_requests()->mutable_create()->mutable_data()->set_value(std::string(15000, 'x'));
  client->stream->Write(message);
  EXPECT_EQ(client->End().error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  client = Connect();
  message.mutable_requests(0)->mutable_create()->mutable_data()->set_value(std::string(20000, 'x'));
  client->stream->Write(message);
  EXPECT_THAT(client->End().error_message(), HasSubstr("Received message larger than max"));
  v1::ClientMessage ping;
  ping.set_ping(1);
  v1::ServerMessage answer;
  ASSERT_TRUE(other->stream->Write(ping));
  ASSERT_TRUE(other->stream->Read(&answer));
  EXPECT_EQ(answer.items(0).pong().ping(), 1u);
}

// The client keeps gRPC's default limit of 4 MiB per message.
TEST_F(SessionStreamTest, ManyLargeRepliesAreSplitAndFlowControlled) {
  Serve();
  ASSERT_TRUE(Create("/big", std::string(1'000'000, 'x')).ok());
  for (const v1::ReadStrength strength : {v1::SESSION, v1::LINEARIZABLE}) {
    auto client = Connect();
    v1::ClientMessage reads;
    for (uint64_t id = 0; id < 40; ++id) {
      v1::Request* read = reads.add_requests();
      read->set_id(id);
      read->set_strength(strength);
      read->mutable_get_data()->set_path("/big");
    }
    client->stream->WriteLast(reads, {});
    const std::vector<v1::Reply> replies = ReadReplies(*client, 40);
    ASSERT_EQ(replies.size(), 40u);
    for (uint64_t id = 0; id < 40; ++id) {
      EXPECT_EQ(replies[id].id(), id);
      EXPECT_EQ(replies[id].data().value().size(), 1'000'000u);
    }
    EXPECT_TRUE(client->End().ok());
  }
}

TEST_F(SessionStreamTest, AReplyOverTheClientsLimitFailsAlone) {
  Serve();
  ASSERT_TRUE(Create("/fits", std::string(9'000, 'x')).ok());
  ASSERT_TRUE(Create("/large", std::string(10'000, 'x')).ok());
  auto client = Connect(/*max_reply_bytes=*/10'000);
  v1::ClientMessage reads;
  for (const char* path : {"/large", "/fits"}) reads.add_requests()->mutable_get_data()->set_path(path);
  ASSERT_TRUE(client->stream->Write(reads));
  const std::vector<v1::Reply> replies = ReadReplies(*client, 2);
  ASSERT_EQ(replies.size(), 2u);
  EXPECT_EQ(replies[0].error(), v1::TOO_LARGE);
  EXPECT_THAT(replies[0].message(), HasSubstr("over the limit of 10000"));
  EXPECT_EQ(replies[1].data().value().size(), 9'000u);
}

TEST_F(SessionStreamTest, BeyondTheBoundTheStreamEndsAfterTheRepliesThatFit) {
  GrpcServerConfig config;
  config.unsent_bytes_max = 100'000;
  Serve(config);
  ASSERT_TRUE(Create("/big", std::string(200'000, 'x')).ok());
  auto client = Connect();
  v1::ClientMessage reads;
  for (int i = 0; i < 4; ++i) reads.add_requests()->mutable_get_data()->set_path("/big");
  ASSERT_TRUE(client->stream->Write(reads));
  EXPECT_EQ(ReadReplies(*client, 4).size(), 1u);
  EXPECT_EQ(client->End().error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
}

TEST_F(SessionStreamTest, AWriteBeforeAHalfCloseIsAnswered) {
  Serve();
  auto client = Connect();
  v1::ClientMessage message;
  message.add_requests()->set_sequence(1);
  message.mutable_requests(0)->mutable_create()->set_path("/a");
  client->stream->WriteLast(message, {});
  const std::vector<v1::Reply> replies = ReadReplies(*client, 1);
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_EQ(replies[0].result().path(), "/a");
  EXPECT_TRUE(client->End().ok());
}

TEST_F(SessionStreamTest, LargeListingsThatTakeTurnsAreAllAnsweredAfterAHalfClose) {  // L12
  constexpr int kChildren = 1500;
  constexpr size_t kListings = 30;  // more bytes than a stream may leave unsent
  Serve();
  auto client = Connect();
  v1::ClientMessage message;
  for (int i = 0; i <= kChildren; ++i) {
    v1::Request* request = message.add_requests();
    request->set_sequence(i + 1);
    request->mutable_create()->set_path(i == 0 ? "/w" : absl::StrCat("/w/", std::string(500, 'n'), i));
  }
  for (size_t i = 0; i < kListings; ++i) message.add_requests()->mutable_get_children()->set_path("/w");
  client->stream->WriteLast(message, {});
  const std::vector<v1::Reply> replies = ReadReplies(*client, kChildren + 1 + kListings);
  ASSERT_EQ(replies.size(), kChildren + 1 + kListings);
  EXPECT_GT(replies.back().ByteSizeLong(), size_t{kChildren} * 500);
  EXPECT_TRUE(client->End().ok());
}

TEST_F(SessionStreamTest, APingBeforeAHalfCloseIsAnswered) {
  Serve();
  auto client = Connect();
  v1::ClientMessage message;
  message.set_ping(7);
  client->stream->WriteLast(message, {});
  v1::ServerMessage answer;
  ASSERT_TRUE(client->stream->Read(&answer));
  ASSERT_EQ(answer.items_size(), 1);
  EXPECT_EQ(answer.items(0).pong().ping(), 7u);
  EXPECT_TRUE(client->End().ok());
}

TEST_F(SessionStreamTest, AMessageThatDoesNotParseIsAProtocolError) {
  Serve();
  auto client = Connect();
  v1::ClientMessage message;
  message.add_requests()->mutable_exists()->set_path("/\xe9");
  client->stream->Write(message);
  const grpc::Status status = client->End();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_THAT(status.error_message(), HasSubstr("UTF-8"));
}

TEST_F(SessionStreamTest, RequestsBehindACloseDoNotEndWithOk) {
  Serve();
  auto client = Connect();
  v1::ClientMessage message;
  message.add_requests()->set_sequence(1);
  message.mutable_requests(0)->mutable_close_session();
  message.add_requests()->mutable_exists()->set_path("/");
  ASSERT_TRUE(client->stream->Write(message));
  EXPECT_EQ(client->End().error_code(), grpc::StatusCode::UNAUTHENTICATED);
}

TEST_F(SessionStreamTest, StreamsOfOneAddressAreCounted) {  // maxClientCnxns
  GrpcServerConfig config;
  config.streams_per_address_max = 2;
  Serve(config);
  auto first = Connect();
  auto second = Connect();
  auto third = Open();
  grpc::Status refused = third->End();
  EXPECT_EQ(refused.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_THAT(refused.error_message(), HasSubstr("no more than 2 connections from 127.0.0.1 (maxClientCnxns)"));
  first->stream->WritesDone();
  EXPECT_TRUE(first->End().ok());
  EXPECT_TRUE(WaitStreams(1));
  EXPECT_NE(Connect(), nullptr);
}

TEST_F(SessionStreamTest, AStopOfTheServiceEndsStreamsWithUnavailable) {  // S8
  Serve();
  auto client = Connect();
  StopService();
  EXPECT_EQ(client->End().error_code(), grpc::StatusCode::UNAVAILABLE);
}

TEST_F(SessionStreamTest, AClientThatVanishesLeavesNothingBehind) {
  Serve();
  auto client = Connect();
  ASSERT_TRUE(WaitStreams(1));
  client->context.TryCancel();
  client->End();
  EXPECT_TRUE(WaitStreams(0));
}

// Fails if gRPC no longer calls the grpc_iomgr_run_in_background of session_thread.cc.
TEST_F(SessionStreamTest, TheCallbackApiStartsNoPollersOfItsOwn) {
  GrpcServerConfig config;
  config.writer_threads = 1;
  Serve(config);
  ASSERT_TRUE(Create("/a").ok());
  std::vector<std::string> names;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task"))
    std::getline(std::ifstream(thread.path() / "comm"), names.emplace_back());
  EXPECT_THAT(names, ::testing::IsSupersetOf({"grpc-sessions", "grpc-writer-0"}));
  EXPECT_THAT(names, ::testing::Not(::testing::Contains("nexting_thread")));
}

// The parameter is the number of writer threads.
class ManySessionStreamsTest : public SessionStreamTest, public ::testing::WithParamInterface<size_t> {
 protected:
  // Enough for two batches of a writer thread, and a rest for the streams' own thread.
  std::vector<std::unique_ptr<Client>> ServeAndConnect() {
    GrpcServerConfig config;
    config.writer_threads = GetParam();
    Serve(config);
    std::vector<std::unique_ptr<Client>> clients(40);
    for (auto& client : clients) client = Connect();
    return clients;
  }
};
INSTANTIATE_TEST_SUITE_P(Writers, ManySessionStreamsTest, ::testing::Values(0, 2));

TEST_P(ManySessionStreamsTest, EventsAndEndsOfOneTurnReachEveryClient) {
  const auto clients = ServeAndConnect();
  v1::ClientMessage watch;
  watch.add_requests()->mutable_exists()->set_path("/a");
  watch.mutable_requests(0)->mutable_exists()->set_watch(true);
  for (const auto& client : clients) ASSERT_TRUE(client->stream->Write(watch));
  for (const auto& client : clients) ASSERT_EQ(ReadReplies(*client, 1).size(), 1u);
  ASSERT_TRUE(Create("/a").ok());
  for (const auto& client : clients) {
    v1::ServerMessage message;
    ASSERT_TRUE(client->stream->Read(&message));
    EXPECT_EQ(message.items(0).event().path(), "/a");
  }
  StopService();
  for (const auto& client : clients) EXPECT_EQ(client->End().error_code(), grpc::StatusCode::UNAVAILABLE);
}

TEST_P(ManySessionStreamsTest, StopEndsStreamsThatAreIdleBlockedOrCancelled) {
  const auto clients = ServeAndConnect();
  ASSERT_TRUE(Create("/big", std::string(1'000'000, 'x')).ok());
  v1::ClientMessage reads;
  for (int i = 0; i < 8; ++i) reads.add_requests()->mutable_get_data()->set_path("/big");
  for (size_t i = 0; i < 4; ++i) ASSERT_TRUE(clients[i]->stream->Write(reads));  // more than the HTTP/2 window
  for (size_t i = 0; i < clients.size(); i += 2) clients[i]->context.TryCancel();
  server_->Stop();
  EXPECT_EQ(lone_.loop().Ask([this] { return server_->open_streams(); }), 0u);
  for (const auto& client : clients) EXPECT_FALSE(client->End().ok());
}

TEST_F(SessionStreamTest, ATakenPortIsAnError) {
  Serve();
  GrpcServerConfig config;
  config.address = absl::StrCat("127.0.0.1:", server_->port());
  absl::Status taken = GrpcServer::Start(config, &lone_.loop(), lone_.service(), [] { return ProcessInfo(); }).status();
  EXPECT_EQ(taken.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(taken.message()), HasSubstr(config.address));
}

}  // namespace
}  // namespace synod::frontdoor
