#include "broker/tools/cli/last_records.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tools/client/aborted_batches.h"
#include "broker/tools/client/call.h"

namespace synod::cli {
namespace {

struct OffsetSpan {
  int64_t first = 0, end = 0;
};

// The parts of `window` whose batches a consumer delivers, in order.
absl::StatusOr<std::vector<OffsetSpan>> DeliveredSpans(BrokerConnections& brokers, const TopicPartition& partition,
                                                       OffsetSpan window, kafka::Isolation isolation) {
  broker::protocol::FetchRequest request;
  request.isolation_level = static_cast<int8_t>(isolation);
  request.topics.push_back({partition.topic, {}, {{.partition = partition.partition, .partition_max_bytes = 1 << 20}}});
  std::vector<OffsetSpan> spans;
  std::string frame;
  const auto fetch = [&](kafka::KafkaConnection& leader) { return kafka::Call(leader, request, {128 << 20, &frame}); };
  for (int64_t next = window.first; next < window.end;) {
    const int64_t asked = request.topics[0].partitions[0].fetch_offset = next;
    SYNOD_ASSIGN_OR_RETURN(const auto response, brokers.Ask(brokers.LeaderOf(partition), fetch));
    if (response.responses.empty() || response.responses[0].partitions.empty())
      return absl::UnavailableError("the leader has throttled or refused the fetch");
    const auto& fetched = response.responses[0].partitions[0];
    SYNOD_RETURN_IF_ERROR(BrokerStatus(fetched.error_code, "fetch"));
    auto aborted = kafka::AbortedBatches::Of(fetched);
    for (std::string_view bytes = fetched.records.value_or(""); bytes.size() >= broker::kBatchHeaderBytes;) {
      const auto batch = broker::BatchHeader::Decode(bytes);
      if (!batch.Fault().empty()) return absl::DataLossError("a batch cannot be decoded");
      bytes.remove_prefix(std::min(batch.size_bytes(), bytes.size()));
      const OffsetSpan span{std::max(next, batch.base_offset), std::min(window.end, batch.next_offset())};
      next = std::max(next, batch.next_offset());
      if (aborted.Skips(batch) || batch.record_count == 0 || span.first >= span.end) continue;
      if (spans.empty() || spans.back().end != span.first) spans.push_back(span);
      spans.back().end = span.end;
    }
    if (next == asked) return absl::UnavailableError("the leader has sent no records");
  }
  return spans;
}

}  // namespace

absl::StatusOr<int64_t> StartOfLastRecords(BrokerConnections& brokers, const TopicPartition& partition,
                                           const LogRange& log, int64_t count, kafka::Isolation isolation) {
  // A log can only be read forward, so the windows move backward, and each is as large as all before it.
  for (int64_t end = log.end; end - log.first > count;) {
    const int64_t first = std::max(log.first, end - std::max(count, log.end - end));
    SYNOD_ASSIGN_OR_RETURN(const auto spans, DeliveredSpans(brokers, partition, {first, end}, isolation));
    for (auto span = spans.rbegin(); span != spans.rend(); ++span) {
      if (span->end - span->first >= count) return span->end - count;
      count -= span->end - span->first;
    }
    end = first;
  }
  return log.first;
}

}  // namespace synod::cli
