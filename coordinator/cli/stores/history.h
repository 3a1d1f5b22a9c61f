// Keeps a store to one history: a clone, or a cluster that was restored beside its original, may not write to it (P7).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace synod::stores {

// Which ensemble a backup is of. The times are by the ensemble's clocks.
struct History {
  std::string lineage, ensemble;  // their ids, as `synod status` prints them
  int64_t founded_ms = 0;         // when a restore or recovery created the ensemble; 0: none did
  int64_t seen_ms = 0;            // when it last answered the backup
  int64_t recorded_ms = 0;        // the last success that it has recorded for this store; 0: none, or unknown
  int64_t running_ms = 0;         // the uptime of the coordinator that answered; it is not encoded

  // founded_ms is too late after a restore with --min-zxid or with a clock that is ahead.
  int64_t FoundedAtLatestMs() const;
  std::string Encode() const;
  // It ignores what later releases append. DataLoss if malformed.
  static absl::StatusOr<History> Decode(std::string_view bytes);
};

// Why the ensemble `own` may not continue a store that `stored` wrote last; empty if it may. `own` is nullopt if the
// backup has no coordinators to ask. The text continues "STORE holds backups of ".
std::string WhyForeign(const History& stored, const std::optional<History>& own);

// The FailedPrecondition for that text, which names --take-over.
absl::Status ForeignStoreError(const std::string& store, const std::string& why);

}  // namespace synod::stores
