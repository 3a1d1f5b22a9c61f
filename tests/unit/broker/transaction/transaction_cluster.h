// Three whole brokers on one loop, with the topic "t" of two partitions, and the requests of a transactional client.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/node/node.h"
#include "broker/transaction/record.h"
#include "tests/support/memory_ensemble.h"
#include "tests/support/sim_file.h"

namespace synod::broker::transaction {

class TransactionCluster {
 public:
  static constexpr int16_t kOld = 3;  // versions of EndTxn and TxnOffsetCommit
  static constexpr int16_t kNew = 5;

  explicit TransactionCluster(const BrokerOptions& options = {});
  ~TransactionCluster();

  void Run(absl::Duration duration);
  void Kill(int32_t broker);
  sim::MemoryEnsemble::Client& StoreOf(int32_t broker);
  node::Node& NodeOf(int32_t broker);
  int32_t OwnerOf(const std::string& name);
  int32_t LeaderOf(int32_t partition);
  // The former leader leaves the ISR, and rejoins it if it learns of the move.
  void MoveLeader(int32_t partition, int32_t broker);
  // To another broker, or with `same` to the same one again.
  void MoveSlotOf(const std::string& name, bool same = false);
  node::TransactionCounts Counts();
  Record Stored();
  void Store(const Record& record);
  // Delivers what `hold_requests` and `hold_responses` have held, and clears them.
  void Release();

  // nullopt until the response has come, and for good if the connection was closed.
  template <typename Request>
  auto Send(int32_t broker, const Request& request, int16_t version) {
    using Response = typename Request::Response;
    auto response = std::make_shared<std::optional<Response>>();
    std::string frame;
    protocol::AppendRequest(request, version, 1, "client", &frame);
    Deliver(broker, frame, [this, response, version](const std::string& answer) {
      if (!answer.empty()) *response = *protocol::DecodeResponse<Response>(frames_.emplace_back(answer), version);
    });
    return response;
  }
  template <typename Request>
  typename Request::Response Ask(int32_t broker, const Request& request, int16_t version) {
    const auto response = Send(broker, request, version);
    const absl::Duration until = loop.now() + absl::Seconds(30);
    RunUntil([&] { return response->has_value() || loop.now() > until; });
    return response->value();
  }

  // All are for the transactional id `id` and the group "g". Init and End update `*producer`.
  ErrorCode Init(Producer* producer, int32_t timeout_ms = 60'000);
  Producer NewProducer(int32_t timeout_ms = 60'000);
  ErrorCode Add(Producer producer, int32_t partition);
  protocol::ProduceRequest Batch(Producer producer, int32_t partition, const std::string& value, int32_t sequence);
  ErrorCode Produce(Producer producer, int32_t partition, const std::string& value, int32_t sequence = 0,
                    int16_t version = 12);
  protocol::TxnOffsetCommitRequest Offset(Producer producer, int64_t offset) const;
  ErrorCode SendOffset(Producer producer, int64_t offset, int16_t version = kNew);
  ErrorCode End(Producer* producer, bool commit, int16_t version = kNew);
  // "a b +" for two records and a commit marker, "-" for an abort marker; up to the last stable offset.
  std::string Log(int32_t partition);
  // The offset, or the name of the error.
  std::string StableOffset();

  std::string id = "tx";
  uint64_t connection = 1;
  std::string principal = access::kAnonymous;
  // Of the requests between brokers whose steps are of this kind.
  std::optional<int8_t> hold_requests, hold_responses;
  sim::TestExecutor loop;
  sim::ExecutorClock clock{&loop};
  sim::MemoryEnsemble ensemble{&loop, &clock, 1};

 private:
  struct Broker;
  // Checks the invariants of all brokers after each step.
  void RunUntil(const std::function<bool()>& done);
  // `done` gets the response without its size; empty: the connection was closed.
  void Deliver(int32_t broker, const std::string& frame, const std::function<void(const std::string&)>& done);

  std::deque<std::string> frames_;  // that records point into
  std::vector<Task> held_;
  std::map<int32_t, std::unique_ptr<Broker>> brokers_;
  cluster::ClusterImage image_;
  std::unique_ptr<sim::MemoryEnsemble::Client> observer_ = ensemble.NewClient();
};

}  // namespace synod::broker::transaction
