// A consumer of one partition: reads from an offset on, up to the high watermark, without a gap.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/protocol/messages.h"
#include "tests/sim/brokers/kafka_client.h"
#include "tests/sim/brokers/record_truth.h"
#include "tests/sim/brokers/session_fetcher.h"

namespace synod::sim {

// Where replicas are selected by rack, each broker has its own.
inline std::string RackOf(NodeNumber broker) { return absl::StrCat("r", broker); }

// Half of them name a rack, and read from the replica to which they are sent. Destroyed, it reads no more.
class PartitionReader {
 public:
  PartitionReader(KafkaClient* client, RecordTruth* truth, broker::TopicPartition partition, int64_t offset)
      : client_(client), truth_(truth), partition_(std::move(partition)), offset_(offset) {
    if (client_->random().OneIn(2)) rack_ = RackOf(client_->AnyBroker());
    Read();
  }
  PartitionReader(const PartitionReader&) = delete;
  // Of the next record.
  int64_t offset() const { return offset_; }

 private:
  void Read();
  void ReadLater();
  void OnAnswer(absl::StatusOr<const broker::protocol::FetchResponse*> answer);
  void Take(std::string_view records);

  KafkaClient* const client_;
  RecordTruth* const truth_;
  const broker::TopicPartition partition_;
  int64_t offset_;
  int32_t last_epoch_ = -1;  // of the last record read
  std::string rack_;
  int32_t max_bytes_ = 0;
  SessionFetcher fetcher_;
  std::optional<NodeNumber> replica_;  // the preferred one, until the next error
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace synod::sim
