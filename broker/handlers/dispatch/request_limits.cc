#include "broker/handlers/dispatch/request_limits.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/protocol/request_size.h"
#include "coordinator/base/log.h"

namespace synod::broker::handlers {
namespace {

constexpr size_t kRequestStringBytesMax = 32'767;  // as in Kafka
// The next four come on top of what the cluster has, so that a request about all of it always passes.
constexpr size_t kSpareEntries = 50'000;
constexpr size_t kSpareStringBytes = 4 << 20;
constexpr size_t kSpareResources = 10'000;
constexpr size_t kSpareWrites = 1000;
constexpr size_t kGroupFiltersMax = 100;  // each is compared with every group

constexpr int32_t kFetchWaitMaxMs = 300'000;  // the most that librdkafka allows
constexpr int32_t kShortFetchWaitMs = 500;    // the default of all clients
// Of all fetches that may wait longer than that: about 100 MB.
constexpr size_t kWaitingEntriesMax = 250'000;
constexpr size_t kEntriesOfWaitingFetch = 5;  // its own memory, in entries

// Resources are the entries that cost far more than a partition: a write to the ensemble, or a list of all settings.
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

// The entries that each change a partition's log.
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
  RequestLimits(const cluster::ClusterImage* image, std::unique_ptr<Gate> next)
      : image_(image), next_(std::move(next)) {}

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
    if (!Admits(*call, size, CountResources(request), CountWrites(request))) return;
    if constexpr (Request::kKey == protocol::ApiKey::kListGroups) {
      if (!IsWithin(*call, size.entries, kGroupFiltersMax, "filters")) return;
    }
    if constexpr (Request::kKey == protocol::ApiKey::kOffsetFetch) DropRepeats(&request);
    if constexpr (Request::kKey == protocol::ApiKey::kFetch) LimitWait(size.entries, call);
    if (next_ != nullptr) return next_->Pass(call);
    call->handler(call->info, request, std::move(call->respond));
  }

  static bool IsWithin(const AnyCall& call, size_t amount, size_t limit, const char* what) {
    if (amount <= limit) return true;
    SLOG_WARN_LIMITED("refused {} from {} at {}: the request has {} {}, and the limit is {}; send less at a time",
                      call.name, call.info.principal, call.info.client_host, amount, what, limit);
    return false;
  }

  bool Admits(const AnyCall& call, const protocol::RequestSize& size, size_t resources, size_t writes) const {
    if (!IsWithin(call, size.longest_string, kRequestStringBytesMax, "bytes in one string")) return false;
    if (size.entries <= kSpareEntries && size.string_bytes <= kSpareStringBytes && resources <= kSpareResources &&
        writes <= kSpareWrites)
      return true;
    const size_t topics = image_->topics().size();
    size_t partitions = 0;
    size_t replicas = 0;
    size_t name_bytes = 0;
    for (const auto& [name, topic] : image_->topics()) {
      partitions += topic.partitions.size();
      name_bytes += name.size() * topic.partitions.size();
      for (const cluster::PartitionInfo& partition : topic.partitions) replicas += partition.replicas.size();
    }
    // Twice: a Fetch may add and forget every partition, and a reassignment may double the replicas.
    return IsWithin(call, size.entries, kSpareEntries + 2 * (topics + partitions + replicas), "array entries") &&
           IsWithin(call, size.string_bytes, kSpareStringBytes + 2 * name_bytes, "bytes in strings") &&
           IsWithin(call, resources, kSpareResources + topics, "resources") &&
           IsWithin(call, writes, kSpareWrites + partitions, "partitions to write to");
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
  const std::unique_ptr<Gate> next_;
  const std::shared_ptr<size_t> waiting_entries_ = std::make_shared<size_t>(0);  // a fetch may outlive the gate
};

}  // namespace

std::unique_ptr<Gate> MakeRequestLimits(const cluster::ClusterImage* image, std::unique_ptr<Gate> next) {
  return std::make_unique<RequestLimits>(image, std::move(next));
}

}  // namespace synod::broker::handlers
