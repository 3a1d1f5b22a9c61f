#include "broker/tools/cli/partition_records.h"

#include <string_view>

#include "broker/log/compression/compression.h"
#include "broker/model/record_headers.h"
#include "broker/tools/client/aborted_batches.h"
#include "broker/tools/client/call.h"
#include "broker/tools/client/verified_fetch.h"

namespace synod::cli {
namespace {

constexpr int32_t kFetchedRecordBytes = 256 << 10;

absl::Status AddRecordsOf(std::string_view batch, bool aborted, std::map<int64_t, OwnedRecord>* records) {
  const broker::BatchHeader header = broker::BatchHeader::Decode(batch);
  if (!broker::ChecksumMatches(batch)) return absl::DataLossError("its checksum is wrong");
  if (header.control()) return absl::OkStatus();
  std::string buffer;
  std::string_view unpacked;
  SYNOD_RETURN_IF_ERROR(broker::log::UnpackRecords(batch, &buffer, &unpacked));
  broker::RecordReader reader(unpacked);
  for (broker::Record record; reader.Next(&record);) {
    OwnedRecord& owned = (*records)[header.base_offset + record.offset_delta];
    owned.time_ms = record.timestamp(header);
    owned.codec = header.codec();
    owned.aborted = aborted;
    owned.key = record.key;
    owned.value = record.value;
    for (const auto& [name, value] :
         broker::ReadRecordHeaders(record.headers).value_or(std::vector<broker::RecordHeader>()))
      owned.headers.emplace_back(name, value);
  }
  return reader.ok() ? absl::OkStatus() : absl::DataLossError(std::string(reader.fault()));
}

absl::StatusOr<FetchedRecords> FetchRecordsOnce(kafka::KafkaConnection& leader, const TopicPartition& name,
                                                int64_t offset, kafka::Isolation isolation) {
  broker::protocol::FetchRequest request;
  request.max_bytes = kFetchedRecordBytes;
  request.isolation_level = static_cast<int8_t>(isolation);
  request.topics.push_back(
      {.topic = name.topic,
       .partitions = {
           {.partition = name.partition, .fetch_offset = offset, .partition_max_bytes = kFetchedRecordBytes}}});
  std::string frame;
  SYNOD_ASSIGN_OR_RETURN(const auto response,
                         kafka::FetchWithRepair(leader, request, {kafka::kMaxResponseBytes, &frame}));
  if (response.responses.empty() || response.responses[0].partitions.empty())
    return absl::UnavailableError("the response lacks " + ToString(name));
  const auto& answer = response.responses[0].partitions[0];
  if (answer.error_code == Code(broker::ErrorCode::kOffsetOutOfRange)) return FetchedRecords{{}, offset};
  SYNOD_RETURN_IF_ERROR(BrokerStatus(answer.error_code, ToString(name)));
  FetchedRecords result{{}, offset, answer.last_stable_offset <= offset && offset < answer.high_watermark};
  kafka::AbortedBatches aborted = kafka::AbortedBatches::Of(answer);
  for (std::string_view rest = answer.records.value_or(""); rest.size() >= broker::kBatchHeaderBytes;) {
    const broker::BatchHeader header = broker::BatchHeader::Decode(rest);
    if (!header.Fault().empty() || header.size_bytes() > rest.size()) break;
    result.end = header.next_offset();
    result.has_finished |= header.control() || !header.transactional();
    if (const absl::Status read =
            AddRecordsOf(rest.substr(0, header.size_bytes()), aborted.Skips(header), &result.records);
        !read.ok())
      return absl::DataLossError(
          absl::StrCat(ToString(name), ", batch at offset ", header.base_offset, ": ", read.message()));
    rest.remove_prefix(header.size_bytes());
  }
  return result;
}

absl::StatusOr<int64_t> AppendBatch(BrokerConnections& brokers, const TopicPartition& name, const std::string& batch) {
  const broker::protocol::ProduceRequest request{
      {}, /*acks=*/-1, brokers.timeout_ms(), {{name.topic, {{name.partition, batch}}}}};
  SYNOD_ASSIGN_OR_RETURN(const auto response, brokers.SendOnce([&] { return brokers.LeaderOf(name); },
                                                               [&](auto& to) { return kafka::Call(to, request); }));
  if (response.responses.empty() || response.responses[0].partition_responses.empty())
    return absl::DeadlineExceededError("the response lacks " + ToString(name));
  const auto& answer = response.responses[0].partition_responses[0];
  if (answer.error_code != 0) return kafka::Refusal(ToString(name), answer.error_code);
  return answer.base_offset;
}

}  // namespace

std::string OwnedRecord::Header(const std::string& name) const {
  std::string found;
  for (const auto& [key, text] : headers) {
    if (key == name) found = text.value_or("");
  }
  return found;
}

absl::StatusOr<FetchedRecords> FetchRecords(BrokerConnections& brokers, const TopicPartition& partition, int64_t offset,
                                            kafka::Isolation isolation) {
  return brokers.Retry([&]() -> absl::StatusOr<FetchedRecords> {
    const int32_t leader = brokers.LeaderOf(partition);
    if (leader < 0) return absl::AbortedError(ToString(partition) + " has no leader");
    return RetryIfUnavailable(
        brokers.Ask(leader, [&](auto& to) { return FetchRecordsOnce(to, partition, offset, isolation); }));
  });
}

absl::StatusOr<int64_t> AppendRecords(BrokerConnections& brokers, const TopicPartition& partition,
                                      const std::vector<OwnedRecord>& records, int64_t time_ms) {
  if (records.empty()) return -1;
  const broker::Codec codec = records.front().codec;
  broker::BatchBuilder batch({.attributes = static_cast<int16_t>(codec)});
  for (const OwnedRecord& record : records) {
    std::vector<broker::RecordHeader> headers;
    headers.reserve(record.headers.size());
    for (const auto& [name, value] : record.headers) headers.push_back({name, value});
    batch.Add(record.key, record.value, time_ms, headers);
  }
  return AppendBatch(brokers, partition,
                     codec == broker::Codec::kNone
                         ? batch.Build()
                         : broker::EncodeBatch(batch.header(), broker::log::Compress(codec, batch.records())));
}

}  // namespace synod::cli
