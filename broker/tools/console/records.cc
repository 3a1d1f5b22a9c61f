#include "broker/tools/console/records.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/model/record_batch.h"
#include "broker/tools/console/record_json.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

// A cursor must fit into a URL.
constexpr int kCursorBase = 36;

std::string PageCursorText(const PageCursor& cursor) {
  std::string text;
  for (const std::optional<int64_t>& offset : cursor) {
    if (&offset != &cursor.front()) text += '.';
    std::array<char, 16> digits{};
    if (offset) text.append(digits.begin(), std::to_chars(digits.begin(), digits.end(), *offset, kCursorBase).ptr);
  }
  return text;
}

// One partition's part of a page, which lies between `origin` and `frontier`.
struct PageSpan {
  OffsetRange log;
  int64_t origin = 0, frontier = 0;
  int64_t hidden = 0;  // offsets after log.end, where an open transaction begins
};

// Leaves out the partitions whose leaders do not answer.
std::map<int32_t, PageSpan> PageOrigins(Cluster& cluster, const Metadata& metadata, const RecordSource& source,
                                        const std::vector<TopicPartition>& partitions, const PageRequest& request,
                                        const PageCursor& cursor, bool backward) {
  const Offsets starts = cluster.OffsetsAt(metadata, partitions, kEarliest).offsets;
  // Before the ends, so that records which arrive in between do not count as hidden.
  Offsets written;
  if (source.isolation == Isolation::kReadCommitted) written = cluster.OffsetsAt(metadata, partitions, kLatest).offsets;
  const Offsets ends = cluster.OffsetsAt(metadata, partitions, kLatest, source.isolation).offsets;
  const Offsets timed = request.time_ms ? cluster.OffsetsAt(metadata, partitions, *request.time_ms).offsets : Offsets();
  std::map<int32_t, PageSpan> spans;
  for (size_t i = 0; i < partitions.size(); ++i) {
    const TopicPartition& partition = partitions[i];
    if (!starts.contains(partition) || !ends.contains(partition) || (request.time_ms && !timed.contains(partition)))
      continue;
    const OffsetRange log{starts.at(partition), std::max(starts.at(partition), ends.at(partition))};
    int64_t origin = cursor[i].value_or(backward ? log.end : log.first);
    if (request.time_ms) origin = timed.at(partition) < 0 ? log.end : timed.at(partition);
    origin = std::clamp(origin, log.first, log.end);
    spans[partition.partition] = {log, origin, origin, std::max<int64_t>(written[partition] - log.end, 0)};
  }
  return spans;
}

// Drops the record that is beyond the limit, and finds where the next page begins.
void FindFrontiers(RecordPage* page, size_t limit, bool backward, std::map<int32_t, PageSpan>* spans) {
  if (page->records.size() > limit) page->records.erase(backward ? page->records.begin() : page->records.end() - 1);
  std::map<int32_t, size_t> left_out = page->matches;
  for (const Record& record : page->records) {
    --left_out[record.partition];
    int64_t& frontier = spans->at(record.partition).frontier;
    // Reading backward may have stopped with a gap after this record.
    frontier =
        backward ? std::max(std::min(frontier, record.offset), page->reached.at(record.partition)) : record.offset + 1;
  }
  for (const auto& [id, offset] : page->reached) {
    if (left_out[id] == 0) spans->at(id).frontier = offset;
  }
}

}  // namespace

std::optional<PageCursor> ParsePageCursor(std::string_view text) {
  PageCursor cursor;
  for (const absl::string_view digits : absl::StrSplit(Sv(text), '.')) {
    std::optional<int64_t>& offset = cursor.emplace_back();
    if (digits.empty()) continue;
    const auto [stop, error] = std::from_chars(digits.begin(), digits.end(), offset.emplace(), kCursorBase);
    if (error != std::errc() || stop != digits.end() || *offset < 0) return std::nullopt;
  }
  return cursor;
}

absl::StatusOr<Json> RecordsView(Cluster& cluster, const RecordSource& source, const PageRequest& request) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(source.topic));
  SYNOD_ASSIGN_OR_RETURN(const auto partitions, ChosenPartitions(source.topic, *found.topic, source.partition));
  // A log can be read backward only by reading parts of it twice.
  const bool search = !request.filter.empty(),
             backward = !search && !request.offset && !request.time_ms && !request.after;
  PageCursor older = request.after.value_or(request.before.value_or(PageCursor()));
  older.resize(partitions.size(), request.offset);
  std::map<int32_t, PageSpan> spans =
      PageOrigins(cluster, *found.metadata, source, partitions, request, older, backward);
  if (spans.empty())
    return absl::UnavailableError(absl::StrCat("no leader responds for topic ", source.topic, "; check the brokers"));

  RecordQuery query{
      source.topic,  {}, request.limit + 1, backward, source.isolation, request.filter, request.scan_bytes,
      source.decoder};
  for (const auto& [id, span] : spans)
    query.ranges[id] = backward ? OffsetRange{span.log.first, span.origin} : OffsetRange{span.origin, span.log.end};
  RecordPage page = ReadRecords(cluster, *found.metadata, query);
  SYNOD_RETURN_IF_ERROR(CheckReadable(source.topic, page));
  FindFrontiers(&page, request.limit, backward, &spans);

  PageCursor newer = older;
  int64_t offsets_before = 0, offsets_after = 0, offsets_hidden = 0;
  bool advanced = false;
  for (size_t i = 0; i < partitions.size(); ++i) {
    const auto span = spans.find(partitions[i].partition);
    if (span == spans.end()) continue;
    const auto& [log, origin, frontier, hidden] = span->second;
    offsets_hidden += hidden;
    older[i] = std::min(origin, frontier);
    newer[i] = std::max(origin, frontier);
    offsets_before += std::max<int64_t>(*older[i] - log.first, 0);
    offsets_after += std::max<int64_t>(log.end - *newer[i], 0);
    advanced = advanced || origin != frontier;
  }
  std::string failure;
  if (!page.failures.empty()) {
    const auto& [id, status] = *page.failures.begin();
    failure = absl::StrCat("cannot read ", source.topic, "-", id, ": ", status.message());
    if (page.records.empty() && !(search && advanced)) return absl::UnavailableError(failure);
  }
  // A search is expected to take several requests.
  const bool complete = (search || !page.cut_short) && page.failures.empty() && spans.size() == partitions.size();
  return Json{{"records", RecordList(page.records, source.decoder.get())},
              {"complete", complete},
              {"failure", failure.empty() ? Json() : Json(failure)},
              {"older", offsets_before > 0 ? Json(PageCursorText(older)) : Json()},
              {"newer", offsets_after > 0 ? Json(PageCursorText(newer)) : Json()},
              {"offsets_before", offsets_before},
              {"offsets_after", offsets_after},
              {"offsets_hidden", offsets_hidden},
              {"scanned_bytes", page.scanned_bytes},
              {"undecoded", page.undecoded}};
}

absl::StatusOr<StoredField> StoredField::Open(Cluster& cluster, const TopicPartition& partition, int64_t offset,
                                              size_t field) {
  SYNOD_ASSIGN_OR_RETURN(const FoundTopic found, cluster.FindTopic(partition.topic));
  SYNOD_RETURN_IF_ERROR(ChosenPartitions(partition.topic, *found.topic, partition.partition).status());
  const std::string name = absl::StrCat(partition.topic, "-", partition.partition);
  const std::string leader = found.metadata->LeaderAddress(partition);
  if (leader.empty()) return absl::UnavailableError(name + " has no leader; check the brokers");
  const Query<std::string> query = [partition, offset](KafkaConnection& broker) -> absl::StatusOr<std::string> {
    absl::StatusOr<std::string> first = std::string();
    SYNOD_RETURN_IF_ERROR(Fetch(broker, partition.topic, {{partition.partition, offset}}, Isolation::kReadUncommitted,
                                [&first](const FetchedPartition& fetched) {
                                  std::string_view rest = fetched.batches;
                                  RecordBatch::Take(&rest);
                                  first = std::string(fetched.batches.substr(0, fetched.batches.size() - rest.size()));
                                  if (!fetched.status.ok() && !absl::IsOutOfRange(fetched.status))
                                    first = fetched.status;
                                }));
    return first;
  };
  absl::StatusOr<std::string> batch = cluster.fetch_connections().Submit(leader, query).Take();
  if (!batch.ok())
    return absl::Status(batch.status().code(), absl::StrCat("cannot read ", name, ": ", batch.status().message()));
  if (!batch->empty() && !broker::ChecksumMatches(*batch)) {
    return absl::UnavailableError(absl::StrCat("cannot read ", name, ": the checksum of offset ", offset,
                                               " does not match; `synod topic verify` repairs it"));
  }
  StoredField stored;
  stored.batch_ = *std::move(batch);
  stored.offset_ = offset;
  stored.field_ = field;
  bool has_field = false;
  if (!stored.Visit([&has_field](size_t, int64_t, std::string_view) { has_field = true; }))
    return absl::NotFoundError(absl::StrCat(name, " has no record at offset ", offset, "; it may have been deleted"));
  if (!has_field) return absl::NotFoundError("this part of the record is null, or does not exist");
  return stored;
}

absl::StatusOr<std::string> StoredField::ToJson(schemas::RecordDecoder* decoder) const {
  if (decoder == nullptr) return absl::FailedPreconditionError("this server has no admin.console.schemaRegistry");
  std::string bytes;
  const std::optional<Record> record = Visit([&bytes](size_t, int64_t, std::string_view piece) {
    if (bytes.size() <= schemas::kMaxPayloadBytes + 64) bytes.append(piece);
  });
  const auto framed = record && field_ <= kafka::kValueField ? FramingOf(*record, field_, bytes) : std::nullopt;
  if (!framed) return absl::InvalidArgumentError("this part of the record names no schema");
  absl::StatusOr<std::string> json = decoder->ToJson(*framed);
  if (json.ok() || absl::IsUnavailable(json.status())) return json;
  return absl::InvalidArgumentError(json.status().message());
}

std::optional<Record> StoredField::Visit(const FieldSink& sink) const {
  std::string_view bytes = batch_;
  const std::optional<RecordBatch> batch = RecordBatch::Take(&bytes);
  std::optional<Record> found;
  const auto stop = [&](Record record) {
    if (record.offset == offset_) found = std::move(record);
    return false;
  };
  const FieldSink select = [&](size_t field, int64_t size, std::string_view piece) {
    if (field == field_) sink(field, size, piece);
  };
  return batch && batch->Read(offset_, stop, select).ok() ? found : std::nullopt;
}

void StoredField::Write(http::BodyWriter& writer) const {
  bool open = true;
  Visit([&](size_t, int64_t, std::string_view piece) { open = open && (piece.empty() || writer.Write(piece)); });
}

}  // namespace synod::console::topics
