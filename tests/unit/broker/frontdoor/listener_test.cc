// The listeners with real sockets, on one thread: the loop runs a turn whenever the client waits.
#include "broker/frontdoor/listener.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <asio/buffer.hpp>
#include <asio/ip/tcp.hpp>
#include <csignal>

#include "broker/protocol/headers.h"
#include "tests/support/test_executor.h"

namespace synod::broker::frontdoor {
namespace {

using asio::ip::tcp;
using handlers::RequestInfo;
using handlers::Respond;
using protocol::FetchRequest;
using protocol::FetchResponse;
using protocol::HeartbeatRequest;
using protocol::HeartbeatResponse;
using protocol::ProduceRequest;
using protocol::ProduceResponse;

class SteppedClock : public Clock {
 public:
  absl::Duration Monotonic() const override { return now; }
  int64_t WallMillis() const override { return 0; }
  absl::Duration now = absl::Seconds(1);
};

class ListenerTest : public ::testing::Test {
 protected:
  static constexpr int kTurnsMax = 5000;  // of 1 ms when nothing moves

  struct Client {
    Client(process::Loop* loop, uint16_t port) : loop(loop) {
      socket.connect({asio::ip::make_address("127.0.0.1"), port});
      socket.non_blocking(true);
    }
    void Send(std::string_view bytes) {
      asio::error_code error;
      for (int turns = 0; !bytes.empty() && turns < kTurnsMax; ++turns) {
        bytes.remove_prefix(socket.send(asio::buffer(bytes.data(), bytes.size()), 0, error));
        loop->RunOneTurn(absl::Milliseconds(1));
      }
      EXPECT_TRUE(bytes.empty());
    }
    template <typename Request>
    void Ask(const Request& request, int16_t version) {
      std::string frame;
      protocol::AppendRequest(request, version, 1, "me", &frame);
      Send(frame);
    }
    // The next frame; empty: the connection was closed.
    std::string Receive() {
      for (int turns = 0; turns < kTurnsMax; ++turns) {
        if (input.size() >= 4 && input.size() - 4 >= static_cast<size_t>(protocol::FrameSize(input))) {
          const size_t bytes = static_cast<size_t>(protocol::FrameSize(input));
          std::string frame = input.substr(4, bytes);
          input.erase(0, 4 + bytes);
          return frame;
        }
        std::vector<char> buffer(1 << 20);
        asio::error_code error;
        const size_t bytes = socket.receive(asio::buffer(buffer), 0, error);
        if (error && error != asio::error::would_block) return "";
        input.append(buffer.data(), bytes);
        if (bytes == 0) loop->RunOneTurn(absl::Milliseconds(1));
      }
      ADD_FAILURE() << "no answer";
      return "";
    }
    bool Closed() { return Receive().empty(); }

    process::Loop* const loop;
    asio::io_context context;
    tcp::socket socket{context};
    std::string input;
  };

  void Start() {
    auto started = Listeners::Start(config_, &loop_, &dispatch_, &clock_);
    ASSERT_TRUE(started.ok()) << started.status();
    listeners_ = *std::move(started);
  }
  // Heartbeats are answered at once, but for those of the group "later".
  void ServeHeartbeats() {
    dispatch_.Serve<HeartbeatRequest>(
        {0, 4}, [this](const RequestInfo& info, const HeartbeatRequest& request, Respond<HeartbeatResponse> respond) {
          info_ = info;
          if (request.group_id == "later") {
            later_ = std::move(respond);
          } else {
            respond(HeartbeatResponse{});
          }
        });
  }

  SteppedClock clock_;
  process::Loop loop_;
  handlers::Dispatch dispatch_{&clock_};
  ListenersConfig config_{.addresses = {{"PLAINTEXT", "127.0.0.1", 0}, {"INTERNAL", "localhost", 0}}};
  std::unique_ptr<Listeners> listeners_;
  RequestInfo info_;
  Respond<HeartbeatResponse> later_;
};

TEST_F(ListenerTest, HandlersAreToldTheListener) {
  ServeHeartbeats();
  Start();
  for (const std::string name : {"PLAINTEXT", "INTERNAL"}) {
    ASSERT_NE(listeners_->port(name), 0);
    Client client(&loop_, listeners_->port(name));
    client.Ask(HeartbeatRequest{}, 4);
    EXPECT_FALSE(client.Closed());
    EXPECT_EQ(info_.listener, name);
    EXPECT_EQ(info_.client_host, "127.0.0.1");
  }
  EXPECT_EQ(listeners_->port("NONE"), 0);
  EXPECT_EQ(listeners_->accepted_connections(), 2u);
}

TEST_F(ListenerTest, LargeRequestsAndAnswersArriveWhole) {
  std::string stored;
  dispatch_.Serve<ProduceRequest>(
      {3, 9}, [&](const RequestInfo&, const ProduceRequest& request, Respond<ProduceResponse> respond) {
        stored += *request.topic_data[0].partition_data[0].records;
        respond(ProduceResponse{});
      });
  dispatch_.Serve<FetchRequest>({4, 12}, [&](const RequestInfo&, const FetchRequest&, Respond<FetchResponse> respond) {
    FetchResponse response;
    response.responses.resize(1);
    response.responses[0].partitions.resize(1);
    response.responses[0].partitions[0].records = stored;
    respond(response);
  });
  Start();
  Client client(&loop_, listeners_->port("PLAINTEXT"));
  std::string sent;
  for (int i = 0; i < 12; ++i) {
    const std::string records(1'500'000, static_cast<char>('a' + i));
    ProduceRequest request;
    request.acks = 1;
    request.topic_data = {{"t", {{0, records}}}};
    client.Ask(request, 9);
    sent += records;
  }
  for (int i = 0; i < 12; ++i) ASSERT_FALSE(client.Closed());
  client.Ask(FetchRequest{}, 12);
  const std::string frame = client.Receive();
  const absl::StatusOr<FetchResponse> response = protocol::DecodeResponse<FetchResponse>(frame, 12);
  ASSERT_TRUE(response.ok()) << response.status();
  EXPECT_TRUE(*response->responses[0].partitions[0].records == sent);
}

// In a file in memory, of which the test says what is on the disk.
struct TestFileRecords final : FileRecords {
  static constexpr size_t kPosition = 77;
  explicit TestFileRecords(size_t size) : contents(size, '\0'), stand_in(size, '?') {
    for (size_t i = 0; i < size; ++i) contents[i] = static_cast<char>(i % 251);
    EXPECT_EQ(pwrite(fd, contents.data(), size, kPosition), static_cast<ssize_t>(size));
  }
  ~TestFileRecords() override { close(fd); }
  std::string_view bytes() const override { return stand_in; }
  int descriptor() const override { return fd; }
  uint64_t position() const override { return kPosition; }
  bool revoked() const override { return truncated; }
  bool InMemory(size_t from, size_t size) const override { return evicted < from || evicted >= from + size; }
  std::optional<std::string> Read(size_t from, size_t size) const override {
    ++reads;
    return unreadable ? std::nullopt : std::optional(contents.substr(from, size));
  }

  const int fd = memfd_create("records", 0);
  std::string contents;
  const std::string stand_in;
  size_t evicted = SIZE_MAX;  // a byte that is not in memory
  bool truncated = false;
  bool unreadable = false;
  mutable int reads = 0;
};

class FileResponseTest : public ListenerTest {
 protected:
  FileResponseTest() {
    (void)std::signal(SIGPIPE, SIG_IGN);
    dispatch_.SetDiskReads(&disk_);
    dispatch_.Serve<FetchRequest>({4, 16},
                                  [this](const RequestInfo& info, const FetchRequest&, Respond<FetchResponse> respond) {
                                    *info.file_records = {small_, large_};
                                    respond(Response(large_->bytes(), small_->bytes()));
                                  });
    ServeHeartbeats();
    Start();
  }
  static FetchResponse Response(std::string_view large, std::string_view small) {
    FetchResponse response;
    response.responses.resize(2);
    response.responses[0].partitions.resize(3);
    response.responses[0].partitions[0].records = large;
    response.responses[0].partitions[2].records = "from memory";
    response.responses[1].partitions.resize(1);
    response.responses[1].partitions[0].records = small;
    return response;
  }
  std::string Expected(int16_t version) const {
    std::string frame;
    protocol::AppendResponse(Response(large_->contents, small_->contents), version, 1, &frame);
    return frame.substr(protocol::kFrameSizeBytes);
  }
  // Leaves the response waiting for the disk.
  void FetchEvicted(Client* client) {
    small_->evicted = 0;
    large_->evicted = 0;
    client->Ask(FetchRequest{}, 12);
    for (int turns = 0; disk_.Idle() && turns < kTurnsMax; ++turns) loop_.RunOneTurn(absl::Milliseconds(1));
    ASSERT_FALSE(disk_.Idle());
  }
  void RunDisk() {
    disk_.RunUntil([this] { return disk_.Idle(); });
  }

  sim::TestExecutor disk_;
  const std::shared_ptr<TestFileRecords> large_ = std::make_shared<TestFileRecords>(12 << 20);  // fills the socket
  const std::shared_ptr<TestFileRecords> small_ = std::make_shared<TestFileRecords>(100);
};

TEST_F(FileResponseTest, RecordsInFilesArriveInTheirPlace) {
  Client client(&loop_, listeners_->port("PLAINTEXT"));
  for (const int16_t version : std::vector<int16_t>{4, 15}) {
    client.Ask(FetchRequest{}, version);
    client.Ask(HeartbeatRequest{}, 4);
    EXPECT_TRUE(client.Receive() == Expected(version));
    EXPECT_FALSE(client.Closed());
  }
  EXPECT_EQ(large_.use_count(), 1);
  EXPECT_GT(dispatch_.figures().at("Fetch").bytes_out, 2 * large_->contents.size());
}

TEST_F(FileResponseTest, EvictedRecordsAreReadOnTheOtherThread) {
  dispatch_.SetDiskReads(&loop_);
  large_->evicted = 5'000'000;
  small_->evicted = 0;
  Client client(&loop_, listeners_->port("PLAINTEXT"));
  client.Ask(FetchRequest{}, 12);
  EXPECT_TRUE(client.Receive() == Expected(12));
  EXPECT_EQ(large_->reads, 1);
  EXPECT_EQ(small_->reads, 1);
}

TEST_F(FileResponseTest, AHangingReadDelaysNobodyElseAndAFailedOneEndsTheConnection) {
  Client client(&loop_, listeners_->port("PLAINTEXT")), other(&loop_, listeners_->port("PLAINTEXT"));
  FetchEvicted(&client);
  other.Ask(HeartbeatRequest{}, 4);
  EXPECT_FALSE(other.Closed());
  large_->unreadable = true;
  RunDisk();
  EXPECT_TRUE(client.Closed());
}

TEST_F(FileResponseTest, TruncationEndsTheConnection) {
  Client reading(&loop_, listeners_->port("PLAINTEXT")), sending(&loop_, listeners_->port("PLAINTEXT"));
  FetchEvicted(&reading);
  large_->evicted = SIZE_MAX;
  sending.Ask(FetchRequest{}, 12);
  large_->truncated = true;
  RunDisk();
  EXPECT_TRUE(reading.Closed());
  EXPECT_TRUE(sending.Closed());
}

TEST_F(ListenerTest, WhatIsNoRequestClosesTheConnection) {
  ServeHeartbeats();
  Start();
  Client client(&loop_, listeners_->port("PLAINTEXT"));
  std::string frame;
  protocol::AppendRequest(HeartbeatRequest{}, 4, 1, "me", &frame);
  client.Send(frame + "GET / HTTP/1.1\r\n\r\n");
  EXPECT_FALSE(client.Closed()) << "what came before is answered";
  EXPECT_TRUE(client.Closed());
  EXPECT_EQ(listeners_->open_connections(), 0u);
}

TEST_F(ListenerTest, ConnectionsHaveALimit) {
  ServeHeartbeats();
  config_.policy.broker.connections = 1;
  Start();
  Client first(&loop_, listeners_->port("PLAINTEXT"));
  first.Ask(HeartbeatRequest{}, 4);
  Client second(&loop_, listeners_->port("INTERNAL"));
  EXPECT_TRUE(second.Closed());
  EXPECT_FALSE(first.Closed());
}

TEST_F(ListenerTest, IdleConnectionsAreClosedButNotThoseThatWaitForAnAnswer) {
  ServeHeartbeats();
  config_.idle_max = absl::Milliseconds(20);
  Start();
  Client idle(&loop_, listeners_->port("PLAINTEXT")), waiting(&loop_, listeners_->port("PLAINTEXT"));
  waiting.Ask(HeartbeatRequest{"later"}, 4);
  idle.Ask(HeartbeatRequest{}, 4);
  EXPECT_FALSE(idle.Closed());
  clock_.now += absl::Milliseconds(19);
  idle.Ask(HeartbeatRequest{}, 4);
  EXPECT_FALSE(idle.Closed()) << "it said something meanwhile";
  clock_.now += absl::Milliseconds(20);
  EXPECT_TRUE(idle.Closed());
  EXPECT_EQ(listeners_->open_connections(), 1u);
  later_(HeartbeatResponse{});
  EXPECT_FALSE(waiting.Closed());
}

// The parameter is the number of network threads.
class ThreadedListenerTest : public ListenerTest, public ::testing::WithParamInterface<size_t> {
 protected:
  ThreadedListenerTest() {
    config_.network_threads = GetParam();
    ServeHeartbeats();
  }
  template <typename Condition>
  bool RunUntil(Condition condition) {
    for (int turns = 0; turns < 10 * kTurnsMax; ++turns) {
      if (condition()) return true;
      loop_.RunOneTurn(absl::Milliseconds(1));
    }
    return false;
  }
  // Returns when the listener has seen the end of the input, behind a request that waits.
  void AskAndShutDown(Client* client) {
    client->Ask(HeartbeatRequest{"later"}, 4);
    client->socket.shutdown(tcp::socket::shutdown_send);
    ASSERT_TRUE(RunUntil([this] { return later_ != nullptr; }));
    Client other(&loop_, listeners_->port("PLAINTEXT"));
    other.Ask(HeartbeatRequest{}, 4);
    ASSERT_FALSE(other.Closed());
  }
};
INSTANTIATE_TEST_SUITE_P(Threads, ThreadedListenerTest, ::testing::Values(0, 1));

TEST_P(ThreadedListenerTest, AClientThatEndsItsInputGetsItsAnswers) {
  Start();
  Client client(&loop_, listeners_->port("PLAINTEXT"));
  AskAndShutDown(&client);
  later_(HeartbeatResponse{});
  EXPECT_FALSE(client.Closed());
  EXPECT_TRUE(client.Closed());
}

TEST_P(ThreadedListenerTest, AClientThatEndsItsInputIsNotKeptForALateAnswer) {
  config_.idle_max = absl::Milliseconds(20);
  Start();
  Client client(&loop_, listeners_->port("PLAINTEXT"));
  AskAndShutDown(&client);
  EXPECT_TRUE(RunUntil([this] {
    clock_.now += config_.idle_max;
    return listeners_->open_connections() == 0;
  }));
}

TEST_P(ThreadedListenerTest, ResponsesCountAsUnsentUntilTheSocketTakesThem) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  const auto records = std::make_shared<TestFileRecords>(16 << 20);
  dispatch_.SetDiskReads(&loop_);
  dispatch_.Serve<FetchRequest>(
      {4, 16}, [&](const RequestInfo& info, const FetchRequest&, Respond<FetchResponse> respond) {
        *info.file_records = {records};
        FetchResponse response;
        response.responses.emplace_back().partitions.emplace_back().records = records->bytes();
        respond(response);
      });
  Start();
  Client stalled(&loop_, listeners_->port("PLAINTEXT")), other(&loop_, listeners_->port("PLAINTEXT"));
  const auto memory_is_short = [&] {
    other.Ask(HeartbeatRequest{}, 4);
    return !other.Closed() && info_.memory_is_short;
  };
  dispatch_.CountUnsent(256 << 20);  // the next byte is too much
  stalled.Ask(FetchRequest{}, 12);
  EXPECT_TRUE(RunUntil(memory_is_short));
  EXPECT_GT(stalled.Receive().size(), records->contents.size());
  EXPECT_TRUE(RunUntil([&] { return !memory_is_short(); }));
  stalled.Ask(FetchRequest{}, 12);
  EXPECT_TRUE(RunUntil(memory_is_short));
  stalled.socket.close();
  EXPECT_TRUE(RunUntil([&] { return !memory_is_short(); }));
}

TEST_F(ListenerTest, StopSendsWhatWasAnsweredAndDropsWhatComesLater) {
  ServeHeartbeats();
  Start();
  Client answered(&loop_, listeners_->port("PLAINTEXT")), waiting(&loop_, listeners_->port("PLAINTEXT"));
  answered.Ask(HeartbeatRequest{"later"}, 4);
  Respond<HeartbeatResponse> first = std::move(later_);
  waiting.Ask(HeartbeatRequest{"later"}, 4);
  first(HeartbeatResponse{});
  listeners_->Stop();
  EXPECT_EQ(listeners_->open_connections(), 0u);
  EXPECT_FALSE(answered.Closed());
  EXPECT_TRUE(answered.Closed());
  later_(HeartbeatResponse{});
  EXPECT_TRUE(waiting.Closed());
  listeners_.reset();
  loop_.RunOneTurn(absl::ZeroDuration());
}

TEST_F(ListenerTest, AnAddressThatIsTakenIsUnavailable) {
  Start();
  config_.addresses = {{"OTHER", "127.0.0.1", listeners_->port("PLAINTEXT")}};
  EXPECT_TRUE(absl::IsUnavailable(Listeners::Start(config_, &loop_, &dispatch_, &clock_).status()));
}

}  // namespace
}  // namespace synod::broker::frontdoor
