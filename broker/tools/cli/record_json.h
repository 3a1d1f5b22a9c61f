// Reads the lines that RecordJson writes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/client/types.h"

namespace synod::cli {

// A record that is to be produced.
struct NewRecord {
  client::Data key = {}, value = {};
  std::vector<std::pair<std::string, client::Data>> headers = {};
  std::optional<int64_t> timestamp_ms = {};  // nullopt: the current time; -1: none
  std::optional<int32_t> partition = {};     // nullopt: chosen by the key
};

// Only "value" is required; the topic and the offset are ignored. InvalidArgument, with a message that continues
// "line 7: ": the line is malformed, or the record cannot be produced exactly as it was.
absl::StatusOr<NewRecord> ParseRecordJson(std::string_view line);

}  // namespace synod::cli
