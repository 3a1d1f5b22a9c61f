#include "broker/server/admin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "broker/server/admin_pages.h"
#include "broker/server/metrics.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::broker::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using Json = nlohmann::json;

node::Figures Ready() {
  node::Figures figures;
  figures.broker = BrokerId(2);
  figures.readiness = {true, true, 5, 5};
  return figures;
}

// ---- /ready ----

TEST(AdminPages, ReadyNamesEverythingThatIsMissing) {
  EXPECT_THAT(WhyNotReady(Ready().readiness), IsEmpty());
  EXPECT_EQ(ReadyPage(Ready()).status, 200);
  node::Figures starting;
  starting.readiness.replicas_assigned = 3;
  starting.readiness.replicas_open = 1;
  EXPECT_THAT(WhyNotReady(starting.readiness),
              ElementsAre("the cluster metadata has not been loaded from the ensemble yet",
                          "the broker is not registered with the ensemble", "1 of 3 replicas are open"));
  const http::Response page = ReadyPage(starting);
  EXPECT_EQ(page.status, 503);
  EXPECT_EQ(Json::parse(page.body)["reasons"].size(), 3u);
}

TEST(AdminPages, ABrokerThatLeavesIsNotReady) {
  node::Figures leaving = Ready();
  leaving.readiness.leaving = true;
  EXPECT_THAT(WhyNotReady(leaving.readiness), ElementsAre("the broker is shutting down"));
}

TEST(AdminPages, AReadyBrokerHasCaughtUpOnlyWithAllReplicasOnlineAndInSync) {
  node::Figures figures = Ready();
  figures.readiness.maintenance = true;
  EXPECT_EQ(CaughtUpPage(figures).status, 200);
  figures.readiness.replicas_behind = 2;
  figures.readiness.replicas_offline = 1;
  EXPECT_THAT(WhyNotCaughtUp(figures.readiness),
              ElementsAre("2 replicas are not in sync", "1 replica is in an offline log directory"));
  EXPECT_EQ(CaughtUpPage(figures).status, 503);
  EXPECT_EQ(ReadyPage(figures).status, 200);
  EXPECT_EQ(CaughtUpPage(node::Figures()).status, 503) << "it does not know its replicas yet";
}

// ---- /status ----

TEST(AdminPages, StatusAndMetricsShowEachLogDirectory) {
  node::Figures figures = Ready();
  figures.log_dirs = {{"/a", "slow", "a sync hangs", false, 70, 100}, {"/b", "offline", "I/O error"}};
  EXPECT_EQ(Json::parse(StatusPage(figures, {}).body)["log_dirs"][1]["problem"], "I/O error");
  const std::string text = MetricsText(figures, {});
  for (const std::string line :
       {R"(slow{path="/a"} 1)", R"(slow{path="/b"} 0)", R"(offline{path="/b"} 1)", R"(free_bytes{path="/a"} 70)"})
    EXPECT_THAT(text, HasSubstr("synod_broker_log_dir_" + line));
  EXPECT_THAT(text, Not(HasSubstr(R"(free_bytes{path="/b"})")));
}

TEST(AdminPages, StatusShowsTheClusterAsTheBrokerSeesIt) {
  node::Figures figures = Ready();
  figures.partitions.led = 4;
  figures.partitions.offline = 1;
  figures.brokers = {{BrokerId(1), "a:9092", "r1", true, 3}, {BrokerId(2), "b:9092", "", false, 4}};
  Json status = Json::parse(StatusPage(figures, {}).body);
  EXPECT_EQ(status["broker"], 2);
  EXPECT_EQ(status["ready"], true);
  EXPECT_TRUE(status["controller"].is_null()) << "none is known";
  EXPECT_EQ(status["partitions"]["led"], 4);
  EXPECT_EQ(status["partitions"]["offline"], 1);
  EXPECT_EQ(status["brokers"][0]["address"], "a:9092");
  EXPECT_EQ(status["brokers"][0]["leaving"], true);
  figures.controller = BrokerId(2);
  EXPECT_EQ(Json::parse(StatusPage(figures, {}).body)["controller"], 2);
}

// ---- /metrics ----

TEST(Metrics, LagIsGivenPerGroupAndPartitionWhereItIsKnown) {
  node::Figures figures = Ready();
  figures.group_offsets = {{"billing", {"orders", 0}, 90, 100}, {"billing", {"orders", 1}, 7, std::nullopt}};
  const std::string text = MetricsText(figures, {});
  EXPECT_THAT(text, HasSubstr("synod_group_lag{group=\"billing\",topic=\"orders\",partition=\"0\"} 10\n"));
  EXPECT_THAT(text, HasSubstr("synod_group_committed_offset{group=\"billing\",topic=\"orders\",partition=\"1\"} 7\n"));
  EXPECT_THAT(text, Not(HasSubstr("synod_group_lag{group=\"billing\",topic=\"orders\",partition=\"1\"}")));
}

TEST(Metrics, AnyGroupNameMakesAValidLabelOfItsOwn) {
  const std::vector<std::pair<std::string, std::string>> labels = {{"caf\xc3\xa9", "caf\xc3\xa9"},
                                                                   {"caf\xe9", R"(caf\\xe9)"},
                                                                   {"caf\xe8", R"(caf\\xe8)"},
                                                                   {R"(caf\xe9)", R"(caf\\x5cxe9)"},
                                                                   {"\x1b[2J\xc2\x9b", R"(\\x1b[2J\\xc2\\x9b)"},
                                                                   {R"(corp\"x")", R"(corp\\\"x\")"}};
  for (const auto& [name, label] : labels) {
    node::Figures figures = Ready();
    figures.group_offsets = {{name, {"orders", 0}, 90, 100}};
    EXPECT_THAT(MetricsText(figures, {}), HasSubstr("synod_group_lag{group=\"" + label + "\",topic="));
  }
}

TEST(Metrics, RequestsAreCountedByApiWithTheirLatency) {
  node::Figures figures = Ready();
  node::RequestCounts& produce = figures.requests["Produce"];
  produce.requests = 2;
  produce.bytes_in = 1000;
  produce.latency.Add(absl::Microseconds(3));
  produce.latency.Add(absl::Milliseconds(5));
  figures.requests["Metadata"].requests = 1;
  const std::string text = MetricsText(figures, {});
  EXPECT_THAT(text, HasSubstr("synod_broker_requests_total{api=\"Produce\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("synod_broker_requests_total{api=\"Metadata\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("synod_broker_request_bytes_total{api=\"Produce\"} 1000\n"));
  EXPECT_THAT(text, HasSubstr("synod_broker_request_seconds_count{api=\"Produce\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("synod_broker_request_seconds_bucket{api=\"Produce\",le=\"4e-06\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("synod_broker_request_seconds_bucket{api=\"Produce\",le=\"+Inf\"} 2\n"));
}

// ---- over HTTP ----

class AdminDoorTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto door = http::Server::Start({}, &loop_, AdminRoutes({Ready, [](const auto& done) { done(Ready()); }}));
    ASSERT_TRUE(door.ok()) << door.status();
    door_ = *std::move(door);
    thread_ = std::thread([this] { loop_.Run(); });
  }
  void TearDown() override {
    if (door_ != nullptr) door_->Stop();
    loop_.Stop();
    thread_.join();
  }
  int Get(const char* path, std::string* body = nullptr) {
    httplib::Result result = httplib::Client("127.0.0.1", door_->port()).Get(path);
    if (!result) return 0;
    if (body != nullptr) *body = result->body;
    return result->status;
  }

  process::Loop loop_;
  std::unique_ptr<http::Server> door_;
  std::thread thread_;
};

TEST_F(AdminDoorTest, AnswersItsPages) {
  EXPECT_EQ(Get("/live"), 200);
  EXPECT_EQ(Get("/ready"), 200);
  EXPECT_EQ(Get("/caught-up"), 200);
  std::string body;
  EXPECT_EQ(Get("/status", &body), 200);
  EXPECT_EQ(Json::parse(body)["broker"], 2);
  EXPECT_EQ(Get("/metrics", &body), 200);
  EXPECT_THAT(body, HasSubstr("synod_broker_ready 1\n"));
  EXPECT_EQ(Get("/log/level"), 200);
  EXPECT_EQ(Get("/nothing"), 404);
}

TEST_F(AdminDoorTest, ALoopThatDoesNotAnswerIsNotLive) {
  loop_.Stop();
  EXPECT_EQ(Get("/live"), 503);
}

}  // namespace
}  // namespace synod::broker::server
