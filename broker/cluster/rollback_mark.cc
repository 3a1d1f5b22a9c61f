#include "broker/cluster/rollback_mark.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "broker/cluster/image_history.h"
#include "broker/cluster/znode_json.h"

namespace synod::broker::cluster {
namespace {

// The scale and the limit of the coordinators' clock floor (K5), so that restores and rollbacks are ordered.
constexpr int64_t kHistoryEpochMs = 1'735'689'600'000;  // 2025-01-01T00:00:00Z
constexpr int64_t kHistoryZxidsPerMs = ImageHistory::kZxidsPerSecond / 1000;
constexpr int64_t kMaxHistoryFloor = int64_t{1} << 55;

constexpr std::string_view kMarkPrefix = "[-1,-1,[],[],[],[],[],[-1,-1,0,0,0],[";
constexpr std::string_view kMarkSuffix = "]]";

}  // namespace

HistoryName HistoryName::Of(const Value& cluster_id) {
  return {cluster_id.mzxid, HistoryFloorOf(cluster_id.data), cluster_id.mtime_ms};
}

std::string MarkPath(BrokerId id) { return absl::StrCat("/synod/marks/", id.value()); }

bool IsRolledBack(const RollbackMark& known, const HistoryName& history, const std::optional<Value>& mark_znode) {
  if (history == known.history) return (mark_znode.has_value() ? mark_znode->mzxid : 0) < known.zxid;
  // An import into another ensemble may begin with lower zxids, but it writes /cluster/id later.
  return history.start() < known.history.start() && history.mtime_ms <= known.history.mtime_ms;
}

int64_t NextHistoryFloor(int64_t wall_ms, int64_t zxid) {
  const int64_t ms = std::clamp<int64_t>(wall_ms - kHistoryEpochMs, 0, kMaxHistoryFloor / kHistoryZxidsPerMs);
  const int64_t above = std::min(zxid, kMaxHistoryFloor) + ImageHistory::kZxidsPerSecond;
  return std::min(std::max(ms * kHistoryZxidsPerMs, above), kMaxHistoryFloor);
}

std::string EncodeClusterIdWithFloor(const std::string& id, int64_t floor) {
  return Text({{"version", "1"}, {"id", id}, {"floor", floor}});
}

int64_t HistoryFloorOf(std::string_view cluster_id_data) {
  const absl::StatusOr<Parsed> json = ParseObject(cluster_id_data);
  int64_t floor = 0;
  if (!json.ok() || !ReadNumber(*json, "floor", &floor).ok()) return 0;
  return floor >= 0 && floor <= kMaxHistoryFloor ? floor : 0;
}

std::string EncodeDiskCounter(int64_t counter) { return absl::StrCat(absl::Dec(counter, absl::kZeroPad18)); }

absl::StatusOr<int64_t> DecodeDiskCounter(std::string_view data) {
  int64_t counter = 0;
  if (data.size() != EncodeDiskCounter(0).size() || !absl::SimpleAtoi(std::string(data), &counter) || counter < 0)
    return Wrong("the data is not a counter of 18 digits");
  return counter;
}

std::string EncodeRollbackMark(const RollbackMark& mark) {
  return absl::StrCat(std::string(kMarkPrefix), mark.number, ",", mark.history.mzxid, ",", mark.history.floor, ",",
                      mark.history.mtime_ms, ",", mark.zxid, std::string(kMarkSuffix));
}

std::optional<RollbackMark> DecodeRollbackMark(std::string_view entry) {
  if (!entry.starts_with(kMarkPrefix) || !entry.ends_with(kMarkSuffix)) return std::nullopt;
  entry.remove_prefix(kMarkPrefix.size());
  entry.remove_suffix(kMarkSuffix.size());
  const std::vector<std::string> fields = absl::StrSplit(std::string(entry), ',');
  RollbackMark mark;
  size_t index = 0;
  for (int64_t* field : {&mark.number, &mark.history.mzxid, &mark.history.floor, &mark.history.mtime_ms, &mark.zxid}) {
    if (index == fields.size() || !absl::SimpleAtoi(fields[index++], field)) return std::nullopt;
  }
  return mark;
}

}  // namespace synod::broker::cluster
