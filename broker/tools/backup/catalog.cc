#include "broker/tools/backup/catalog.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::topic_backup {
namespace {

constexpr size_t kUsualFooterBytes = 4096;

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

// A point names only chunks that its writer's previous point named, or that the writer has stored since. So the first
// remaining point of each writer tells which chunks may be in use, and the others need not be read.
class ChunksInUse {
 public:
  explicit ChunksInUse(int64_t oldest_ms) : oldest_ms_(oldest_ms) {}

  bool Knows(const std::string& writer) const { return next_series_.contains(writer); }

  void AddFirstPoint(const Point& point) {
    next_series_[point.name.writer] = point.next_series;
    for (const auto* copies : {&point.topics, &point.unfinished}) {
      for (const auto& [name, copy] : *copies) {
        for (const Span& span : copy.spans) {
          uint64_t& first = firsts_.try_emplace({span.writer, span.series}, span.first).first->second;
          first = std::min(first, span.first);
        }
      }
    }
  }

  bool Has(const Span& chunk) const {
    const auto named = firsts_.find({chunk.writer, chunk.series});
    if (named != firsts_.end() && chunk.first >= named->second) return true;
    // A writer without a point may be about to store its first.
    return Knows(chunk.writer) ? chunk.series >= next_series_.at(chunk.writer)
                               : StartOfWriter(chunk.writer) >= oldest_ms_;
  }

 private:
  const int64_t oldest_ms_;
  std::map<std::string, uint64_t> next_series_;
  std::map<std::pair<std::string, uint64_t>, uint64_t> firsts_;
};

}  // namespace

absl::StatusOr<std::vector<PointName>> ListPoints(ObjectStore* store) {
  std::vector<PointName> points;
  SYNOD_RETURN_IF_ERROR(store->List(kPointFolder, [&points](const std::string& name) {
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

absl::Status Prune(ObjectStore* store, int64_t oldest_ms, absl::FunctionRef<bool()> stop) {
  const auto remove = [&](const std::string& name) {
    SYNOD_RETURN_IF_ERROR(store->Delete(name));
    return stop() ? absl::CancelledError("pruning is not finished") : absl::OkStatus();
  };
  SYNOD_ASSIGN_OR_RETURN(std::vector<PointName> points, ListPoints(store));
  const auto later = std::ranges::upper_bound(points, oldest_ms, {}, &PointName::time_ms);
  if (later != points.begin()) points.erase(points.begin(), later - 1);
  if (points.empty()) return absl::OkStatus();
  SYNOD_RETURN_IF_ERROR(store->List(kPointFolder, [&](const std::string& name) {
    const std::optional<PointName> point = ParsePointName(name);
    return point && point->time_ms <= oldest_ms && *point < points.front() ? remove(name) : absl::OkStatus();
  }));
  ChunksInUse in_use(oldest_ms);
  for (const PointName& name : points) {
    if (in_use.Knows(name.writer)) continue;
    SYNOD_ASSIGN_OR_RETURN(const Point point, ReadPoint(store, name));
    in_use.AddFirstPoint(point);
  }
  return store->List(kChunkFolder, [&](const std::string& name) {
    const std::optional<Span> chunk = ParseChunkName(name);
    return chunk.has_value() && !in_use.Has(*chunk) ? remove(name) : absl::OkStatus();
  });
}

}  // namespace synod::topic_backup
