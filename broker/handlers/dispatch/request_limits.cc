#include "broker/handlers/dispatch/request_limits.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/handlers/dispatch/request_failure.h"
#include "broker/protocol/request_size.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

constexpr size_t kRequestStringBytesMax = 32'767;  // as in Kafka
// A refusal lists this many entries more than an answer may: about 50 MB of memory at worst.
constexpr size_t kRefusedEntriesMax = 200'000;

constexpr int32_t kFetchWaitMaxMs = 300'000;  // the most that librdkafka allows
constexpr int32_t kShortFetchWaitMs = 500;    // the default of all clients
// Of all fetches that may wait longer than that: about 100 MB.
constexpr size_t kWaitingEntriesMax = 250'000;
constexpr size_t kEntriesOfWaitingFetch = 5;  // its own memory, in entries

template <typename Request>
size_t CountResources(const Request& request) {
  using enum protocol::ApiKey;
  if constexpr (Request::kKey == kCreateTopics || Request::kKey == kCreatePartitions ||
                Request::kKey == kAlterPartitionReassignments) {
    return request.topics.size();
  } else if constexpr (Request::kKey == kDeleteTopics) {
    return request.topics.size() + request.topic_names.size();
  } else if constexpr (Request::kKey == kAlterClientQuotas) {
    return request.entries.size();
  } else if constexpr (Request::kKey == kAlterUserScramCredentials) {
    return request.deletions.size() + request.upsertions.size();
  } else if constexpr (requires { request.resources; }) {
    return request.resources.size();
  } else {
    return 0;
  }
}

template <typename Request>
size_t CountWrites(const Request& request) {
  size_t writes = 0;
  if constexpr (Request::kKey == protocol::ApiKey::kProduce) {
    for (const auto& topic : request.topic_data) writes += topic.partition_data.size();
  } else if constexpr (Request::kKey == protocol::ApiKey::kDeleteRecords) {
    for (const auto& topic : request.topics) writes += topic.partitions.size();
  } else if constexpr (Request::kKey == protocol::ApiKey::kWriteTxnMarkers) {
    for (const auto& marker : request.markers) {
      for (const auto& topic : marker.topics) writes += topic.partition_indexes.size();
    }
  }
  return writes;
}

// These cost little, and a topic that was just deleted must not fail the records of the others.
size_t CountUnknownWrites(const cluster::ClusterImage& image, const protocol::ProduceRequest& request) {
  size_t writes = 0;
  for (const auto& topic : request.topic_data) {
    if ((topic.topic_id.empty() ? image.topic(topic.name) : image.topic(topic.topic_id, nullptr)) == nullptr)
      writes += topic.partition_data.size();
  }
  return writes;
}

// A group or a partition is answered twice at most, as in DescribeGroups.
void DropRepeats(protocol::OffsetFetchRequest* request) {
  constexpr int kTimesMax = 2;
  using Times = absl::flat_hash_map<int32_t, int>;
  const auto drop = [](Times* times, std::vector<int32_t>* partitions) {
    std::erase_if(*partitions, [times](int32_t partition) { return ++(*times)[partition] > kTimesMax; });
  };
  std::map<std::string, int> whole_groups;
  std::erase_if(request->groups,
                [&](const auto& group) { return !group.topics && ++whole_groups[group.group_id] > kTimesMax; });
  std::map<std::string, std::map<std::pair<std::string, TopicId>, Times>> asked;  // by group and topic
  if (request->topics) {
    for (auto& topic : *request->topics) drop(&asked[""][{topic.name, TopicId()}], &topic.partition_indexes);
  }
  for (auto& group : request->groups) {
    if (!group.topics) continue;
    auto& topics = asked[group.group_id];
    for (auto& topic : *group.topics) drop(&topics[{topic.name, topic.topic_id}], &topic.partition_indexes);
  }
}

void DropRepeats(protocol::DescribeShareGroupOffsetsRequest* request) {
  std::map<std::string, int> times;
  std::erase_if(request->groups, [&times](const auto& group) { return !group.topics && ++times[group.group_id] > 2; });
}

// Adds to a counter for as long as it lives.
class CountedEntries {
 public:
  CountedEntries(std::shared_ptr<size_t> total, size_t entries) : total_(std::move(total)), entries_(entries) {
    *total_ += entries_;
  }
  ~CountedEntries() { *total_ -= entries_; }
  CountedEntries(const CountedEntries&) = delete;

 private:
  const std::shared_ptr<size_t> total_;
  const size_t entries_;
};

class RequestLimits final : public Gate {
 public:
  RequestLimits(const cluster::ClusterImage* image, CoordinatedCounts counts, std::unique_ptr<Gate> next)
      : image_(image), counts_(std::move(counts)), next_(std::move(next)) {}

  void Pass(AnyCall* call) override {
    protocol::ForEachRequest([this, call]<typename Request>() {
      if (Request::kKey == call->key) PassTyped(static_cast<Call<Request>*>(call));
    });
  }

 private:
  template <typename Request>
  void PassTyped(Call<Request>* call) {
    Request& request = call->request;
    const protocol::RequestSize size = protocol::SizeOf(request);
    if (size.longest_string > kRequestStringBytesMax) {  // no client could decode a response that repeats it
      return LogRefusal(*call, DescribeExcess(size.longest_string, kRequestStringBytesMax, "bytes in one string"));
    }
    RequestAmounts asked = {size.entries, size.string_bytes, CountResources(request), CountWrites(request)};
    if constexpr (Request::kKey == protocol::ApiKey::kOffsetFetch ||
                  Request::kKey == protocol::ApiKey::kDescribeShareGroupOffsets)
      asked.groups = request.groups.size();
    if constexpr (Request::kKey == protocol::ApiKey::kListGroups) asked.filters = size.entries;
    if (FindExcess(asked, kSpareAmounts)) {
      if constexpr (Request::kKey == protocol::ApiKey::kProduce) asked.writes -= CountUnknownWrites(*image_, request);
      const RequestAllowance allowance = AllowanceFor(Request::kKey, *image_, counts_);
      if (const std::optional<std::string> excess = FindExcess(asked, allowance.limits)) {
        LogRefusal(*call, *excess);
        return Refuse(call, {allowance.error, *excess}, allowance.limits.entries + kRefusedEntriesMax);
      }
    }
    if constexpr (requires { DropRepeats(&request); }) DropRepeats(&request);
    if constexpr (Request::kKey == protocol::ApiKey::kFetch) LimitWait(size.entries, call);
    if (next_ != nullptr) return next_->Pass(call);
    call->handler(call->info, request, std::move(call->respond));
  }

  static void LogRefusal(const AnyCall& call, const std::string& why) {
    SLOG_WARN_LIMITED("refused {} from {} at {}: {}", call.name, call.info.principal, call.info.client_host, why);
  }

  template <typename Request>
  static void Refuse(Call<Request>* call, const EntryResult& why, size_t max_entries) {
    auto refusal = RequestFailure::Of(call->request, call->info.version, why, max_entries);
    if (!refusal) return;
    if constexpr (Request::kKey == protocol::ApiKey::kMetadata) {
      // Clients ignore a response without brokers. Listing them needs no permission.
      Request only_brokers;
      only_brokers.topics.emplace();
      call->handler(call->info, only_brokers,
                    [topics = std::move(refusal->topics),
                     respond = std::move(call->respond)](protocol::MetadataResponse response) mutable {
                      response.topics = std::move(topics);
                      respond(response);
                    });
    } else {
      call->respond(*refusal);
    }
  }

  // A Fetch stays in memory until its wait is over, even if its connection has closed.
  void LimitWait(size_t entries, Call<protocol::FetchRequest>* call) {
    int32_t& wait_ms = call->request.max_wait_ms;
    if (wait_ms <= kShortFetchWaitMs) return;
    entries += kEntriesOfWaitingFetch + call->info.request_bytes / 256;
    if (*waiting_entries_ + entries > kWaitingEntriesMax) {
      wait_ms = kShortFetchWaitMs;
      return;
    }
    wait_ms = std::min(wait_ms, kFetchWaitMaxMs);
    call->respond = [counted = std::make_unique<CountedEntries>(waiting_entries_, entries),
                     respond = std::move(call->respond)](const protocol::FetchResponse& response) mutable {
      counted.reset();
      respond(response);
    };
  }

  const cluster::ClusterImage* const image_;
  const CoordinatedCounts counts_;
  const std::unique_ptr<Gate> next_;
  const std::shared_ptr<size_t> waiting_entries_ = std::make_shared<size_t>(0);  // a fetch may outlive the gate
};

}  // namespace

std::unique_ptr<Gate> MakeRequestLimits(const cluster::ClusterImage* image, CoordinatedCounts counts,
                                        std::unique_ptr<Gate> next) {
  return std::make_unique<RequestLimits>(image, std::move(counts), std::move(next));
}

}  // namespace synod::broker::handlers
