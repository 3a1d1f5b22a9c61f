// A whole broker beside a whole coordinator, both in this process.
#include "broker/server/server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <future>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/server/advertised.h"
#include "coordinator/client/blocking.h"
#include "tests/unit/coordinator/server/ensemble.h"

namespace synod::broker::server {
namespace {

using synod::server::testing::Eventually;
using synod::server::testing::HttpGet;
using synod::server::testing::Port;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// A broker that runs; leaves in order when this goes.
class RunningBroker {
 public:
  explicit RunningBroker(const BrokerConfig& config) {
    // Started and run by one thread, which is its loop.
    std::promise<absl::Status> started;
    std::future<absl::Status> status = started.get_future();
    thread_ = std::thread([this, config, started = std::move(started)]() mutable {
      absl::StatusOr<std::unique_ptr<Server>> server = Server::Start(config);
      if (server.ok()) server_ = *std::move(server);
      started.set_value(server.status());
      if (server_ != nullptr) server_->Run();
    });
    status_ = status.get();
  }
  ~RunningBroker() { Leave(); }
  void Leave() {
    if (!thread_.joinable()) return;
    if (server_ != nullptr) server_->Stop();
    thread_.join();
    server_.reset();
  }
  const absl::Status& status() const { return status_; }
  Server* operator->() { return server_.get(); }
  int Ready() { return HttpGet(server_->admin_port(), "/ready").code; }

 private:
  std::unique_ptr<Server> server_;
  absl::Status status_;
  std::thread thread_;
};

class ServerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(coordinator_.status().ok()) << coordinator_.status();
    ASSERT_TRUE(Eventually([&] { return coordinator_.Status().ready(); }));
  }
  BrokerConfig Config(const std::string& more = "") {
    absl::StatusOr<BrokerConfig> config =
        ParseConfig(absl::StrCat("broker.id=1\nlog.dirs=", directory_.path(),
                                 "/broker\nzookeeper.connect=127.0.0.1:", coordinator_.server().client_port(),
                                 "/kafka\nlisteners=PLAINTEXT://127.0.0.1:0\nsynod.admin.port=0\n", more),
                    {}, "localhost");
    EXPECT_TRUE(config.ok()) << config.status();
    return *config;
  }
  bool Registered(int id) {
    const grpc::Status status =
        coordinator_.Call(synod::server::testing::GetRequest(absl::StrCat("/kafka/brokers/ids/", id)));
    EXPECT_TRUE(status.ok() || status.error_code() == grpc::StatusCode::NOT_FOUND) << status.error_message();
    return status.ok();
  }

  synod::server::testing::TempDirectory directory_;
  synod::server::testing::Running coordinator_{synod::server::testing::SmallConfig(directory_.path() + "/coordinator")};
};

TEST_F(ServerTest, B2ServesRegisteredAndLeavesInOrder) {
  RunningBroker broker(Config());
  ASSERT_TRUE(broker.status().ok()) << broker.status();
  EXPECT_TRUE(Registered(1));
  EXPECT_TRUE(Eventually([&] { return broker.Ready() == 200; }));
  EXPECT_EQ(broker->Summary(), absl::StrCat("broker 1 serves on 127.0.0.1:", broker->port(),
                                            ", admin http://127.0.0.1:", broker->admin_port()));
  broker.Leave();
  EXPECT_FALSE(Registered(1)) << "others would wait for the end of its session";

  RunningBroker again(Config());
  EXPECT_TRUE(again.status().ok()) << again.status();
}

TEST_F(ServerTest, B24ADirectoryComesOnlineWhenMountedAndTheAuditLogAvoidsAnOfflineOne) {
  const std::string a = directory_.path() + "/a", b = directory_.path() + "/b", away = directory_.path() + "/away";
  const BrokerConfig config = Config(absl::StrCat("log.dirs=", a, ",", b, "\nsynod.audit.enable=true\n"));
  {
    const RunningBroker first(config);
    ASSERT_TRUE(first.status().ok()) << first.status();
    ASSERT_TRUE(Eventually(
        [&] { return coordinator_.Call(synod::server::testing::GetRequest("/kafka/synod/features")).ok(); }));
  }
  ASSERT_TRUE(std::filesystem::remove(a + "/audit.log"));
  std::filesystem::rename(a, away);
  RunningBroker broker(config);
  ASSERT_TRUE(broker.status().ok()) << broker.status();
  EXPECT_FALSE(std::filesystem::exists(a));
  EXPECT_TRUE(std::filesystem::exists(b + "/audit.log"));
  std::filesystem::rename(away, a);
  std::filesystem::rename(b, away);
  EXPECT_TRUE(Eventually([&] { return std::filesystem::exists(a + "/audit.log"); }));
}

TEST_F(ServerTest, AnAdvertisedAddressIsProved) {
  RunningBroker broker(Config());
  ASSERT_TRUE(broker.status().ok()) << broker.status();
  const cluster::Endpoint here{"PLAINTEXT", "127.0.0.1", broker->port()};
  EXPECT_TRUE(Eventually([&] { return !ProblemOfAdvertised(here, BrokerId(1), absl::Seconds(10)); }));
  EXPECT_THAT(*ProblemOfAdvertised(here, BrokerId(2), absl::Seconds(10)),
              AllOf(StartsWith("clients are told to connect to 127.0.0.1:"),
                    HasSubstr("another broker answers: set advertised.listeners")));
  Port closed;
  EXPECT_THAT(*ProblemOfAdvertised({"PLAINTEXT", "127.0.0.1", closed.number()}, BrokerId(1), absl::Seconds(10)),
              HasSubstr("the address is unreachable"));
  // The admin door speaks HTTP.
  EXPECT_THAT(*ProblemOfAdvertised({"PLAINTEXT", "127.0.0.1", broker->admin_port()}, BrokerId(1), absl::Seconds(10)),
              HasSubstr("is not a broker"));
}

TEST_F(ServerTest, ABrokerWithoutAnIdGetsOneAndKeepsIt) {
  BrokerConfig config = Config();
  config.options.id = kNoBroker;
  std::string summary;
  {
    RunningBroker broker(config);
    ASSERT_TRUE(broker.status().ok()) << broker.status();
    summary = broker->Summary();
    EXPECT_THAT(summary, StartsWith("broker 1001 serves"));
  }
  RunningBroker again(config);
  EXPECT_THAT(again->Summary(), StartsWith("broker 1001 serves"));
}

TEST_F(ServerTest, ATakenPortLeavesNoRegistration) {
  Port taken;
  taken.Listen();
  BrokerConfig config = Config();
  config.listeners[0].port = taken.number();
  RunningBroker broker(config);
  EXPECT_THAT(broker.status().message(), HasSubstr(absl::StrCat(taken.number()))) << broker.status();
  EXPECT_FALSE(Registered(1));
}

TEST_F(ServerTest, ATakenAdminPortIsAWarning) {
  Port taken;
  taken.Listen();
  BrokerConfig config = Config();
  config.admin_port = taken.number();
  RunningBroker broker(config);
  ASSERT_TRUE(broker.status().ok()) << broker.status();
  EXPECT_EQ(broker->admin_port(), 0);
}

TEST_F(ServerTest, WithoutAnEnsembleItSaysWhereItLooked) {
  Port closed;
  BrokerConfig config = Config();
  config.ensemble = absl::StrCat("127.0.0.1:", closed.number());
  config.ensemble_within = absl::Milliseconds(300);
  RunningBroker broker(config);
  EXPECT_EQ(broker.status().message(),
            absl::StrCat("the ensemble at ", config.ensemble,
                         " did not respond within 300ms; check that it is running and that zookeeper.connect "
                         "lists its client ports"));
}

TEST_F(ServerTest, ALogDirectoryBelongsToOneCluster) {
  ASSERT_TRUE(RunningBroker(Config()).status().ok());
  BrokerConfig elsewhere = Config();
  elsewhere.chroot = "/other";
  RunningBroker broker(elsewhere);
  EXPECT_THAT(broker.status().message(), HasSubstr("the log directory belongs to cluster"));
}

// The session, the read of the tree and the watch each need the credentials to get past this ACL.
TEST_F(ServerTest, CredentialsOpenAProtectedChrootAndARefusalNamesTheKey) {
  client::ClientOptions owner;
  owner.servers = absl::StrCat("127.0.0.1:", coordinator_.server().client_port());
  owner.credentials = {{"digest", "kafka:hunter2"}};
  auto connected = client::BlockingClient::Create(std::move(owner));
  ASSERT_TRUE(connected.ok()) << connected.status();
  client::CreateOptions protect;
  protect.acl = client::CreatorAcl();
  ASSERT_TRUE((*connected)->Create("/kafka", "", protect).ok());

  BrokerConfig config = Config();
  EXPECT_THAT(RunningBroker(config).status().message(), HasSubstr("set synod.zookeeper.auth.file"));
  config.ensemble_digest = Secret("kafka:hunter3");
  EXPECT_THAT(
      RunningBroker(config).status().message(),
      AllOf(HasSubstr("check the credentials in synod.zookeeper.auth.file"), ::testing::Not(HasSubstr("hunter"))));
  config.ensemble_digest = Secret("kafka:hunter2");
  RunningBroker broker(config);
  ASSERT_TRUE(broker.status().ok()) << broker.status();
  EXPECT_TRUE(Eventually([&] { return broker.Ready() == 200; }));
}

}  // namespace
}  // namespace synod::broker::server
