// The operations /topic/records and /topic/record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tools/console/cluster.h"
#include "broker/tools/console/record_reader.h"
#include "coordinator/server/console/json.h"

namespace synod::console::topics {

// A place between two pages: an offset for each chosen partition. One that is unknown is read from its far end.
using PageCursor = std::vector<std::optional<int64_t>>;
std::optional<PageCursor> ParsePageCursor(std::string_view text);

// At most one of the first four is set. With none, the page has the latest records, or the first matches of
// the filter. A filter excludes `before`.
struct PageRequest {
  std::optional<int64_t> offset, time_ms;
  std::optional<PageCursor> after, before;
  size_t limit = 0;
  kafka::RecordFilter filter;
  int64_t scan_bytes = 0;  // for a filter
};
absl::StatusOr<Json> RecordsView(Cluster& cluster, const RecordSource& source, const PageRequest& request);

// One field of one record, however large. It holds the record's batch as the broker has stored it.
class StoredField {
 public:
  // `field` as in record_filter.h. NotFound, also for a null field.
  static absl::StatusOr<StoredField> Open(Cluster& cluster, const TopicPartition& partition, int64_t offset,
                                          size_t field);
  void Write(http::BodyWriter& writer) const;
  // Of a key or value with a schema. `decoder` may be null.
  absl::StatusOr<std::string> ToJson(schemas::RecordDecoder* decoder) const;

 private:
  // nullopt if the batch does not have the record.
  std::optional<Record> Visit(const FieldSink& sink) const;

  std::string batch_;
  int64_t offset_ = 0;
  size_t field_ = 0;
};

}  // namespace synod::console::topics
