// What the brokers' reports do not tell is never shown as no lag.
#include "broker/tools/client/link_json.h"

#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"

namespace synod::kafka {
namespace {

using broker::cluster::LinkReport;

// The link "east" has the topics "t0" and so on, and broker 1 is online.
class LinkJsonTest : public ::testing::Test {
 protected:
  void AddTopics(size_t count, size_t partitions) {
    for (size_t i = 0; i < count; ++i) {
      broker::cluster::TopicInfo topic;
      topic.id.bytes = {1, static_cast<uint8_t>(i / 256), static_cast<uint8_t>(i % 256)};
      topic.partitions.assign(partitions, {{broker::BrokerId(1)}});
      Children(broker::cluster::kTopicsPath).push_back({NameOf(i), broker::cluster::EncodeTopic(topic)});
      Children(broker::cluster::kLinkedTopicsPath)
          .push_back({topic.id.ToString(), broker::cluster::EncodeLinkedTopic({.link = "east", .name = NameOf(i)})});
    }
    report_.partitions = static_cast<int64_t>(count * partitions);
  }
  static std::string NameOf(size_t topic) { return "t" + std::to_string(topic); }
  std::vector<ChildZnode>& Children(std::string_view path) { return znodes_[std::string(path)]; }

  // "records/complete" of the topic, and then of these partitions.
  std::string LagOf(size_t topic, const std::vector<size_t>& partitions, const std::string& stored_report = "") {
    Children(broker::cluster::kLinksPath) = {{"east", broker::cluster::EncodeLink({})}};
    Children(broker::cluster::kBrokerIdsPath) = {{"1", ""}};
    Children(broker::cluster::kLinkReportsPath) = {
        {"1", stored_report.empty() ? broker::cluster::EncodeLinkReports({{"east", report_}}) : stored_report}};
    const auto read = [this](std::string_view path) -> absl::StatusOr<std::vector<ChildZnode>> {
      return Children(path);
    };
    const auto link = LinkJson(read, {.link = "east", .topics = {NameOf(topic)}, .partitions = true});
    const nlohmann::ordered_json& json = link.value().at("topics").at(0);
    const auto text = [](const nlohmann::ordered_json& of) {
      return (of.at("lag_complete") == false && !of.at("lag_records").is_null() ? ">=" : "") +
             of.at("lag_records").dump();
    };
    std::string lags = text(json);
    for (const size_t partition : partitions) lags += " " + text(json.at("partitions").at(partition));
    return lags;
  }

  LinkReport report_;
  std::map<std::string, std::vector<ChildZnode>> znodes_;
};

TEST_F(LinkJsonTest, APartitionWhoseSourceIsSilentHasNoKnownLag) {
  AddTopics(2, 3);
  report_.AddLag({"t0", 0}, {.records = 7, .seconds = 1});
  EXPECT_EQ(LagOf(0, {0, 1}), "7 7 0");
  report_.AddLag({"t0", 1}, {.seconds = 30});
  EXPECT_EQ(LagOf(0, {0, 1, 2}), ">=7 7 null 0");
  EXPECT_EQ(LagOf(1, {0}), "0 0");
}

TEST_F(LinkJsonTest, AMissingLeaderLeavesTheOthersKnownOnlyIfTheControllerNamesIt) {
  AddTopics(2, 1);
  --report_.partitions;
  EXPECT_EQ(LagOf(1, {0}), "null null");
  ++report_.leaderless;
  report_.AddLag({"t0", 0}, {.at_least = true});
  EXPECT_EQ(LagOf(0, {0}), "null null");
  EXPECT_EQ(LagOf(1, {0}), "0 0");
}

TEST_F(LinkJsonTest, TopicsBeyondTheLimitAreUnknown) {
  AddTopics(LinkReport::kTopicsMax + 1, 1);
  for (size_t i = 0; i <= LinkReport::kTopicsMax; ++i) report_.AddLag({NameOf(i), 0}, {.records = 1});
  EXPECT_EQ(LagOf(0, {0}), ">=1 1");
  EXPECT_EQ(LagOf(LinkReport::kTopicsMax, {0}), "null null");
}

TEST_F(LinkJsonTest, PartitionsBeyondTheLimitAreUnknown) {
  AddTopics(2, LinkReport::kPartitionsMax + 1);
  for (int32_t i = 0; i <= int32_t{LinkReport::kPartitionsMax}; ++i) report_.AddLag({"t0", i}, {.records = 1});
  EXPECT_EQ(LagOf(0, {0, LinkReport::kPartitionsMax}), "2001 1 null");
  EXPECT_EQ(LagOf(1, {0}), "0 0");
}

TEST_F(LinkJsonTest, TheReportOfRelease04TellsOnlyOfTopics) {
  AddTopics(2, 1);
  const std::string old = R"({"version":1,"links":[{"link":"east","partitions":2,"records":4,"seconds":1,
                              "lagging":[{"topic":"t0","records":4,"seconds":1}]}]})";
  EXPECT_EQ(LagOf(0, {0}, old), "4 null");
  EXPECT_EQ(LagOf(1, {0}, old), "0 0");
}

}  // namespace
}  // namespace synod::kafka
