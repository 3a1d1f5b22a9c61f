#include "tests/sim/brokers/administrator.h"

#include <algorithm>
#include <utility>

#include "tests/sim/brokers/table.h"
#include "tests/sim/brokers/transactions/topics.h"

namespace synod::sim {

using broker::ErrorCode;
using broker::protocol::AlterPartitionReassignmentsRequest;
using broker::protocol::AlterPartitionReassignmentsResponse;
using broker::protocol::CreateTopicsRequest;
using broker::protocol::CreateTopicsResponse;
using broker::protocol::DeleteTopicsRequest;
using broker::protocol::DeleteTopicsResponse;
using broker::protocol::ElectLeadersRequest;
using broker::protocol::ElectLeadersResponse;

namespace {

constexpr size_t kReplicas = 3;

}  // namespace

Administrator::Administrator(World* world, BrokerNetwork* network, NodeNumber self, int brokers,
                             std::vector<std::string> steady, std::string passing)
    : client_(world, network, self, brokers), steady_(std::move(steady)), passing_(std::move(passing)) {}

// `done` gets null if nobody answered.
template <typename Request>
void Administrator::Ask(const Request& request, int16_t version,
                        absl::AnyInvocable<void(const typename Request::Response*)> done) {
  client_.calls().Call(client_.AnyBroker(), kWorkLane, request, version, absl::Seconds(3),
                       [done = std::move(done)](absl::StatusOr<const typename Request::Response*> answer) mutable {
                         done(answer.ok() ? *answer : nullptr);
                       });
}

void Administrator::Create(const std::string& topic, int32_t partitions, int16_t replicas,
                           const std::map<std::string, std::string>& settings) {
  CreateTopicsRequest request;
  request.topics = {{topic, partitions, replicas}};
  if (topic == kTableTopic || topic == kBalancesTopic) {
    request.topics[0].configs = {{"cleanup.policy", "compact"},
                                 {"delete.retention.ms", "100"},
                                 {"segment.ms", "200"},
                                 {"min.cleanable.dirty.ratio", "0.01"}};
  }
  if (topic == kExpiringTopic) request.topics[0].configs = {{"retention.bytes", "4000"}, {"segment.bytes", "2000"}};
  if (topic == kUncleanTopic) request.topics[0].configs = {{"unclean.leader.election.enable", "true"}};
  for (const auto& [name, value] : settings) request.topics[0].configs.push_back({name, value});
  request.timeout_ms = 2000;
  Ask(request, 5, [=, this](const CreateTopicsResponse* answer) {
    const auto error =
        answer == nullptr ? ErrorCode::kRequestTimedOut : static_cast<ErrorCode>(answer->topics.at(0).error_code);
    if (error == ErrorCode::kNone) ++counts_.created;
    if (error == ErrorCode::kNone || error == ErrorCode::kTopicAlreadyExists) return;
    client_.After(absl::Milliseconds(200), [=, this] { Create(topic, partitions, replicas, settings); });
  });
}

void Administrator::Meddle() {
  client_.After(absl::Milliseconds(client_.random().Between(100, 1500)), [this] {
    if (stopped_) return;
    switch (client_.random().Below(5)) {
      case 0:
        Create(passing_, 3, static_cast<int16_t>(client_.random().Between(2, 3)));
        break;
      case 1:
        Delete();
        break;
      case 2:
        Elect();
        break;
      default:
        Move();
    }
    Meddle();
  });
}

void Administrator::Delete() {
  DeleteTopicsRequest request;
  request.topic_names = {passing_};
  request.timeout_ms = 2000;
  Ask(request, 5, [this](const DeleteTopicsResponse* answer) {
    if (answer != nullptr && answer->responses.at(0).error_code == 0) ++counts_.deleted;
  });
}

void Administrator::Move() {
  AlterPartitionReassignmentsRequest request;
  request.timeout_ms = 2000;
  AlterPartitionReassignmentsRequest::Topics::Partitions partition;
  const bool cancels = client_.random().OneIn(4);
  if (!cancels) {
    partition.replicas.emplace();
    while (partition.replicas->size() < std::min<size_t>(kReplicas, static_cast<size_t>(client_.brokers()))) {
      const int32_t id = client_.AnyBroker();
      if (std::count(partition.replicas->begin(), partition.replicas->end(), id) == 0)
        partition.replicas->push_back(id);
    }
  }
  request.topics.push_back({steady_[client_.random().Below(steady_.size())], {partition}});
  Ask(request, 0, [this, cancels](const AlterPartitionReassignmentsResponse* answer) {
    if (answer == nullptr || answer->error_code != 0 || answer->responses.at(0).partitions.at(0).error_code != 0)
      return;
    ++(cancels ? counts_.canceled : counts_.moved);
  });
}

void Administrator::ElectUnclean(const broker::TopicPartition& partition, NodeNumber through) {
  ElectLeadersRequest request;
  request.election_type = 1;
  request.topic_partitions = {{partition.topic, {partition.partition}}};
  request.timeout_ms = 2000;
  client_.calls().Call(through, client_.calls().IdleLane(through, kWorkLane), request, 1, absl::Seconds(3),
                       [](const absl::StatusOr<const ElectLeadersResponse*>&) {});
}

void Administrator::Elect() {
  ElectLeadersRequest request;
  request.timeout_ms = 2000;
  Ask(request, 1, [this](const ElectLeadersResponse* answer) {
    if (answer != nullptr && answer->error_code == 0) ++counts_.elected;
  });
}

}  // namespace synod::sim
