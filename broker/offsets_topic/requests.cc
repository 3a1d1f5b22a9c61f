#include "broker/offsets_topic/requests.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/offsets_topic.h"
#include "broker/cluster/znode_layout.h"

namespace synod::broker::offsets_topic {
namespace {

using protocol::FetchRequest;
using protocol::FetchResponse;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;

// Batches are encoded on the loop, so responses are kept small.
constexpr int32_t kResponseBytes = 1 << 20;
constexpr int32_t kShortMemoryBytes = 64 << 10;

// Removes the offsets topic from a request, and returns its partitions in order, each once.
template <typename Topic, typename Partition, typename Matches>
std::vector<Partition> TakePartitions(const cluster::ClusterImage& image, std::vector<Topic>* topics,
                                      int32_t Partition::*index, const Matches& matches) {
  if (std::ranges::none_of(*topics, matches) || !cluster::ServesOffsetsTopic(image)) return {};
  std::vector<Partition> taken;
  std::set<int32_t> seen;
  for (const Topic& topic : *topics) {
    if (!matches(topic)) continue;
    for (const Partition& partition : topic.partitions) {
      if (seen.insert(partition.*index).second) taken.push_back(partition);
    }
  }
  std::erase_if(*topics, matches);
  return taken;
}

FetchResponse::Responses::Partitions Unread(int32_t partition, ErrorCode error) {
  FetchResponse::Responses::Partitions out;
  out.partition_index = partition;
  out.error_code = Code(error);
  out.high_watermark = -1;
  out.records = "";
  return out;
}

FetchResponse Postponed(const FetchRequest& request) {
  FetchResponse response;
  for (const auto& asked : request.topics) {
    auto& topic = response.responses.emplace_back();
    topic.topic = asked.topic;
    topic.topic_id = asked.topic_id;
    for (const auto& wish : asked.partitions)
      topic.partitions.push_back(Unread(wish.partition, ErrorCode::kNotLeaderOrFollower));
  }
  return response;
}

CompactedLog::TimeMatch LookUp(const CompactedLog& log, int64_t timestamp) {
  constexpr int64_t kLatest = -1, kEarliest = -2, kLargestTimestamp = -3, kEarliestLocal = -4;
  if (timestamp >= 0) return log.FindTime(timestamp);
  if (timestamp == kLatest) return {.offset = log.high_watermark()};
  if (timestamp == kEarliest || timestamp == kEarliestLocal) return {.offset = 0};
  return timestamp == kLargestTimestamp ? log.FindLargestTime() : CompactedLog::TimeMatch{};
}

}  // namespace

struct Requests::Fetch {
  std::vector<FetchRequest::Topics::Partitions> partitions;
  int32_t max_bytes = 0;
  bool read_committed = false;
  handlers::Respond<FetchResponse> respond;
  std::set<int32_t> confirmed = {};  // by CheckOwner
};

Requests::Requests(const Parts& parts) : parts_(parts), logs_(parts, [this] { WakeSoon(); }) {}

Requests::Opened Requests::Open(int32_t partition) {
  if (partition < 0 || partition >= cluster::kGroupSlots) return {ErrorCode::kUnknownTopicOrPartition};
  const CompactedLog* const log = logs_.Open(partition);
  return {log == nullptr ? ErrorCode::kNotLeaderOrFollower : ErrorCode::kNone, log};
}

void Requests::CheckOwner(const std::set<int32_t>& slots, absl::AnyInvocable<void(const std::set<int32_t>&)> done) {
  if (slots.empty()) return done({});
  std::vector<std::string> paths;
  paths.reserve(slots.size());
  for (const int32_t slot : slots) paths.push_back(cluster::GroupSlotPath(slot));
  const auto open = std::make_shared<decltype(done)>(std::move(done));
  const auto finish = [this, slots, open](const cluster::Store::Values& values) {
    if (!*open) return;
    std::set<int32_t> owned;
    auto slot = slots.begin();
    for (size_t i = 0; values && i < values->size(); ++i, ++slot) {
      const std::optional<slots::Tenure>& tenure = parts_.groups->owned()->tenure(*slot);
      if (tenure && (*values)[i] && (*values)[i]->version == tenure->claim.version) owned.insert(*slot);
    }
    std::exchange(*open, nullptr)(owned);
  };
  parts_.loop->PostAfter(kOwnerCheckTimeout, scope_.Bind([finish] { finish(std::nullopt); }));
  parts_.store->Read(std::move(paths), scope_.Bind(finish));
}

// ---- Fetch ----

bool Requests::Intercept(const handlers::RequestInfo& info, FetchRequest* request,
                         handlers::Respond<FetchResponse>* respond) {
  if (request->session_epoch > 0) return true;  // no session includes this topic
  auto partitions = TakePartitions(
      *parts_.image, &request->topics, &FetchRequest::Topics::Partitions::partition, [](const auto& topic) {
        return topic.topic == cluster::kOffsetsTopic || topic.topic_id == cluster::OffsetsTopic().id;
      });
  if (partitions.empty()) return true;
  const int32_t max_bytes = std::min(
      {request->max_bytes, parts_.options->fetch_max_bytes, info.memory_is_short ? kShortMemoryBytes : kResponseBytes});
  const auto fetch = std::make_shared<Fetch>(
      Fetch{std::move(partitions), max_bytes, request->isolation_level != 0, std::move(*respond)});
  request->max_wait_ms = request->min_bytes <= 0 || IsReady(*fetch) ? 0 : std::min(request->max_wait_ms, kMaxWaitMs);
  // A position beyond the end may come from a newer owner, so the ensemble is asked first. Other topics' records cannot
  // be held that long: the client is told to fetch them again.
  if (const std::set<int32_t> beyond = BeyondEnd(*fetch); !beyond.empty()) {
    CheckOwner(beyond, [this, fetch, rest = Postponed(*request)](const std::set<int32_t>& owned) {
      fetch->confirmed = owned;
      Answer(fetch.get(), rest);
    });
  } else if (!request->topics.empty()) {
    *respond = scope_.Bind([this, fetch](const FetchResponse& rest) { Answer(fetch.get(), rest); });
    return true;
  } else if (request->max_wait_ms > 0) {
    Wait(fetch, absl::Milliseconds(request->max_wait_ms));
  } else {
    Answer(fetch.get(), {});
  }
  return false;
}

std::set<int32_t> Requests::BeyondEnd(const Fetch& fetch) {
  std::set<int32_t> slots;
  for (const auto& wish : fetch.partitions) {
    const CompactedLog* const log = Open(wish.partition).log;
    if (log != nullptr && wish.fetch_offset > log->end_offset()) slots.insert(wish.partition);
  }
  return slots;
}

bool Requests::IsReady(const Fetch& fetch) {
  return std::ranges::any_of(fetch.partitions, [this](const auto& wish) {
    const CompactedLog* const log = Open(wish.partition).log;
    return log == nullptr || !log->CanResumeAt(wish.fetch_offset) || log->HasRecordsFrom(wish.fetch_offset);
  });
}

void Requests::Wait(const std::shared_ptr<Fetch>& fetch, absl::Duration time) {
  waiting_[++waits_] = fetch;
  parts_.loop->PostAfter(time, scope_.Bind([this, id = waits_] { EndWait(id); }));
}

void Requests::EndWait(uint64_t id) {
  if (const auto waiting = waiting_.extract(id)) Answer(waiting.mapped().get(), {});
}

void Requests::WakeSoon() {
  if (waiting_.empty() || std::exchange(waking_, true)) return;
  parts_.loop->Post(scope_.Bind([this] {
    waking_ = false;
    std::vector<uint64_t> ready;
    for (const auto& [id, fetch] : waiting_) {
      if (IsReady(*fetch)) ready.push_back(id);
    }
    for (const uint64_t id : ready) EndWait(id);
  }));
}

void Requests::Answer(Fetch* fetch, FetchResponse response) {
  if (response.error_code != 0) return fetch->respond(response);
  auto& topic = response.responses.emplace_back();
  topic.topic = cluster::kOffsetsTopic;
  topic.topic_id = cluster::OffsetsTopic().id;
  std::deque<std::string> batches;
  int64_t sent = 0;
  for (const auto& wish : fetch->partitions) {
    auto [error, log] = Open(wish.partition);
    if (log != nullptr && !log->CanResumeAt(wish.fetch_offset)) {
      const bool doubtful = wish.fetch_offset > log->end_offset() && !fetch->confirmed.contains(wish.partition);
      error = doubtful ? ErrorCode::kNotLeaderOrFollower : ErrorCode::kOffsetOutOfRange;
    }
    auto& out = topic.partitions.emplace_back(Unread(wish.partition, error));
    if (error != ErrorCode::kNone) continue;
    // A reader of records that are all gone is at the end, and keeps its position.
    out.high_watermark = out.last_stable_offset = std::max(log->high_watermark(), wish.fetch_offset);
    out.log_start_offset = 0;
    if (fetch->read_committed) out.aborted_transactions.emplace();
    const int64_t room = std::min<int64_t>(fetch->max_bytes - sent, wish.partition_max_bytes);
    out.records = batches.emplace_back(log->Read(wish.fetch_offset, std::max<int64_t>(room, 0), sent == 0));
    sent += std::ssize(batches.back());
  }
  fetch->respond(response);
}

// ---- ListOffsets ----

bool Requests::Intercept(const handlers::RequestInfo& /*info*/, ListOffsetsRequest* request,
                         handlers::Respond<ListOffsetsResponse>* respond) {
  auto partitions =
      TakePartitions(*parts_.image, &request->topics, &ListOffsetsRequest::Topics::Partitions::partition_index,
                     [](const auto& topic) { return topic.name == cluster::kOffsetsTopic; });
  if (partitions.empty()) return true;
  *respond = scope_.Bind([this, partitions = std::move(partitions), reply = std::move(*respond)](
                             const ListOffsetsResponse& rest) mutable { List(partitions, rest, std::move(reply)); });
  return true;
}

// A former owner's end is below the present owner's, so it must not tell it.
void Requests::List(const std::vector<ListOffsetsRequest::Topics::Partitions>& partitions, ListOffsetsResponse rest,
                    handlers::Respond<ListOffsetsResponse> respond) {
  std::set<int32_t> slots;
  for (const auto& asked : partitions) {
    if (Open(asked.partition_index).log != nullptr) slots.insert(asked.partition_index);
  }
  CheckOwner(slots, [this, partitions, response = std::move(rest),
                     respond = std::move(respond)](const std::set<int32_t>& owned) mutable {
    auto& topic = response.topics.emplace_back();
    topic.name = cluster::kOffsetsTopic;
    for (const auto& asked : partitions) {
      auto [error, log] = Open(asked.partition_index);
      if (log != nullptr && !owned.contains(asked.partition_index)) error = ErrorCode::kNotLeaderOrFollower;
      auto& out = topic.partitions.emplace_back();
      out.partition_index = asked.partition_index;
      out.error_code = Code(error);
      if (error != ErrorCode::kNone) continue;
      const CompactedLog::TimeMatch match = LookUp(*log, asked.timestamp);
      out.offset = match.offset;
      out.timestamp = match.timestamp_ms;
      if (match.offset >= 0) out.old_style_offsets = {match.offset};
    }
    respond(response);
  });
}

}  // namespace synod::broker::offsets_topic
