// Reads Kafka's record batches, and keeps only the beginning of each key and value.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "broker/model/record_batch.h"

namespace synod::console::topics {

struct Excerpt {
  std::string bytes;
  int64_t size = 0;  // of the whole
};
struct RecordHeader {
  std::string name;
  std::optional<Excerpt> value;
  bool name_truncated = false;
};
struct Record {
  int32_t partition = 0;
  int64_t offset = 0;
  int64_t time_ms = -1;  // negative: none
  std::optional<Excerpt> key, value;
  std::vector<RecordHeader> headers;  // the first ones
  int32_t header_count = 0;
  // The values of the last headers that name the schemas, even if `headers` has no room for them.
  std::string key_schema, value_schema;

  // Roughly what it takes in memory.
  size_t Bytes() const;
};

// Is given every byte of a record before the record is visited, as kafka::RecordMatcher::Add is.
using FieldSink = std::function<void(size_t field, int64_t size, std::string_view piece)>;

class RecordBatch {
 public:
  // Removes the first batch from `bytes`. Nullopt if that is not a whole batch.
  static std::optional<RecordBatch> Take(std::string_view* bytes);

  const broker::BatchHeader& header() const { return header_; }
  int64_t end_offset() const { return header_.Fault().empty() ? header_.next_offset() : 0; }
  // Calls `visit` for the records from offset `from` on, until it returns false. DataLoss: the batch cannot be decoded.
  absl::Status Read(int64_t from, const std::function<bool(Record)>& visit, const FieldSink& sink = nullptr) const;

 private:
  broker::BatchHeader header_;
  std::string_view bytes_;
};

}  // namespace synod::console::topics
