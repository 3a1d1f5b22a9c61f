// Matches records against a filter. With a registry, a key or value that has a schema is searched as its JSON.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/tools/client/record_filter.h"
#include "broker/tools/console/record_batch.h"
#include "broker/tools/schemas/record_decoder.h"

namespace synod::console::topics {

// One thread.
class RecordSearch {
 public:
  // `decoder` may be null.
  RecordSearch(const kafka::RecordFilter& filter, schemas::RecordDecoder* decoder);

  // A FieldSink.
  void Add(size_t field, int64_t size, std::string_view piece);
  // Once for each record, after its fields. Blocks while it decodes.
  bool Matches(const Record& record);
  // The records that name a schema, but were searched as bytes.
  int64_t undecoded() const { return undecoded_; }

 private:
  // Of the key or the value.
  struct Condition {
    std::optional<kafka::RecordMatcher> matcher;  // nullopt: the filter has none
    std::string bytes;                            // what the decoder needs of the field
  };

  schemas::RecordDecoder* const decoder_;
  std::array<Condition, 2> conditions_;
  kafka::RecordMatcher headers_;
  int64_t undecoded_ = 0;
};

}  // namespace synod::console::topics
