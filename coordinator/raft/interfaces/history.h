// What servers tell each other about their committed logs, so that two histories of one ensemble are found (D15).
// Format: docs/internals/formats/history.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "coordinator/base/ids.h"

namespace synod::interfaces {

// A fact about one committed entry.
struct HistoryMark {
  LogIndex index;
  Term term;
  std::optional<uint32_t> checksum;  // CRC-32C of its payload, if known

  // Whether no log can hold both entries. Terms never fall within a log, so that shows at different indexes too.
  bool Contradicts(const HistoryMark& other) const {
    if (index != other.index) return index < other.index ? term > other.term : term < other.term;
    return term != other.term || (checksum && other.checksum && *checksum != *other.checksum);
  }
  bool operator==(const HistoryMark&) const = default;
};

struct HistoryReport {
  std::vector<HistoryMark> marks;  // of entries that stay marked, by ascending index
  HistoryMark applied;             // index 0: none
  HistoryMark committed;           // the last entry that is known to be committed; index 0: none
  bool leads = false;              // the sender leads, and a majority of the voters shares its history
  bool fenced = false;             // the sender has stopped serving, because its history is not its leader's

  std::string Encode() const;
  // DataLoss if malformed. Bytes that a later release appends are ignored.
  static absl::StatusOr<HistoryReport> Decode(std::string_view bytes);
};

}  // namespace synod::interfaces
