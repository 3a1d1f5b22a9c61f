#include "broker/tools/cli/backup/inspect.h"

#include <algorithm>
#include <ostream>

#include "absl/time/clock.h"
#include "broker/tools/backup/restore.h"
#include "broker/tools/cli/long_commands.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {

absl::Status ListTopicBackup(Environment& env, const StoreOptions& options, stores::ObjectStore* store) {
  SYNOD_ASSIGN_OR_RETURN(const auto points, options.Points(store));
  SYNOD_ASSIGN_OR_RETURN(const topic_backup::Point point, topic_backup::ReadPoint(store, points.back()));
  const int64_t age_seconds = std::max<int64_t>(absl::ToUnixMillis(absl::Now()) - point.OldestMs(), 0) / 1000;
  JsonValue topics = JsonValue::array();
  std::vector<std::vector<std::string>> rows = {
      {"TOPIC", "PARTITIONS", "OFFSETS", "SIZE", "GROUPS", "MISSED", "AS OF"}};
  for (const auto& [name, copy] : point.topics) {
    topics.push_back({{"topic", name},
                      {"id", copy.id.ToString()},
                      {"partitions", copy.partitions.size()},
                      {"offsets", copy.LiveOffsets()},
                      {"bytes", copy.bytes},
                      {"groups", copy.groups.size()},
                      {"missed_offsets", copy.missed},
                      {"stale", copy.stale},
                      {"sampled_ms", copy.sampled_ms}});
    rows.push_back({name, absl::StrCat(copy.partitions.size()), absl::StrCat(copy.LiveOffsets()),
                    HumanBytes(copy.bytes), absl::StrCat(copy.groups.size()), absl::StrCat(copy.missed),
                    WallTime(copy.sampled_ms) + (copy.stale ? ", stale" : "")});
  }
  std::vector<std::string> unfinished;
  for (const auto& [name, copy] : point.unfinished) {
    if (!point.topics.contains(name)) unfinished.push_back(name);
  }
  if (env.settings.json) {
    env.io.out << JsonText({{"cluster_id", point.cluster_id},
                            {"points", points.size()},
                            {"first_point_ms", points.front().time_ms},
                            {"point_ms", point.name.time_ms},
                            {"oldest_entry_ms", point.OldestMs()},
                            {"oldest_entry_age_seconds", age_seconds},
                            {"topics", topics},
                            {"unfinished", unfinished}})
               << std::endl;
    return absl::OkStatus();
  }
  Say(env, "step",
      absl::StrCat("Restore points: ", points.size(), ", from ", WallTime(points.front().time_ms), " to ",
                   WallTime(point.name.time_ms), "."));
  Say(env, "step",
      absl::StrCat("The oldest entry of the last one is ",
                   age_seconds == 0 ? "0s" : absl::FormatDuration(absl::Seconds(age_seconds)), " old."));
  if (rows.size() > 1) env.io.out << "\n" << AlignedTable(rows) << std::flush;
  if (!unfinished.empty())
    Say(env, "warning", "the first copy of these topics is not complete: " + SomeNames(unfinished));
  return absl::OkStatus();
}

absl::Status VerifyTopicBackup(Environment& env, const StoreOptions& options, stores::ObjectStore* store) {
  SYNOD_ASSIGN_OR_RETURN(const auto points, options.Points(store));
  SYNOD_ASSIGN_OR_RETURN(const topic_backup::Point point, topic_backup::ReadPoint(store, points.back()));
  uint64_t bytes = 0;
  for (const auto& [name, copy] : point.topics) bytes += copy.bytes;
  Progress bar(env.ProgressStream(), "verify, bytes", bytes);
  std::vector<std::string> damaged;
  for (const auto& [name, copy] : point.topics) {
    const absl::Status status = topic_backup::Verify(store, copy, [&](uint64_t done) {
      bar.Advance(done);
      return env.interrupted() ? absl::CancelledError("interrupted") : absl::OkStatus();
    });
    if (!status.ok()) bar.Wipe();
    if (!absl::IsDataLoss(status)) SYNOD_RETURN_IF_ERROR(status);
    if (status.ok()) continue;
    Say(env, "error", absl::StrCat(name, ": ", status.message()));
    damaged.push_back(name);
  }
  bar.Wipe();
  if (!damaged.empty())
    return absl::DataLossError(
        "these topics cannot be restored from this point: " + SomeNames(damaged) +
        "; stop any running backup and take a new one with --full, or try an earlier point with --to-time");
  Say(env, "done",
      absl::StrCat("Verified the restore point ", WallTime(point.name.time_ms), ": ",
                   Counted(point.topics.size(), "topic"), ", ", HumanBytes(bytes), "."));
  return absl::OkStatus();
}

}  // namespace synod::cli
