// Brokers that know the cluster from an ensemble in memory, and a client that asks them.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/znode_codec.h"
#include "broker/cluster/znode_layout.h"
#include "broker/handlers/admin/admin.h"
#include "tests/support/memory_ensemble.h"
#include "tests/support/test_executor.h"
#include "tests/unit/broker/handlers/admin/small_controller.h"

namespace synod::broker::handlers {

// What a broker is to its clients, as far as administration goes.
struct AdminBroker {
  AdminBroker(sim::MemoryEnsemble* ensemble, Executor* loop, BrokerId id)
      : options{.id = id}, store(ensemble->NewClient()), admin(&options, &image, store.get(), loop, Random(7)) {
    store->Follow(&image, [this](const cluster::ImageDelta& delta) { admin.OnImage(delta); });
  }
  BrokerOptions options;
  cluster::ClusterImage image;
  std::unique_ptr<sim::MemoryEnsemble::Client> store;
  Admin admin;
};

class AdminTest : public ::testing::Test {
 protected:
  AdminTest() {
    Put("/cluster/id", cluster::EncodeClusterId("abcdefghijklmnopqrstuv"));
    for (const int32_t id : {1, 2, 3}) Register(id);
    for (const int32_t id : {1, 2, 3})
      brokers_.push_back(std::make_unique<AdminBroker>(&ensemble_, &loop_, BrokerId(id)));
    Settle();
  }

  void Put(const std::string& path, std::string data) {
    cluster::Write write = cluster::Write::Put(path, std::move(data));
    write.make_parents = true;
    ASSERT_EQ(ensemble_.Commit({std::move(write)}).result, cluster::WriteResult::kDone) << path;
  }
  // A new process of the broker: another czxid.
  void Register(int32_t id) {
    Unregister(id);
    cluster::BrokerInfo info;
    info.id = BrokerId(id);
    info.registration.log_dir_id = "dir" + std::to_string(id);
    info.endpoints = {{"PLAINTEXT", "host" + std::to_string(id), 9092},
                      {"OUTSIDE", "public" + std::to_string(id), 19092}};
    if (id == 1) info.endpoints.push_back({"ONLY1", "only1", 1});
    info.rack = "rack" + std::to_string(id);
    Put(cluster::BrokerPath(BrokerId(id)), cluster::EncodeBroker(info, 0));
  }
  void Unregister(int32_t id) { ensemble_.Commit({cluster::Write::DeleteTree(cluster::BrokerPath(BrokerId(id)))}); }

  // Lets everything that is under way arrive.
  void Settle(absl::Duration time = absl::Milliseconds(50)) {
    bool over = false;
    loop_.PostAfter(time, [&over] { over = true; });
    loop_.RunUntil([&over] { return over; });
  }
  AdminBroker& broker(int32_t id = 1) { return *brokers_[static_cast<size_t>(id - 1)]; }

  // Asks, and runs until the answer is there.
  template <typename Handler, typename Request>
  typename Request::Response Ask(Handler& handler,
                                 void (Handler::*method)(const RequestInfo&, const Request&,
                                                         Respond<typename Request::Response>),
                                 const Request& request, int16_t version = Request::kMaxVersion) {
    std::optional<typename Request::Response> answer;
    (handler.*method)({.version = version, .listener = "PLAINTEXT"}, request,
                      [&](const auto& response) { answer = response; });
    const bool answered = loop_.RunUntil([&] { return answer.has_value(); });
    EXPECT_TRUE(answered);
    return answer.value_or(typename Request::Response());
  }

  protocol::MetadataResponse AskMetadata(const protocol::MetadataRequest& request, int16_t version = 12,
                                         int32_t at = 1) {
    return Ask(broker(at).admin.metadata, &Metadata::Handle, request, version);
  }
  static protocol::MetadataRequest Named(const std::vector<std::string>& names, bool create = false) {
    protocol::MetadataRequest request;
    request.topics.emplace();
    for (const std::string& name : names) request.topics->emplace_back().name = name;
    request.allow_auto_topic_creation = create;
    return request;
  }

  using CreateTopicsRequest = protocol::CreateTopicsRequest;
  static CreateTopicsRequest Creation(const std::string& name, int32_t partitions = 1, int16_t factor = 1,
                                      const std::map<std::string, std::string>& config = {}) {
    CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = partitions;
    topic.replication_factor = factor;
    for (const auto& [key, value] : config) topic.configs.push_back({key, value});
    request.timeout_ms = 30000;
    return request;
  }
  protocol::CreateTopicsResponse::Topics Create(const CreateTopicsRequest& request, int32_t at = 1) {
    return Ask(broker(at).admin.topics, &Topics::Create, request).topics.at(0);
  }
  void MustCreate(const std::string& name, int32_t partitions = 1, int16_t factor = 1,
                  const std::map<std::string, std::string>& config = {}) {
    const auto created = Create(Creation(name, partitions, factor, config));
    ASSERT_EQ(created.error_code, 0) << created.error_message.value_or("");
    Settle();
  }

  sim::TestExecutor loop_;
  sim::ExecutorClock clock_{&loop_};
  sim::MemoryEnsemble ensemble_{&loop_, &clock_, 1};
  SmallController controller_{&ensemble_};
  std::vector<std::unique_ptr<AdminBroker>> brokers_;
};

}  // namespace synod::broker::handlers
