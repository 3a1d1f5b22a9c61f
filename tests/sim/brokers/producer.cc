#include "tests/sim/brokers/producer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/compression/compression.h"
#include "broker/model/record_batch.h"

namespace synod::sim {

using broker::ErrorCode;
using broker::protocol::InitProducerIdRequest;
using broker::protocol::InitProducerIdResponse;
using broker::protocol::ProduceRequest;
using broker::protocol::ProduceResponse;

namespace {

constexpr size_t kQueueMax = 12;
// A leader that does not know yet that it is one no more may miss what the next one acknowledged, and wonder. One that
// lost it wonders for ever.
constexpr int kOutOfOrderMax = 40;
constexpr int kOutOfOrderToRestart = 6;

}  // namespace

SimProducer::SimProducer(World* world, BrokerNetwork* network, NodeNumber self, int brokers, RecordTruth* truth,
                         ProducerOptions options)
    : options_(std::move(options)),
      truth_(truth),
      stream_(truth->NewStream(options_.partition, options_.promise)),
      client_(world, network, self, brokers) {}

void SimProducer::Think() {
  const auto wait = static_cast<uint64_t>(absl::ToInt64Microseconds(options_.think * 2));
  client_.After(absl::Microseconds(client_.random().Between(1, wait)), [this] {
    if (draining_) return;
    if (batches_.size() < kQueueMax) MakeBatch();
    Pump();
    Think();
  });
}

void SimProducer::MakeBatch() {
  Batch batch;
  batch.index = made_++;
  batch.number = truth_->sent(stream_);
  batch.count = static_cast<int>(client_.random().Between(1, 3));
  batch.timestamp = kSimEpochMs + (options_.on_timed_batch ? absl::ToInt64Milliseconds(client_.now()) : 0);
  broker::BatchBuilder builder;
  const bool table = options_.partition.topic == kTableTopic;
  for (int64_t number = batch.number; number < batch.number + batch.count; ++number) {
    const std::string value = truth_->NextValue(stream_, client_.random().Below(table ? 40 : 400));
    builder.Add(table ? TableKey(number) : "key",
                table && IsTableTombstone(number) ? std::nullopt : std::optional<std::string_view>(value),
                batch.timestamp);
  }
  // Compressed batches are validated on another thread, and plain ones must not overtake them (B15).
  broker::BatchHeader header = builder.header();
  if (batch.index % 3 == 1) header.attributes = static_cast<int16_t>(broker::Codec::kSnappy);
  if (batch.index % 2 == 1) header.max_timestamp = -1;
  batch.records = broker::EncodeBatch(header, broker::log::Compress(header.codec(), builder.records()));
  batch.sequence = next_sequence_;
  next_sequence_ = broker::AdvanceSequence(next_sequence_, batch.count);
  batches_.push_back(std::move(batch));
}

void SimProducer::Pump() {
  if (recovering_ || batches_.empty()) return;
  if (idempotent() && producer_id_ < 0) return AskForId();
  if (!client_.LeaderOf(options_.partition).has_value()) return Recover();
  const size_t most = idempotent() ? options_.in_flight : 1;
  for (Batch& batch : batches_) {
    // A broker remembers the last five batches: the oldest open one must be among them when it is sent again.
    if (under_way_ >= most || batch.index >= batches_.front().index + most) return;
    if (!batch.sent) Send(&batch);
  }
}

void SimProducer::AskForId() {
  if (std::exchange(asking_, true)) return;
  client_.calls().Call(client_.AnyBroker(), kWorkLane, InitProducerIdRequest{}, 4, absl::Seconds(1),
                       [this](absl::StatusOr<const InitProducerIdResponse*> answer) {
                         asking_ = false;
                         if (!answer.ok() || (*answer)->error_code != 0) return Recover();
                         producer_id_ = (*answer)->producer_id;
                         producer_epoch_ = (*answer)->producer_epoch;
                         Pump();
                       });
}

void SimProducer::Send(Batch* batch) {
  batch->sent = true;
  if (batch->times++ > 0) ++counts_.resent;
  ++under_way_;
  broker::BatchHeader header = broker::BatchHeader::Decode(batch->records);
  if (idempotent()) {
    header.producer_id = producer_id_;
    header.producer_epoch = producer_epoch_;
    header.base_sequence = batch->sequence;
  }
  const std::string bytes = broker::EncodeBatch(header, batch->records.substr(broker::kBatchHeaderBytes));
  ProduceRequest request;
  request.acks = options_.promise == Promise::kMayBeLost ? 1 : -1;
  request.timeout_ms = 1500;
  request.topic_data = {{options_.partition.topic, {{options_.partition.partition, bytes}}}};
  client_.calls().Call(
      client_.LeaderOf(options_.partition)->broker, kWorkLane, request, 9, absl::Seconds(2),
      [this, number = batch->number](absl::StatusOr<const ProduceResponse*> answer) { OnAnswer(number, answer); });
}

void SimProducer::OnAnswer(int64_t number, absl::StatusOr<const ProduceResponse*> answer) {
  --under_way_;
  if (!answer.ok()) return Recover();
  const auto& entry = (*answer)->responses.at(0).partition_responses.at(0);
  const auto error = static_cast<ErrorCode>(entry.error_code);
  if (error != ErrorCode::kNone && error != ErrorCode::kDuplicateSequenceNumber) return OnRefused(error);
  out_of_order_ = 0;
  Settle(number, error == ErrorCode::kNone ? entry.base_offset : -1);
  recovering_ ? Recover() : Pump();
}

void SimProducer::Settle(int64_t number, int64_t offset) {
  const auto batch =
      std::find_if(batches_.begin(), batches_.end(), [&](const Batch& other) { return other.number == number; });
  if (batch == batches_.end()) return;
  for (int i = 0; i < batch->count; ++i)
    truth_->OnAcknowledged(stream_, number + i, offset < 0 ? -1 : offset + i, client_.now());
  if (options_.on_timed_batch && offset >= 0) options_.on_timed_batch(offset, batch->timestamp);
  batches_.erase(batch);
}

void SimProducer::OnRefused(ErrorCode error) {
  ++counts_.refused;
  switch (error) {
    case ErrorCode::kUnknownTopicOrPartition:
    case ErrorCode::kLeaderNotAvailable:
    case ErrorCode::kNotLeaderOrFollower:
    case ErrorCode::kRequestTimedOut:
    case ErrorCode::kNotEnoughReplicas:
    case ErrorCode::kNotEnoughReplicasAfterAppend:
      return Recover();
    case ErrorCode::kKafkaStorageError:  // it lacks space or descriptors, or is about to end
      out_of_order_ = 0;                 // which explains why the batches behind this one are out of order
      return Recover();
    case ErrorCode::kOutOfOrderSequenceNumber:
      ++out_of_order_;
      if (options_.topic_may_go && out_of_order_ > kOutOfOrderToRestart) Restart();
      if (out_of_order_ > kOutOfOrderMax)
        truth_->Violated(absl::StrCat(ToString(), ": the partition lost what came before"));
      return Recover();
    default:
      truth_->Violated(absl::StrCat(ToString(), ": refused with ", std::string(broker::ErrorCodeName(error))));
  }
}

void SimProducer::Recover() {
  recovering_ = true;
  if (under_way_ > 0 || std::exchange(waiting_, true)) return;
  client_.After(absl::Milliseconds(client_.random().Between(10, 100)), [this] {
    client_.Refresh([this] {
      for (Batch& batch : batches_) batch.sent = false;
      recovering_ = waiting_ = false;
      Pump();
    });
  });
}

// As a real client does when a partition has never heard of it: another producer id, sequences from 0.
void SimProducer::Restart() {
  ++counts_.restarted;
  out_of_order_ = 0;
  producer_id_ = -1;
  next_sequence_ = 0;
  for (Batch& batch : batches_) {
    batch.sequence = next_sequence_;
    next_sequence_ = broker::AdvanceSequence(next_sequence_, batch.count);
  }
}

std::string SimProducer::ToString() const {
  return absl::StrCat("producer ", stream_, " to ", options_.partition.ToString(), " with ", batches_.size(),
                      " batches open", recovering_ ? ", recovering" : "", out_of_order_ > 0 ? ", out of order" : "");
}

}  // namespace synod::sim
