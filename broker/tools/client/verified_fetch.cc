#include "broker/tools/client/verified_fetch.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "broker/model/record_batch.h"

namespace synod::kafka {
namespace {

using broker::protocol::FetchRequest;
using broker::protocol::FetchResponse;

constexpr absl::Duration kRepairPoll = absl::Milliseconds(50);
constexpr int kRepairPollsMax = 40;  // for all batches of one response

// For each corrupt batch a fetch of no bytes, which makes a Synod broker verify what it serves.
std::vector<FetchRequest> ChecksFor(const FetchResponse& response) {
  std::vector<FetchRequest> checks;
  for (const auto& topic : response.responses) {
    for (const auto& answer : topic.partitions) {
      for (std::string_view rest = answer.records.value_or(""); rest.size() >= broker::kBatchHeaderBytes;) {
        const broker::BatchHeader batch = broker::BatchHeader::Decode(rest);
        if (!batch.Fault().empty() || batch.size_bytes() > rest.size()) break;
        if (!broker::ChecksumMatches(rest.substr(0, batch.size_bytes()))) {
          checks.emplace_back().topics.push_back(
              {topic.topic,
               topic.topic_id,
               {{.partition = answer.partition_index, .fetch_offset = batch.base_offset, .partition_max_bytes = 0}}});
        }
        rest.remove_prefix(batch.size_bytes());
      }
    }
  }
  return checks;
}

bool AwaitsRepair(const FetchResponse& response) {
  return !response.responses.empty() && !response.responses[0].partitions.empty() &&
         response.responses[0].partitions[0].error_code == Code(broker::ErrorCode::kKafkaStorageError);
}

}  // namespace

absl::StatusOr<FetchResponse> RefetchIfCorrupt(KafkaConnection& connection, const FetchRequest& request,
                                               FetchResponse response, CallOptions options) {
  const std::vector<FetchRequest> checks = ChecksFor(response);
  if (checks.empty()) return response;
  int polls = 0;
  for (auto check = checks.begin(); check != checks.end() && polls < kRepairPollsMax;) {
    SYNOD_ASSIGN_OR_RETURN(const FetchResponse checked, Call(connection, *check, options));
    if (AwaitsRepair(checked)) {
      ++polls;
      absl::SleepFor(kRepairPoll);
    } else {
      ++check;
    }
  }
  return Call(connection, request, options);
}

absl::StatusOr<FetchResponse> FetchWithRepair(KafkaConnection& connection, const FetchRequest& request,
                                              CallOptions options) {
  SYNOD_ASSIGN_OR_RETURN(FetchResponse response, Call(connection, request, options));
  return RefetchIfCorrupt(connection, request, std::move(response), options);
}

}  // namespace synod::kafka
