// A producer of one stream of records to one partition, with the retries of a real client: whatever goes wrong, all
// that is not acknowledged is sent again in its order, under its sequence numbers.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "broker/protocol/messages.h"
#include "tests/sim/brokers/kafka_client.h"
#include "tests/sim/brokers/record_truth.h"

namespace synod::sim {

// What a right SimClock shows when a run begins.
inline constexpr int64_t kSimEpochMs = 1'700'000'000'000;

struct ProducerOptions {
  broker::TopicPartition partition;
  Promise promise = Promise::kExactlyOnce;
  absl::Duration think = absl::Milliseconds(20);  // from one batch to the next, on average
  size_t in_flight = 5;                           // of an idempotent one; others send one by one, for the order
  bool topic_may_go = false;                      // it is deleted and created again now and then
  // If set, the records carry the true time of their creation, and this is told where an acknowledged batch begins.
  std::function<void(int64_t offset, int64_t timestamp)> on_timed_batch = nullptr;
};

class SimProducer {
 public:
  struct Counts {
    uint64_t resent = 0;     // batches
    uint64_t duplicate = 0;  // re-sent ones that turned out to be there
    uint64_t refused = 0;    // errors
    uint64_t restarted = 0;  // new producer ids, as the topic was another one
  };
  SimProducer(World* world, BrokerNetwork* network, NodeNumber self, int brokers, RecordTruth* truth,
              ProducerOptions options);
  void Start() { Think(); }
  // No new records; what is under way is still brought to its end.
  void Drain() { draining_ = true; }
  bool Idle() const { return batches_.empty(); }
  bool topic_may_go() const { return options_.topic_may_go; }
  // The topic is gone for good: nobody waits for its acknowledgements.
  void GiveUp() { batches_.clear(); }
  const Counts& counts() const { return counts_; }
  std::string ToString() const;

 private:
  struct Batch {
    size_t index = 0;    // among the batches of this producer
    int64_t number = 0;  // of its first record
    int32_t sequence = 0;
    int count = 0;
    int64_t timestamp = 0;
    std::string records;  // without producer id and sequence
    bool sent = false;
    int times = 0;
  };
  bool idempotent() const { return options_.promise == Promise::kExactlyOnce; }
  void Think();
  void MakeBatch();
  void Pump();
  void AskForId();
  void Send(Batch* batch);
  void OnAnswer(int64_t number, absl::StatusOr<const broker::protocol::ProduceResponse*> answer);
  void Settle(int64_t number, int64_t offset);
  void OnRefused(broker::ErrorCode error);
  // All that is unacknowledged again, once nothing is under way any more.
  void Recover();
  void Restart();

  const ProducerOptions options_;
  RecordTruth* const truth_;
  const int stream_;
  KafkaClient client_;
  std::deque<Batch> batches_;  // unacknowledged
  int64_t producer_id_ = -1;
  int16_t producer_epoch_ = 0;
  int32_t next_sequence_ = 0;
  size_t made_ = 0;  // batches
  size_t under_way_ = 0;
  bool asking_ = false;
  bool recovering_ = false;  // nothing new is sent
  bool waiting_ = false;     // until all is sent again
  bool draining_ = false;
  int out_of_order_ = 0;  // answers in a row
  Counts counts_;
};

}  // namespace synod::sim
