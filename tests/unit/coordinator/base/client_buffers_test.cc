// Which connections are closed when clients hold too much memory together (L19).
#include "coordinator/base/client_buffers.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>

namespace synod {
namespace {

constexpr uint64_t kMegabyte = 1 << 20;

class ClientBuffersTest : public ::testing::Test {
 protected:
  struct Client final : ClientBuffers::Holder {
    void DropBuffers() override { dropped = true; }
    bool dropped = false;
  };

  Client& Hold(const std::string& address, uint64_t megabytes) {
    buffers_.Charge(&clients_.emplace_back(), address, megabytes * kMegabyte);
    buffers_.CheckInvariants();
    return clients_.back();
  }

  struct SetClock final : Clock {
    absl::Duration Monotonic() const override { return now; }
    int64_t WallMillis() const override { return 0; }
    absl::Duration now;
  } clock_;
  std::deque<Client> clients_;
  ClientBuffers buffers_{&clock_, 100 * kMegabyte, "key"};
};

TEST_F(ClientBuffersTest, TheAddressThatHoldsMostLosesConnectionsThoughEachOfThemIsSmall) {
  const Client& large = Hold("10.0.0.1", 30);
  for (int i = 0; i < 14; ++i) Hold("10.0.0.2", 5);
  clock_.now += absl::Seconds(1);
  EXPECT_EQ(buffers_.dropped_connections(), 0U);
  EXPECT_EQ(buffers_.LargestHolder().address, "10.0.0.2");
  EXPECT_FALSE(Hold("10.0.0.3", 1).dropped);
  EXPECT_FALSE(large.dropped);
  EXPECT_EQ(buffers_.dropped_connections(), 3U) << "until an eighth is free";
}

TEST_F(ClientBuffersTest, AFreshReplyOutlastsSmallerOnesThatAreNotRead) {
  const Client& paused = Hold("10.0.0.1", 45);
  clock_.now += absl::Seconds(1);
  EXPECT_FALSE(Hold("10.0.0.2", 60).dropped);
  EXPECT_TRUE(paused.dropped);
}

TEST_F(ClientBuffersTest, ASmallOldReplyOutlastsAFloodOfFreshOnes) {
  const Client& quiet = Hold("10.0.0.1", 5);
  clock_.now += absl::Seconds(1);
  for (int i = 0; i < 100; ++i) Hold("10.0.0.2", 2);
  EXPECT_FALSE(quiet.dropped);
}

TEST_F(ClientBuffersTest, DroppedBytesCountUntilTheyAreFreed) {
  EXPECT_FALSE(Hold("10.0.0.1", 120).dropped) << "it is alone";
  Hold("10.0.0.2", 40);
  EXPECT_TRUE(buffers_.exhausted());
  Hold("10.0.0.3", 1);
  EXPECT_EQ(buffers_.dropped_connections(), 1U);
  for (Client& client : clients_) buffers_.Charge(&client, "", 0);
  EXPECT_EQ(buffers_.used(), 0U);
  EXPECT_EQ(buffers_.LargestIfShort().address, "10.0.0.1");
  clock_.now += absl::Minutes(1);
  EXPECT_EQ(buffers_.LargestIfShort().address, "");
  buffers_.CheckInvariants();
}

}  // namespace
}  // namespace synod
