// The framing of one of ZooKeeper's transaction log files.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "coordinator/migration/zkdata/jute.h"

namespace synod::zkdata {

struct LogRecord {
  uint64_t offset = 0;
  uint32_t checksum = 0;
  std::string_view payload;  // for ParseTxn; valid during the visit
};

// Visits each whole record. Returns the offset of a torn tail, if there is one: an incomplete record or header with
// only zeros behind it. DataLoss, with the offset: any other damage, or an error of `visit`.
absl::StatusOr<std::optional<uint64_t>> ReadTxnLog(JuteReader::Source source,
                                                   const std::function<absl::Status(const LogRecord&)>& visit);

}  // namespace synod::zkdata
