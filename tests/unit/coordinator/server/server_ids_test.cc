// Server ids 0 and above 255, and the wait for the own host name.
#include <string>
#include <vector>

#include "coordinator/base/server_number.h"
#include "coordinator/server/offline/verify.h"
#include "coordinator/server/own_name.h"
#include "tests/unit/coordinator/server/config/parsed_config.h"
#include "tests/unit/coordinator/server/ensemble.h"

namespace synod::server {
namespace {

TEST(ServerIds, ZeroAndLargeIdsAreReadFromTheConfiguration) {
  const std::string text = "dataDir=/d\nserver.0=a:1:2\nserver.256=b:1:2\nserver.4294967294=c:1:2\n";
  for (const uint32_t number : {0u, 256u, 4294967294u}) {
    const ServerConfig config = Parsed(text, std::to_string(number));
    EXPECT_NE(config.id, ServerId(0));
    EXPECT_EQ(ServerNumber(config.id), number);
    EXPECT_THAT(config.membership, ::testing::StartsWith("server.0=a:1:2:participant\nserver.256="));
  }
  EXPECT_THAT(Error("dataDir=/d\nserver.1=a:1:2\n", "0"), ::testing::HasSubstr("no line server.0 "));
}

TEST(ServerIds, ServerZeroLeadsIsShownAsZeroAndRestarts) {
  const std::vector<uint32_t> numbers = {0, 1000};
  testing::Ensemble ensemble(2, [&](ServerConfig* config) {
    config->id = ServerWithNumber(numbers[config->id.value() - 1]);
    for (node::Seed& seed : config->seeds) seed.server = ServerWithNumber(numbers[seed.server.value() - 1]);
    config->seeds[1].role = consensus::MemberRole::kLearner;
    config->election_timeout_min = absl::Milliseconds(200);  // a single voter cannot lose an election
    config->election_timeout_max = absl::Milliseconds(400);
    config->observer = config->id == config->seeds[1].server;
  });
  ASSERT_TRUE(ensemble.WaitReady());
  ASSERT_TRUE(ensemble.at(1).Call(testing::CreateRequest("/a", "1")).ok());
  EXPECT_EQ(ensemble.at(0).Status().server_id(), 0u);
  const v1::StatusReply observer = ensemble.at(1).Status();
  EXPECT_EQ(observer.server_id(), 1000u);
  EXPECT_EQ(observer.leader_id(), 0u);
  EXPECT_TRUE(observer.leader_known());
  EXPECT_THAT(testing::HttpGet(ensemble.at(1).server().admin_port(), "/metrics").body,
              ::testing::AllOf(::testing::HasSubstr("\nsynod_leader_id 0\n"),
                               ::testing::HasSubstr("\nsynod_leader_known 1\n")));
  ensemble.Stop(0);
  EXPECT_THAT(VerifyData(ensemble.Config(0).data_dir, "").text, ::testing::HasSubstr("hard state: server 0,"));
  ensemble.Start(0);
  ASSERT_TRUE(ensemble.WaitReady());
  EXPECT_TRUE(ensemble.at(0).Call(testing::GetRequest("/a")).ok());
}

TEST(OwnName, IsAwaitedOnlyIfClientsAreServedAtIt) {
  const auto look_ups = [](const std::string& text) {
    int count = 0;
    const process::NameLookUp third_time = [&](const std::string&) -> absl::StatusOr<std::vector<asio::ip::address>> {
      if (++count < 3) return absl::NotFoundError("no such host");
      return std::vector<asio::ip::address>{asio::ip::address_v4::loopback()};
    };
    AwaitOwnName(Parsed("dataDir=/d\n" + text, "1"), third_time, absl::ZeroDuration());
    return count;
  };
  EXPECT_EQ(look_ups("server.1=pod.test:1:2;pod.test:2181\n"), 3);
  EXPECT_EQ(look_ups("server.1=pod.test:1:2;other.test:2181\n"), 0);
  EXPECT_EQ(look_ups("server.1=127.0.0.1:1:2;127.0.0.1:2181\n"), 0);
}

}  // namespace
}  // namespace synod::server
