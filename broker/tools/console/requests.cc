#include "broker/tools/console/requests.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/model/error_code.h"
#include "broker/tools/client/verified_fetch.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

namespace protocol = broker::protocol;

constexpr int32_t kFetchBytes = 1 << 20;
constexpr int32_t kMinPartitionFetchBytes = 32 << 10;

absl::Status BrokerError(int16_t code) {
  using broker::ErrorCode;
  if (code == 0) return absl::OkStatus();
  if (code == broker::Code(ErrorCode::kOffsetOutOfRange)) return absl::OutOfRangeError("the offset is out of range");
  if (code == broker::Code(ErrorCode::kTopicAuthorizationFailed))
    return absl::PermissionDeniedError("a Kafka ACL denies the request");
  if (code == broker::Code(ErrorCode::kCorruptMessage))
    return absl::AbortedError("every replica has lost the next records; see `synod topic accept-gaps`");
  if (code == broker::Code(ErrorCode::kKafkaStorageError))
    return absl::AbortedError("the broker cannot read the next records; see `synod health`");
  return absl::AbortedError(absl::StrCat("the broker answered with error code ", code));
}

}  // namespace

absl::Status Fetch(KafkaConnection& connection, const std::string& topic, const std::map<int32_t, int64_t>& offsets,
                   Isolation isolation, const std::function<void(const FetchedPartition&)>& visit) {
  const int32_t share =
      std::max(kMinPartitionFetchBytes, kFetchBytes / std::max(static_cast<int32_t>(offsets.size()), 1));
  protocol::FetchRequest request;
  request.max_wait_ms = 100;
  request.min_bytes = 1;
  request.isolation_level = static_cast<int8_t>(isolation);
  request.max_bytes = kFetchBytes;
  request.topics.push_back({topic, {}, {}});
  for (const auto& [id, offset] : offsets)
    request.topics[0].partitions.push_back({.partition = id, .fetch_offset = offset, .partition_max_bytes = share});
  std::string frame;
  SYNOD_ASSIGN_OR_RETURN(const auto response, kafka::FetchWithRepair(connection, request, {kMaxResponseBytes, &frame}));
  for (const auto& fetched : response.responses) {
    for (const auto& p : fetched.partitions)
      visit({p.partition_index, BrokerError(p.error_code), p.log_start_offset, p.high_watermark, p.records.value_or(""),
             kafka::AbortedBatches::Of(p)});
  }
  return BrokerError(response.error_code);
}

}  // namespace synod::console::topics
