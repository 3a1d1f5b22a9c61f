#include "broker/peers/peer_fetches.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "broker/model/receive_buffer.h"
#include "broker/protocol/headers.h"
#include "tests/support/fake_name_server.h"

namespace synod::broker::peers {
namespace {

using asio::ip::tcp;

// Another broker's door: takes connections, and answers when the test says so.
class Door {
 public:
  struct Visit {
    explicit Visit(tcp::socket s) : socket(std::move(s)) {}
    tcp::socket socket;
    std::array<char, 4> size{};
    std::string frame;  // without its size; empty: none yet
  };

  explicit Door(process::Loop* loop)
      : acceptor_(loop->context(), tcp::endpoint(asio::ip::make_address("127.0.0.1"), 0)) {
    Accept();
  }
  uint16_t port() const { return acceptor_.local_endpoint().port(); }
  std::vector<std::shared_ptr<Visit>> visits;

  void Read(const std::shared_ptr<Visit>& visit) {
    visit->frame.clear();
    asio::async_read(visit->socket, asio::buffer(visit->size), [visit](const asio::error_code& error, size_t) {
      if (error) return;
      size_t size = 0;
      for (char byte : visit->size) size = size << 8 | static_cast<uint8_t>(byte);
      std::string frame(size, '\0');
      asio::error_code ignored;
      asio::read(visit->socket, asio::buffer(frame), ignored);
      visit->frame = frame;
    });
  }
  // Answers what came last, and waits for more.
  void Answer(const std::shared_ptr<Visit>& visit, const protocol::FetchResponse& response, int32_t off_by = 0) {
    const auto header = protocol::ParseRequestHeader(visit->frame);
    ASSERT_TRUE(header.has_value());
    std::string frame;
    protocol::AppendResponse(response, header->api_version, header->correlation_id + off_by, &frame);
    Read(visit);
    asio::write(visit->socket, asio::buffer(frame));
  }

 private:
  void Accept() {
    acceptor_.async_accept([this](const asio::error_code& error, tcp::socket socket) {
      if (error) return;
      Read(visits.emplace_back(std::make_shared<Visit>(std::move(socket))));
      Accept();
    });
  }
  tcp::acceptor acceptor_;
};

class PeerFetchesTest : public ::testing::Test {
 protected:
  struct Result {
    bool done = false;
    absl::Status status;
    std::string records;
  };
  std::shared_ptr<Result> Fetch(int32_t broker = 2, absl::Duration timeout = absl::Seconds(30)) {
    protocol::FetchRequest request;
    request.max_wait_ms = 500;
    request.session_id = 77;
    auto result = std::make_shared<Result>();
    fetches_.Fetch(BrokerId(broker), request, timeout, [result](protocol::PeerClient::Answer answer) {
      result->done = true;
      result->status = answer.status();
      if (answer.ok()) result->records = std::string(*answer->response->responses.at(0).partitions.at(0).records);
    });
    return result;
  }
  static protocol::FetchResponse Response(std::string_view records) {
    protocol::FetchResponse response;
    response.responses.emplace_back().partitions.emplace_back().records = records;
    return response;
  }
  template <typename Condition>
  void RunUntil(Condition condition) {
    for (int turns = 0; !condition(); ++turns) {
      ASSERT_LT(turns, 1000);
      loop_.RunOneTurn(absl::Milliseconds(100));
    }
  }
  bool Asked(size_t visit) const { return door_.visits.size() > visit && !door_.visits[visit]->frame.empty(); }

  process::Loop loop_;
  Door door_{&loop_};
  PeerFetches fetches_{
      &loop_, [this](BrokerId id) {
        return id == BrokerId(2) ? std::optional(PeerFetches::Address{"127.0.0.1", door_.port()}) : std::nullopt;
      }};
};

TEST_F(PeerFetchesTest, C9AnotherClusterSendsTwoLargeResponsesAtATime) {
  fetches_.SetForeign("the source", std::make_shared<PeerFetches::Limits>());
  std::vector<std::shared_ptr<Result>> results;
  const auto failed = [&] { return std::ranges::count_if(results, [](const auto& result) { return result->done; }); };
  for (size_t i = 0; i < 3; ++i) {
    results.push_back(Fetch());
    RunUntil([&] { return Asked(i); });
  }
  const std::array<char, 4> size = {1, 0, 0, 0};  // 16 MiB
  for (const auto& visit : door_.visits) asio::write(visit->socket, asio::buffer(size));
  RunUntil([&] { return failed() == 1; });
  for (const auto& visit : door_.visits) visit->socket.close();
  RunUntil([&] { return failed() == 3; });
  const auto refused = [](const auto& result) { return absl::StrContains(result->status.message(), "no room"); };
  EXPECT_EQ(std::ranges::count_if(results, refused), 1);

  const auto later = Fetch();
  RunUntil([&] { return Asked(3); });
  const std::string large(13 << 20, 'x');
  std::thread writer([&] { door_.Answer(door_.visits[3], Response(large)); });
  for (int turns = 0; !later->done && turns < 100'000; ++turns) loop_.RunOneTurn(absl::Milliseconds(100));
  writer.join();
  EXPECT_EQ(later->records.size(), large.size());
}

TEST_F(PeerFetchesTest, BringsRequestAndAnswer) {
  auto result = Fetch();
  EXPECT_FALSE(result->done);
  RunUntil([&] { return Asked(0); });
  const auto header = protocol::ParseRequestHeader(door_.visits[0]->frame);
  ASSERT_TRUE(header.has_value());
  EXPECT_EQ(header->api_version, protocol::kReplicaFetchVersion);
  const auto request = protocol::FetchRequest::Decode(header->body, header->api_version);
  ASSERT_TRUE(request.ok()) << request.status();
  EXPECT_EQ(request->session_id, 77);
  const std::string large(3 << 20, 'x');
  // The answer does not fit the buffers of the kernel: it is written while we read.
  std::thread writer([&] { door_.Answer(door_.visits[0], Response(large)); });
  RunUntil([&] { return result->done; });
  writer.join();
  EXPECT_EQ(result->records, large);
}

TEST_F(PeerFetchesTest, OneConnectionServesRequestAfterRequest) {
  for (int i = 0; i < 3; ++i) {
    auto result = Fetch();
    RunUntil([&] { return Asked(0); });
    door_.Answer(door_.visits[0], Response(std::to_string(i)));
    RunUntil([&] { return result->done; });
    EXPECT_EQ(result->records, std::to_string(i));
  }
  EXPECT_EQ(door_.visits.size(), 1u);
}

TEST_F(PeerFetchesTest, LaterResponsesDoNotOverwriteKeptRecords) {
  std::vector<OwnedBytes> kept;
  const std::vector<std::string> sent = {std::string(40'000, 'a'), std::string(40'000, 'b')};
  for (size_t i = 0; i < sent.size(); ++i) {
    fetches_.Fetch(BrokerId(2), {}, absl::Seconds(30), [&](protocol::PeerClient::Answer answer) {
      kept.push_back(answer.value().buffer->Share(*answer->response->responses.at(0).partitions.at(0).records));
    });
    RunUntil([&] { return Asked(0); });
    door_.Answer(door_.visits[0], Response(sent[i]));
    RunUntil([&] { return kept.size() > i; });
  }
  for (size_t i = 0; i < sent.size(); ++i) EXPECT_TRUE(kept.at(i).bytes == sent[i]) << i;
}

TEST_F(PeerFetchesTest, SecondRequestDoesNotWaitForTheFirst) {
  auto first = Fetch();
  auto second = Fetch();
  RunUntil([&] { return Asked(0) && Asked(1); });
  door_.Answer(door_.visits[1], Response("b"));
  RunUntil([&] { return first->done || second->done; });
  door_.Answer(door_.visits[0], Response("a"));
  RunUntil([&] { return first->done && second->done; });
}

TEST_F(PeerFetchesTest, ClosedConnectionIsNoticedAndMadeAnew) {
  auto result = Fetch();
  RunUntil([&] { return Asked(0); });
  door_.visits[0]->socket.close();
  RunUntil([&] { return result->done; });
  EXPECT_TRUE(absl::IsUnavailable(result->status)) << result->status;
  result = Fetch();
  RunUntil([&] { return Asked(1); });
  door_.Answer(door_.visits[1], Response("a"));
  RunUntil([&] { return result->done; });
  EXPECT_TRUE(result->status.ok());
}

TEST_F(PeerFetchesTest, SilenceEndsAtTheTimeout) {
  auto result = Fetch(2, absl::Milliseconds(50));
  RunUntil([&] { return result->done; });
  EXPECT_TRUE(absl::IsDeadlineExceeded(result->status)) << result->status;
}

// The sender adds a piece whenever the receiver's loop has waited in vain, so time passes only while bytes arrive.
class SlowPeerTest : public PeerFetchesTest {
 protected:
  static constexpr absl::Duration kTimeout = absl::Milliseconds(500);

  // Writes the response to the first request of each connection in pieces, until `done`.
  template <typename Condition>
  void Trickle(const std::string& records, size_t piece_bytes, Condition done) {
    std::string frame;
    protocol::AppendResponse(Response(records), protocol::kReplicaFetchVersion, 1, &frame);
    for (size_t at = 0; !done() && at < frame.size(); at += piece_bytes) {
      asio::error_code ignored;
      for (const auto& visit : door_.visits)
        asio::write(visit->socket, asio::buffer(std::string_view(frame).substr(at, piece_bytes)), ignored);
      loop_.context().run_for(absl::ToChronoNanoseconds(kTimeout / 20));
    }
    RunUntil(done);
  }
};

TEST_F(SlowPeerTest, AResponseThatKeepsArrivingOutlastsTheTimeout) {
  for (const size_t threads : {0, 1}) {
    PeerFetches fetches(
        &loop_,
        [this](BrokerId) {
          return PeerFetches::Address{"127.0.0.1", door_.port()};
        },
        process::SystemLookUp, {}, threads);
    door_.visits.clear();
    std::optional<absl::Status> status;
    fetches.Fetch(BrokerId(2), {}, kTimeout, [&](protocol::PeerClient::Answer answer) { status = answer.status(); });
    RunUntil([&] { return Asked(0); });
    EXPECT_FALSE(fetches.Receives(BrokerId(2)));
    bool received = false;
    Trickle(std::string(50 << 13, 'x'), 8 << 10, [&] {
      received |= fetches.Receives(BrokerId(2));
      return status.has_value();
    });
    EXPECT_EQ(status, absl::OkStatus()) << threads;
    EXPECT_TRUE(received);
  }
}

TEST_F(SlowPeerTest, C9ATrickleCountsAsSilence) {
  const auto result = Fetch(2, kTimeout);
  RunUntil([&] { return Asked(0); });
  Trickle(std::string(1000, 'x'), 10, [&] { return result->done; });
  EXPECT_TRUE(absl::IsDeadlineExceeded(result->status)) << result->status;
}

TEST_F(SlowPeerTest, C9AnotherClusterHoldsABoundedNumberOfSlowResponses) {
  fetches_.SetForeign("the source", std::make_shared<PeerFetches::Limits>());
  std::vector<std::shared_ptr<Result>> results(33);
  for (auto& result : results) result = Fetch(2, kTimeout);
  RunUntil([&] { return door_.visits.size() == results.size(); });
  const auto ended = [&] { return std::ranges::count_if(results, [](const auto& result) { return result->done; }); };
  Trickle(std::string(1 << 20, 'x'), 8 << 10, [&] { return ended() > 0; });
  EXPECT_EQ(ended(), 1);
  fetches_.Abort();
  EXPECT_EQ(ended(), 33);
}

TEST_F(SlowPeerTest, AnIdleConnectionThatThePeerHasClosedIsReplacedWhileAnOlderOneStands) {
  const auto waiting = Fetch(), first = Fetch();
  RunUntil([&] { return Asked(0) && Asked(1); });
  door_.Answer(door_.visits[1], Response("first"));
  RunUntil([&] { return waiting->done || first->done; });
  ASSERT_TRUE(first->done);
  door_.visits[1]->socket.close();
  loop_.context().run_for(std::chrono::milliseconds(1100));
  const auto second = Fetch();
  RunUntil([&] { return Asked(2) || second->done; });
  EXPECT_FALSE(second->done) << second->status;
}

TEST_F(PeerFetchesTest, PipelinedRequestsShareAConnectionAndARoundTrip) {
  for (const size_t threads : {0, 1}) {
    PeerFetches fetches(
        &loop_,
        [this](BrokerId) {
          return PeerFetches::Address{"127.0.0.1", door_.port()};
        },
        process::SystemLookUp, {}, threads);
    door_.visits.clear();
    std::vector<int32_t> answered;  // -1: it failed
    const auto encode = [](int32_t id, std::string* frame) {
      protocol::AppendRequest(protocol::FetchRequest(), protocol::kReplicaFetchVersion, id, "", frame);
    };
    for (int i = 0; i < 6; ++i) {
      const auto take = [&](const protocol::PeerClient::Frame& frame, ReceiveBuffer*) {
        answered.push_back(frame.ok() ? protocol::CorrelationIdOf(*frame).value_or(0) : -1);
      };
      fetches.Ask(BrokerId(2), encode, absl::Seconds(30), take, /*pipelined=*/true);
    }
    RunUntil([&] { return Asked(0); });
    door_.Answer(door_.visits[0], Response(""));
    RunUntil([&] { return Asked(0); });
    std::string request, responses;
    encode(0, &request);
    EXPECT_EQ(door_.visits[0]->socket.available(), 4 * request.size()) << "behind the second";
    for (const int32_t id : {2, 3, 4})
      protocol::AppendResponse(Response(std::string(id == 3 ? 70'000 : 1, 'x')), protocol::kReplicaFetchVersion, id,
                               &responses);
    asio::write(door_.visits[0]->socket, asio::buffer(responses));
    RunUntil([&] { return answered.size() == 4; });
    door_.visits[0]->socket.close();
    RunUntil([&] { return answered.size() == 6; });
    EXPECT_EQ(answered, (std::vector<int32_t>{1, 2, 3, 4, -1, -1}));
    EXPECT_EQ(door_.visits.size(), 1u);
  }
}

TEST_F(PeerFetchesTest, AnswerToAnotherRequestIsRefused) {
  auto result = Fetch();
  RunUntil([&] { return Asked(0); });
  door_.Answer(door_.visits[0], Response("a"), /*off_by=*/1);
  RunUntil([&] { return result->done; });
  EXPECT_TRUE(absl::IsDataLoss(result->status)) << result->status;
}

TEST_F(PeerFetchesTest, UnknownBrokerIsUnavailable) {
  auto result = Fetch(9);
  EXPECT_FALSE(result->done) << "never inside the call";
  RunUntil([&] { return result->done; });
  EXPECT_TRUE(absl::IsUnavailable(result->status));
}

TEST_F(PeerFetchesTest, ANameThatHangsKeepsNoOtherLeaderAway) {
  synod::testing::FakeNameServer names;
  names.Hold("broker1");
  const auto address_of = [this](BrokerId id) {
    return std::optional(PeerFetches::Address{"broker" + std::to_string(id.value()), door_.port()});
  };
  PeerFetches fetches(&loop_, address_of, names.look_up());
  for (const int32_t id : {1, 2})
    fetches.Fetch(BrokerId(id), protocol::FetchRequest(), absl::Hours(1), [](protocol::PeerClient::Answer) {});
  RunUntil([&] { return Asked(0); });
  EXPECT_EQ(door_.visits.size(), 1u);
  names.Release("broker1");
  RunUntil([&] { return Asked(1); });
}

}  // namespace
}  // namespace synod::broker::peers
