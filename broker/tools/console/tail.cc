#include "broker/tools/console/tail.h"

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/tools/console/record_json.h"
#include "broker/tools/console/views.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

constexpr size_t kTailRecordsPerLine = 200;
constexpr std::chrono::milliseconds kTailInterval{250};
constexpr std::chrono::milliseconds kTailCheckInterval{50};
constexpr std::chrono::milliseconds kTailProgressInterval{1000};

}  // namespace

absl::StatusOr<Tail> Tail::Open(Cluster& cluster, RecordSource source) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(source.topic));
  SYNOD_ASSIGN_OR_RETURN(const auto partitions, ChosenPartitions(source.topic, *found.topic, source.partition));
  Tail tail;
  tail.source_ = std::move(source);
  tail.topic_id_ = found.topic->id;
  for (const TopicPartition& partition : partitions) tail.next_[partition.partition] = std::nullopt;
  for (const auto& [partition, end] :
       cluster.OffsetsAt(*found.metadata, partitions, kLatest, tail.source_.isolation).offsets)
    tail.next_[partition.partition] = end;
  return tail;
}

absl::StatusOr<Tail::Arrivals> Tail::Poll(Cluster& cluster) {
  const absl::StatusOr<FoundTopic> found = cluster.FindTopic(source_.topic);
  if (absl::IsUnavailable(found.status())) return Arrivals();
  if (!found.ok()) return found.status();
  if (found->topic->id.empty()) return Arrivals();  // no broker is online
  if (topic_id_.empty()) topic_id_ = found->topic->id;
  if (found->topic->id != topic_id_) return absl::NotFoundError(absl::StrCat("topic ", source_.topic, " was deleted"));
  SYNOD_ASSIGN_OR_RETURN(const auto partitions, ChosenPartitions(source_.topic, *found->topic, source_.partition));
  RecordQuery query{source_.topic, {}, kTailRecordsPerLine, /*last=*/true, source_.isolation};
  for (const auto& [partition, end] :
       cluster.OffsetsAt(*found->metadata, partitions, kLatest, source_.isolation).offsets) {
    std::optional<int64_t>& next = next_.try_emplace(partition.partition, 0).first->second;
    next = std::min(next.value_or(end), end);  // an unclean election can move the end back
    if (*next < end) query.ranges[partition.partition] = {*next, end};
  }
  RecordPage page = ReadRecords(cluster, *found->metadata, query);
  SYNOD_RETURN_IF_ERROR(CheckReadable(source_.topic, page));
  // In a range that was read completely, the offsets without a record are markers or were aborted.
  const bool limited = page.cut_short || page.records.size() == query.limit;
  // After a change of leader the range is read again.
  for (const auto& [id, status] : page.failures) {
    if (!absl::IsDataLoss(status) && !absl::IsResourceExhausted(status)) query.ranges.erase(id);
  }
  std::erase_if(page.records, [&query](const Record& record) { return !query.ranges.contains(record.partition); });
  Arrivals arrivals{std::move(page.records), 0};
  const auto left_out = [&](int32_t id) { return limited || page.failures.contains(id); };
  for (const auto& [id, range] : query.ranges) {
    if (left_out(id)) arrivals.skipped += range.end - range.first;
    next_[id] = range.end;
  }
  for (const Record& record : arrivals.records) arrivals.skipped -= left_out(record.partition) ? 1 : 0;
  return arrivals;
}

void Tail::Run(Cluster& cluster, http::BodyWriter& writer, const std::function<void()>& on_poll) {
  Time written = Now() - kTailProgressInterval;
  const auto line = [this](const Arrivals& news) {
    return Json{{"records", RecordList(news.records, source_.decoder.get())}, {"skipped", news.skipped}};
  };
  const auto write = [&](const Json& json) {
    written = Now();
    return writer.Write(JsonLine(json));
  };
  const auto keep_open = [&] { return Now() - written < kTailProgressInterval ? writer.IsOpen() : write(line({})); };
  while (keep_open()) {
    on_poll();
    const Time next_poll = Now() + kTailInterval;
    // On another thread, so that progress marks continue while a broker is silent.
    auto polling = std::async(std::launch::async, [this, &cluster] { return Poll(cluster); });
    while (polling.wait_for(kTailCheckInterval) != std::future_status::ready) {
      if (!keep_open()) return;
    }
    const absl::StatusOr<Arrivals> arrivals = polling.get();
    if (!arrivals.ok()) {
      Json last = line({});
      last["end"] = ErrorJson(ErrorCode(arrivals.status()), std::string(arrivals.status().message()));
      write(last);
      return;
    }
    if ((!arrivals->records.empty() || arrivals->skipped > 0) && !write(line(*arrivals))) return;
    while (Now() < next_poll && writer.IsOpen()) std::this_thread::sleep_for(kTailCheckInterval);
  }
}

}  // namespace synod::console::topics
