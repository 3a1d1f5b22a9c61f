#include "broker/tools/backup/catalog.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::topic_backup {
namespace {

constexpr size_t kUsualFooterBytes = 4096;
constexpr absl::Duration kKeepByDefault = absl::Hours(14 * 24);

template <typename Value>
absl::StatusOr<Value> Located(const ObjectStore& store, const std::string& name, absl::StatusOr<Value> decoded) {
  if (decoded.ok()) return decoded;
  const absl::Status& status = decoded.status();
  return absl::Status(status.code(), absl::StrCat(store.Where(name), absl::IsDataLoss(status) ? " is damaged: " : ": ",
                                                  status.message()));
}

absl::StatusOr<std::string> GetNeeded(ObjectStore* store, const std::string& name, size_t tail) {
  absl::StatusOr<std::string> bytes = store->Get(name, tail);
  if (absl::IsNotFound(bytes.status())) return absl::DataLossError(store->Where(name) + " is missing");
  return bytes;
}

}  // namespace

absl::Duration KeepOf(const Point& point) {
  const absl::Duration stored = absl::Milliseconds(point.keep_ms);
  return stored >= kKeepMin ? stored : kKeepByDefault;
}

absl::StatusOr<std::vector<PointName>> ListPoints(ObjectStore* store, int64_t from_ms) {
  std::vector<PointName> points;
  const std::string after = from_ms > 0 ? PointName{from_ms, ""}.ToString() : "";
  SYNOD_RETURN_IF_ERROR(store->ListAfter(kPointFolder, after, [&points](const std::string& name) {
    const std::optional<PointName> point = ParsePointName(name);
    if (point.has_value() && point->ToString() == name) points.push_back(*point);
    return absl::OkStatus();
  }));
  std::ranges::sort(points);
  return points;
}

absl::StatusOr<Point> ReadPoint(ObjectStore* store, const PointName& name) {
  SYNOD_ASSIGN_OR_RETURN(const std::string bytes, GetNeeded(store, name.ToString(), 0));
  return Located(*store, name.ToString(), DecodePoint(name, bytes));
}

absl::StatusOr<std::vector<Piece>> ReadChunk(ObjectStore* store, const std::string& name, std::string* bytes) {
  if (bytes != nullptr) {
    SYNOD_ASSIGN_OR_RETURN(*bytes, GetNeeded(store, name, 0));
    return Located(*store, name, DecodeChunk(name, *bytes, /*whole=*/true));
  }
  SYNOD_ASSIGN_OR_RETURN(std::string tail, GetNeeded(store, name, kUsualFooterBytes));
  if (FooterBytes(tail) > tail.size()) {
    SYNOD_ASSIGN_OR_RETURN(tail, GetNeeded(store, name, FooterBytes(tail)));
  }
  return Located(*store, name, DecodeChunk(name, tail, /*whole=*/false));
}

absl::StatusOr<size_t> RedatePoints(ObjectStore* store, int64_t now_ms) {
  SYNOD_ASSIGN_OR_RETURN(const std::vector<PointName> points, ListPoints(store));
  const auto first = std::ranges::upper_bound(points, now_ms, {}, &PointName::time_ms);
  int64_t previous_ms = first == points.begin() ? 0 : first[-1].time_ms;
  // One at a time, so that the points stay in their order if this is interrupted.
  for (auto name = first; name != points.end(); ++name) {
    absl::StatusOr<Point> point = ReadPoint(store, *name);
    if (point.ok()) {
      previous_ms = std::max(now_ms - (points.back().time_ms - name->time_ms), previous_ms + 1);
      point->Redate(previous_ms);
      SYNOD_RETURN_IF_ERROR(store->Put(point->name.ToString(), EncodePoint(*point)));
    } else if (!absl::IsDataLoss(point.status())) {
      return point.status();
    }
    if (!point.ok() || point->name != *name) SYNOD_RETURN_IF_ERROR(store->Delete(name->ToString()));
  }
  return static_cast<size_t>(points.end() - first);
}

}  // namespace synod::topic_backup
