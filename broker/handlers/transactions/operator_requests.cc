#include "broker/handlers/transactions/operator_requests.h"

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/handlers/dispatch/gathering.h"
#include "broker/handlers/metadata/read_only_topic.h"
#include "coordinator/base/log.h"
#include "re2/re2.h"

namespace synod::broker::handlers {
namespace {

bool IsTransactionState(std::string_view name) {
  for (int state = 0; state <= static_cast<int>(transaction::State::kCompleteAbort); ++state) {
    if (transaction::StateName(static_cast<transaction::State>(state)) == name) return true;
  }
  return name == "Dead" || name == "PrepareEpochFence";  // only Kafka has these
}

// Null if the pattern is invalid or too large. RE2's own limits apply only after parsing, which takes long for Unicode
// classes, so the text is checked first.
std::unique_ptr<RE2> CompileIdPattern(const std::string& text) {
  constexpr size_t kBytesMax = 1024;
  constexpr int kUnicodeClassesMax = 8;
  constexpr int kInstructionsMax = 1000;
  if (text.size() > kBytesMax) return nullptr;
  int classes = 0;
  for (size_t i = 0; i + 1 < text.size(); ++i) {
    if (text[i] != '\\') continue;
    ++i;
    if (text[i] == 'p' || text[i] == 'P') ++classes;
  }
  if (classes > kUnicodeClassesMax) return nullptr;
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(1 << 20);
  auto pattern = std::make_unique<RE2>(text, options);
  if (!pattern->ok() || pattern->ProgramSize() > kInstructionsMax) return nullptr;
  return pattern;
}

void ListTransactions(const DataParts& parts, const transaction::Coordinator* coordinator, const RequestInfo& info,
                      const protocol::ListTransactionsRequest& request,
                      Respond<protocol::ListTransactionsResponse> respond) {
  const std::unique_ptr<RE2> pattern = CompileIdPattern(request.transactional_id_pattern.value_or(""));
  if (pattern == nullptr) return respond({.error_code = Code(ErrorCode::kInvalidRegularExpression)});
  // Matching runs on the loop, and at worst executes each instruction for each byte of each id.
  constexpr size_t kMatchStepsMax = 50'000'000;
  size_t steps = 0;
  const std::set<std::string_view> states(request.state_filters.begin(), request.state_filters.end());
  const std::set<int64_t> producers(request.producer_id_filters.begin(), request.producer_id_filters.end());
  protocol::ListTransactionsResponse response;
  for (const std::string_view state : states) {
    if (!IsTransactionState(state)) response.unknown_state_filters.emplace_back(state);
  }
  const int64_t now_ms = parts.clock->WallMillis();
  const ErrorCode error = coordinator->ForEach([&](const transaction::LiveId& id) {
    const transaction::Record& record = id.record();
    const std::string_view state = transaction::StateName(record.state);
    if (!states.empty() && !states.contains(state)) return;
    if (!producers.empty() && !producers.contains(record.producer.id)) return;
    if (request.duration_filter >= 0 && now_ms - record.start_ms <= request.duration_filter) return;
    if (!pattern->pattern().empty()) {
      steps += static_cast<size_t>(pattern->ProgramSize()) * id.name().size();
      if (steps > kMatchStepsMax || !RE2::FullMatch(id.name(), *pattern)) return;
    }
    response.transaction_states.push_back({id.name(), record.producer.id, std::string(state)});
  });
  if (error != ErrorCode::kNone) return respond({.error_code = Code(error)});
  if (steps > kMatchStepsMax) {
    SLOG_WARN_LIMITED(
        "refused ListTransactions from {}: its pattern needs {} steps for this broker's ids, and the limit is {}; use "
        "a simpler pattern or add a filter",
        info.client_host, steps, kMatchStepsMax);
    return respond({.error_code = Code(ErrorCode::kInvalidRegularExpression)});
  }
  respond(response);
}

void DescribeTransactions(const DataParts& parts, const transaction::Coordinator* coordinator, const RequestInfo&,
                          const protocol::DescribeTransactionsRequest& request,
                          Respond<protocol::DescribeTransactionsResponse> respond) {
  protocol::DescribeTransactionsResponse response;
  std::set<std::string_view> seen;  // or a small request could ask for a huge response
  for (const std::string& name : request.transactional_ids) {
    if (!seen.insert(name).second) continue;
    auto& out = response.transaction_states.emplace_back();
    out.transactional_id = name;
    const transaction::LiveId* id = nullptr;
    out.error_code = Code(coordinator->Find(name, &id));
    if (id == nullptr) continue;
    const transaction::Record& record = id->record();
    out.transaction_state = transaction::StateName(record.state);
    out.transaction_timeout_ms = record.timeout_ms;
    out.transaction_start_time_ms = record.state == transaction::State::kEmpty ? -1 : record.start_ms;
    out.producer_id = record.producer.id;
    out.producer_epoch = record.producer.epoch;
    for (const auto& [topic_id, indexes] : record.participants.partitions) {
      std::string topic;
      if (parts.image->topic(topic_id, &topic) != nullptr)
        out.topics.push_back({topic, {indexes.begin(), indexes.end()}});
    }
  }
  respond(response);
}

void DescribeProducers(const DataParts& parts, const RequestInfo&, const protocol::DescribeProducersRequest& request,
                       Respond<protocol::DescribeProducersResponse> respond) {
  protocol::DescribeProducersResponse response;
  std::set<TopicPartition> seen;
  for (const auto& topic : request.topics) {
    response.topics.emplace_back().name = topic.name;
    for (const int32_t index : topic.partition_indexes) {
      auto& out = response.topics.back().partitions.emplace_back();
      out.partition_index = index;
      if (IsOffsetsPartition(*parts.image, topic.name, index)) {  // it has no producers
        out.error_code = Code(CheckOffsetsLeader(*parts.image, parts.options->id, index));
        continue;
      }
      // As in Kafka, followers answer too.
      const replication::Partition* const partition = parts.replicas->Find(topic.name, index);
      if (partition == nullptr || !seen.insert(partition->name()).second) {
        out.error_code =
            Code(partition == nullptr ? FindLed(parts, topic.name, index).error : ErrorCode::kInvalidRequest);
        continue;
      }
      for (const log::ProducerStatus& producer : partition->log()->Producers()) {
        out.active_producers.push_back({producer.producer_id, producer.epoch, producer.last_sequence,
                                        producer.last_timestamp, producer.marker_number, producer.first_offset});
      }
    }
  }
  respond(response);
}

void WriteTxnMarkers(const DataParts& parts, PartitionParticipant* partitions, const RequestInfo&,
                     const protocol::WriteTxnMarkersRequest& request,
                     Respond<protocol::WriteTxnMarkersResponse> respond) {
  const auto answer = std::make_shared<Gathering<protocol::WriteTxnMarkersResponse>>(std::move(respond));
  for (const auto& marker : request.markers) {
    answer->response.markers.emplace_back().producer_id = marker.producer_id;
    for (const auto& topic : marker.topics) {
      auto& out = answer->response.markers.back().topics.emplace_back();
      out.name = topic.name;
      out.partitions.reserve(topic.partition_indexes.size());  // entries stay where they are
      for (const int32_t index : topic.partition_indexes) {
        // Only its producer can commit a transaction.
        const Led led = marker.transaction_result ? Led{ErrorCode::kInvalidRequest} : FindLed(parts, topic.name, index);
        out.partitions.push_back({index, Code(led.error)});
        if (led.partition == nullptr) continue;
        answer->Open();
        partitions->Terminate(*led.partition, marker.producer_id, marker.producer_epoch,
                              [answer, entry = &out.partitions.back()](const transaction::StepResult& result) {
                                entry->error_code = Code(result.error);
                                answer->Close();
                              });
      }
    }
  }
  answer->Close();
}

}  // namespace

void ServeOperatorRequests(const DataParts& parts, const transaction::Coordinator* coordinator,
                           PartitionParticipant* partitions, Dispatch* dispatch) {
  dispatch->Serve<protocol::ListTransactionsRequest>({0, 2}, std::bind_front(ListTransactions, parts, coordinator));
  dispatch->Serve<protocol::DescribeTransactionsRequest>({0, 0},
                                                         std::bind_front(DescribeTransactions, parts, coordinator));
  dispatch->Serve<protocol::DescribeProducersRequest>({0, 0}, std::bind_front(DescribeProducers, parts));
  dispatch->Serve<protocol::WriteTxnMarkersRequest>({0, 2}, std::bind_front(WriteTxnMarkers, parts, partitions));
}

}  // namespace synod::broker::handlers
