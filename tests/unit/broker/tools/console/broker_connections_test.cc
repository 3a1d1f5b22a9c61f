// The connections to the brokers, used from several threads.
#include "broker/tools/console/broker_connections.h"

#include <gtest/gtest.h>

#include <array>
#include <memory>

#include "broker/tools/console/requests.h"
#include "tests/support/on_threads.h"
#include "tests/unit/broker/tools/console/fake_broker.h"

namespace synod::console::topics {
namespace {

class BrokerConnectionsTest : public ::testing::Test {
 protected:
  Pending<Metadata> Ask(const FakeBroker& broker) {
    return connections_.Submit<Metadata>(broker.address(), GetMetadata);
  }

  std::array<FakeBroker, 2> brokers_;
  BrokerConnections connections_{std::make_shared<kafka::KafkaSecurity>()};
};

TEST_F(BrokerConnectionsTest, ThreadsShareOneConnectionToEachBroker) {
  testing::OnThreads(4, [this](int thread) {
    for (int i = 0; i < 10; ++i) {
      const absl::StatusOr<Metadata> metadata = Ask(brokers_.at((thread + i) % 2)).Take();
      ASSERT_TRUE(metadata.ok()) << metadata.status();
      EXPECT_TRUE(metadata->topics.contains("orders"));
      connections_.CloseIdle();
    }
  });
  for (const FakeBroker& broker : brokers_) {
    EXPECT_EQ(broker.connections(), 1);
    EXPECT_EQ(broker.requests(), 20);
  }
}

TEST_F(BrokerConnectionsTest, AFrozenBrokerDoesNotHoldUpAnother) {
  brokers_[0].Freeze();
  const Pending<Metadata> unanswered = Ask(brokers_[0]);
  ASSERT_TRUE(brokers_[0].AwaitRequests(1));
  EXPECT_EQ(Ask(brokers_[1]).Take().status(), absl::OkStatus());
}

// A query that was left to its deadline would say "no response in time".
TEST_F(BrokerConnectionsTest, StopEndsTheRunningTheQueuedAndLaterQueries) {
  brokers_[0].Freeze();
  std::array<Pending<Metadata>, 3> waiting = {Ask(brokers_[0]), Ask(brokers_[0]), Ask(brokers_[0])};
  ASSERT_TRUE(brokers_[0].AwaitRequests(1));
  testing::OnThreads(4, [&](int thread) {
    if (thread == 3) return connections_.Stop();
    EXPECT_EQ(waiting.at(thread).Take().status(),
              absl::UnavailableError(thread == 0 ? "no valid response" : "the server is stopping"));
  });
  EXPECT_EQ(Ask(brokers_[1]).Take().status(), absl::UnavailableError("the server is stopping"));
  EXPECT_EQ(brokers_[0].requests(), 1);
  EXPECT_EQ(brokers_[1].connections(), 0);
}

}  // namespace
}  // namespace synod::console::topics
