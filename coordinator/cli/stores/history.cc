#include "coordinator/cli/stores/history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "coordinator/base/bytes.h"
#include "coordinator/base/printable.h"

namespace synod::stores {

int64_t History::FoundedAtLatestMs() const {
  return seen_ms == 0 ? founded_ms : std::min(founded_ms, seen_ms - running_ms);
}

std::string History::Encode() const {
  ByteWriter out;
  out.Blob(lineage);
  out.Blob(ensemble);
  for (const int64_t time_ms : {founded_ms, seen_ms, recorded_ms}) out.SignedVarint(time_ms);
  return std::string(out.bytes());
}

absl::StatusOr<History> History::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  History history{.lineage = std::string(in.Blob()), .ensemble = std::string(in.Blob())};
  for (int64_t* time_ms : {&history.founded_ms, &history.seen_ms, &history.recorded_ms}) *time_ms = in.SignedVarint();
  if (!in.ok()) return absl::DataLossError("the ids of its ensemble are malformed");
  return history;
}

std::string WhyForeign(const History& stored, const std::optional<History>& own) {
  const std::string theirs = "ensemble " + Printable(stored.ensemble);
  if (!own.has_value())
    return theirs +
           ", and without --servers that lead to these brokers, this cluster cannot be told from a clone of it";
  if (own->lineage != stored.lineage)
    return absl::StrCat(theirs, ", and this is ", own->ensemble, ", which has another lineage, as a clone does");
  if (own->ensemble == stored.ensemble) {
    if (own->recorded_ms == 0 || own->recorded_ms >= stored.recorded_ms) return "";
    return theirs + " that this cluster does not know of, so it runs on a copy or an old snapshot of the coordinators";
  }
  if (stored.seen_ms <= own->FoundedAtLatestMs()) return "";
  if (stored.founded_ms > own->founded_ms)
    return absl::StrCat(theirs, ", which was restored to replace this one, ", own->ensemble);
  return absl::StrCat(theirs, ", which has written there since this one, ", own->ensemble, ", was restored");
}

absl::Status ForeignStoreError(const std::string& store, const std::string& why) {
  return absl::FailedPreconditionError(
      absl::StrCat(store, " holds backups of ", why,
                   "; choose another store. If this cluster replaces that one, stop the other backup and run this one "
                   "once with --take-over"));
}

}  // namespace synod::stores
