#include "tests/sim/brokers/reader.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/log/compression/compression.h"
#include "broker/model/record_batch.h"
#include "coordinator/base/check.h"

namespace synod::sim {

using broker::ErrorCode;
using broker::protocol::FetchRequest;
using broker::protocol::FetchResponse;

void PartitionReader::ReadLater() {
  replica_.reset();
  client_->After(absl::Milliseconds(client_->random().Between(10, 60)), [this, alive = std::weak_ptr<bool>(alive_)] {
    if (alive.expired()) return;
    client_->Refresh([this, alive] {
      if (!alive.expired()) Read();
    });
  });
}

void PartitionReader::Read() {
  const std::optional<KafkaClient::Leader> leader = client_->LeaderOf(partition_);
  if (!leader.has_value()) return ReadLater();
  FetchRequest request;
  request.max_wait_ms = 400;
  request.min_bytes = 1;
  request.rack_id = rack_;
  request.max_bytes = 1 << 20;
  FetchRequest::Topics::Partitions wish;
  wish.partition = partition_.partition;
  wish.current_leader_epoch = leader->epoch;
  wish.fetch_offset = offset_;
  wish.last_fetched_epoch = last_epoch_;
  // With a new limit, the partition is listed in the request even if its offset is the same.
  if (max_bytes_ == 0 || client_->random().OneIn(3))
    max_bytes_ = static_cast<int32_t>(client_->random().Between(100, 4000));
  wish.partition_max_bytes = max_bytes_;
  auto& topic = request.topics.emplace_back();
  topic.topic = partition_.topic;
  topic.partitions.push_back(wish);
  const NodeNumber replica = replica_.value_or(leader->broker);
  fetcher_.Fetch(client_, replica, client_->calls().IdleLane(replica, kFetchLanes), request, absl::Seconds(2),
                 [this, alive = std::weak_ptr<bool>(alive_)](absl::StatusOr<const FetchResponse*> answer) {
                   if (!alive.expired()) OnAnswer(answer);
                 });
}

void PartitionReader::OnAnswer(absl::StatusOr<const FetchResponse*> answer) {
  if (!answer.ok() || (*answer)->error_code != 0 || (*answer)->responses.empty()) return ReadLater();
  const auto& entry = (*answer)->responses[0].partitions.at(0);
  const auto error = static_cast<ErrorCode>(entry.error_code);
  if (error == ErrorCode::kOffsetOutOfRange) {
    truth_->Violated(absl::StrCat("a consumer of ", partition_.ToString(), " at ", offset_, " is out of range"));
    return;
  }
  if (error != ErrorCode::kNone) return ReadLater();
  if (entry.diverging_epoch.has_value()) {
    truth_->Violated(
        absl::StrCat("a consumer of ", partition_.ToString(), " at ", offset_, " read what the leader does not have"));
    return;
  }
  if (entry.preferred_read_replica >= 0) replica_ = static_cast<NodeNumber>(entry.preferred_read_replica);
  const int64_t from = offset_;
  if (entry.records.has_value()) Take(*entry.records);
  if (offset_ > from && offset_ > entry.high_watermark)
    truth_->Violated(absl::StrCat(partition_.ToString(), " was read to ", offset_, ", beyond its high watermark"));
  Read();
}

void PartitionReader::Take(std::string_view bytes) {
  while (bytes.size() >= broker::kBatchHeaderBytes) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(bytes);
    if (header.size_bytes() > bytes.size()) return;  // cut by the limit
    if (!broker::ChecksumMatches(bytes.substr(0, header.size_bytes())))
      return truth_->Violated(
          absl::StrCat(partition_.ToString(), " gave a consumer a damaged batch at ", header.base_offset));
    std::string buffer;
    std::string_view unpacked;
    SYNOD_CHECK(broker::log::UnpackRecords(bytes.substr(0, header.size_bytes()), &buffer, &unpacked).ok());
    broker::RecordReader records(unpacked);
    for (broker::Record record; records.Next(&record);) {
      const int64_t offset = header.base_offset + record.offset_delta;
      if (offset < offset_) continue;
      if (offset > offset_)
        return truth_->Violated(
            absl::StrCat("a consumer of ", partition_.ToString(), " was led from ", offset_, " to ", offset));
      if (record.timestamp(header) > header.max_timestamp)
        return truth_->Violated(absl::StrCat(partition_.ToString(), " has a wrong max_timestamp at ", offset));
      truth_->OnRead(partition_, offset, *record.value);
      ++offset_;
    }
    last_epoch_ = header.leader_epoch;
    bytes.remove_prefix(header.size_bytes());
  }
}

}  // namespace synod::sim
