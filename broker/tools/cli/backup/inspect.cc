#include "broker/tools/cli/backup/inspect.h"

#include <algorithm>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "broker/tools/backup/restore.h"
#include "broker/tools/cli/long_commands.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/format.h"
#include "coordinator/cli/json_output.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {
namespace {

using PointNames = std::vector<topic_backup::PointName>;
using ListRows = std::vector<std::vector<std::string>>;

// Without --all, of the points and of the deleted topics.
constexpr size_t kListedRowsMax = 20;

std::string WholeSeconds(int64_t ms) { return ms < 1000 ? "0s" : absl::FormatDuration(absl::Seconds(ms / 1000)); }

void PrintListRows(Environment& env, const ListRows& rows) {
  if (rows.size() > 1) env.io.out << "\n" << AlignedTable(rows) << std::flush;
}

std::vector<std::string> WithoutCompleteCopy(const topic_backup::Point& point) {
  std::vector<std::string> names;
  for (const auto& [name, copy] : point.unfinished) {
    if (!point.topics.contains(name)) names.push_back(name);
  }
  return names;
}

// Many points are shown as runs, which end at the longest pauses.
ListRows RowsOfPoints(const PointNames& points, bool all) {
  if (all || points.size() <= kListedRowsMax) {
    ListRows rows = {{"POINT"}};
    for (const topic_backup::PointName& point : points) rows.push_back({PointTime(point.time_ms)});
    return rows;
  }
  std::vector<int64_t> pauses;
  for (size_t i = 1; i < points.size(); ++i) pauses.push_back(points[i].time_ms - points[i - 1].time_ms);
  std::ranges::sort(pauses);
  const int64_t usual_max = std::max(3 * pauses[pauses.size() / 2], pauses[pauses.size() - kListedRowsMax]);
  ListRows rows = {{"FIRST POINT", "LAST POINT", "POINTS", "EVERY"}};
  for (size_t first = 0, last = 0; last < points.size(); ++last) {
    if (last + 1 < points.size() && points[last + 1].time_ms - points[last].time_ms <= usual_max) continue;
    const int64_t span_ms = points[last].time_ms - points[first].time_ms, steps = static_cast<int64_t>(last - first);
    rows.push_back({PointTime(points[first].time_ms), PointTime(points[last].time_ms), absl::StrCat(steps + 1),
                    steps == 0 ? "" : WholeSeconds(span_ms / steps + 500)});
    first = last + 1;
  }
  return rows;
}

struct EndedTopic {
  std::string name, id;
  int64_t last_ms = 0, gone_ms = 0;  // the last point that has it, and the next
  std::optional<int64_t> again_ms;   // the first point with the next topic of its name
};

// Oldest first.
std::vector<EndedTopic> EndedTopics(const PointNames& points, const topic_backup::TopicLives& found) {
  std::vector<EndedTopic> ended;
  for (const auto& [name, lives] : found.by_name) {
    for (size_t i = 0; i < lives.size(); ++i) {
      size_t gone = lives[i].last + 1;
      while (found.damaged.contains(gone)) ++gone;
      if (gone == points.size()) continue;
      ended.push_back({name, lives[i].id.ToString(), points[lives[i].last].time_ms, points[gone].time_ms,
                       i + 1 < lives.size() ? std::optional(points[lives[i + 1].first].time_ms) : std::nullopt});
    }
  }
  std::ranges::stable_sort(ended, {}, &EndedTopic::last_ms);
  return ended;
}

void PrintGroupOffsets(Environment& env, const topic_backup::Point& point) {
  ListRows rows = {{"GROUP", "TOPIC", "PARTITION", "OFFSET", "END"}};
  for (const auto& [name, copy] : point.topics) {
    for (const auto& [group, offsets] : copy.groups) {
      for (const auto& [partition, committed] : offsets) {
        if (partition < 0 || partition >= std::ssize(copy.partitions)) continue;
        const int64_t end = copy.partitions[partition].end;
        if (!env.settings.json) {
          rows.push_back({group, name, absl::StrCat(partition), absl::StrCat(committed.offset), absl::StrCat(end)});
          continue;
        }
        env.io.out << JsonText({{"group", group},
                                {"topic", name},
                                {"partition", partition},
                                {"offset", committed.offset},
                                {"metadata", committed.metadata},
                                {"end_offset", end},
                                {"point_ms", point.name.time_ms}})
                   << "\n";
      }
    }
  }
  if (env.settings.json) return;
  Say(env, "step",
      absl::StrCat("The restore point ", PointTime(point.name.time_ms), " has ",
                   Counted(rows.size() - 1, "group offset"), "."));
  std::stable_sort(rows.begin() + 1, rows.end(), [](const auto& a, const auto& b) { return a[0] < b[0]; });
  PrintListRows(env, rows);
}

JsonValue ListJson(const PointNames& points, const topic_backup::Point& point, const topic_backup::TopicLives& lives,
                   int64_t age_ms) {
  JsonValue topics = JsonValue::array(), times = topics, deleted = topics, damaged = topics;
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
  }
  for (const topic_backup::PointName& name : points) times.push_back(name.time_ms);
  for (const EndedTopic& topic : EndedTopics(points, lives)) {
    deleted.push_back({{"topic", topic.name},
                       {"id", topic.id},
                       {"last_point_ms", topic.last_ms},
                       {"deleted_by_ms", topic.gone_ms},
                       {"created_again_by_ms", NumberOrNull(topic.again_ms)}});
  }
  for (const auto& [index, status] : lives.damaged) damaged.push_back(points[index].time_ms);
  return {{"cluster_id", point.cluster_id},
          {"points", points.size()},
          {"first_point_ms", points.front().time_ms},
          {"point_ms", point.name.time_ms},
          {"oldest_entry_ms", point.OldestMs()},
          {"oldest_entry_age_seconds", age_ms / 1000},
          {"topics", topics},
          {"unfinished", WithoutCompleteCopy(point)},
          {"points_ms", times},
          {"damaged_points_ms", damaged},
          {"deleted", deleted}};
}

void PrintEndedTopics(Environment& env, const std::vector<EndedTopic>& ended, bool all) {
  const size_t hidden = all ? 0 : ended.size() - std::min(ended.size(), kListedRowsMax);
  ListRows rows = {{"DELETED TOPIC", "DELETED BY", "CREATED AGAIN BY", "RESTORE IT WITH"}};
  for (size_t i = hidden; i < ended.size(); ++i) {
    rows.push_back({ended[i].name, PointTime(ended[i].gone_ms), ended[i].again_ms ? PointTime(*ended[i].again_ms) : "-",
                    "--to-time " + PointTime(ended[i].last_ms)});
  }
  PrintListRows(env, rows);
  if (hidden > 0) Say(env, "note", "--all shows " + Counted(hidden, "earlier deletion"));
}

}  // namespace

void AddListFlags(CLI::App* verb, CLI::Option* list, StoreOptions* options) {
  verb->add_flag("--all", options->list_all, "With --list: print every point and every deleted topic")->needs(list);
  verb->add_flag("--groups", options->list_groups, "With --list: print the groups' offsets instead")->needs(list);
}

absl::Status ListTopicBackup(Environment& env, const StoreOptions& options, stores::ObjectStore* store) {
  SYNOD_ASSIGN_OR_RETURN(const PointNames points, options.Points(store));
  SYNOD_ASSIGN_OR_RETURN(const topic_backup::Point point, ReadLastPoint(store, points));
  if (options.list_groups) {
    PrintGroupOffsets(env, point);
    return absl::OkStatus();
  }
  SYNOD_ASSIGN_OR_RETURN(const topic_backup::TopicLives lives, SearchPoints(env, store, points, {}));
  const int64_t age_ms = std::max<int64_t>(absl::ToUnixMillis(absl::Now()) - point.OldestMs(), 0);
  if (env.settings.json) {
    env.io.out << JsonText(ListJson(points, point, lives, age_ms)) << std::endl;
    return absl::OkStatus();
  }
  Say(env, "step",
      absl::StrCat("Restore points: ", points.size(), ", from ", PointTime(points.front().time_ms), " to ",
                   PointTime(point.name.time_ms), "."));
  Say(env, "step", absl::StrCat("The oldest entry of the last one is ", WholeSeconds(age_ms), " old."));
  PrintListRows(env, RowsOfPoints(points, options.list_all));
  ListRows rows = {{"TOPIC", "PARTITIONS", "OFFSETS", "SIZE", "GROUPS", "MISSED", "BEHIND THE POINT"}};
  for (const auto& [name, copy] : point.topics) {
    rows.push_back({name, absl::StrCat(copy.partitions.size()), absl::StrCat(copy.LiveOffsets()),
                    HumanBytes(copy.bytes), absl::StrCat(copy.groups.size()), absl::StrCat(copy.missed),
                    WholeSeconds(point.name.time_ms - copy.sampled_ms) + (copy.stale ? ", stale" : "")});
  }
  PrintListRows(env, rows);
  PrintEndedTopics(env, EndedTopics(points, lives), options.list_all);
  if (const std::vector<std::string> unfinished = WithoutCompleteCopy(point); !unfinished.empty())
    Say(env, "warning", "the first copy of these topics is not complete: " + SomeNames(unfinished));
  for (const auto& [index, origin] : lives.origins) {
    Say(env, "note",
        absl::StrCat("from ", PointTime(points[index].time_ms), " on, the points are of ", origin,
                     "; for the state before that, use --to-time ", PointTime(points[index - 1].time_ms)));
  }
  for (const auto& [index, status] : lives.damaged) Say(env, "warning", std::string(status.message()));
  return absl::OkStatus();
}

absl::Status VerifyTopicBackup(Environment& env, const StoreOptions& options, stores::ObjectStore* store) {
  SYNOD_ASSIGN_OR_RETURN(const PointNames points, options.Points(store));
  SYNOD_ASSIGN_OR_RETURN(const topic_backup::Point point, ReadLastPoint(store, points));
  const std::string subject = "the restore point " + PointTime(point.name.time_ms);
  const std::vector<std::string> unfinished = WithoutCompleteCopy(point);
  if (!unfinished.empty())
    Say(env, "warning", "these topics have no complete copy, and cannot be restored: " + SomeNames(unfinished));
  if (point.topics.empty())
    return absl::NotFoundError("there is nothing to restore: " + subject +
                               " has no complete copy of any topic; run the backup, or try an earlier --to-time");
  uint64_t bytes = 0;
  std::vector<const topic_backup::TopicCopy*> copies;
  for (const auto& [name, copy] : point.topics) {
    bytes += copy.bytes;
    copies.push_back(&copy);
    if (copy.missed > 0)
      Say(env, "warning", absl::StrCat(copy.missed, " offsets of ", name, " were deleted before they were copied"));
  }
  Progress bar(env.ProgressStream(), "verify, bytes", bytes);
  const auto advance = [&](uint64_t done) {
    bar.Advance(done);
    return env.interrupted() ? absl::CancelledError("interrupted") : absl::OkStatus();
  };
  SYNOD_ASSIGN_OR_RETURN(const std::vector<absl::Status> outcomes, topic_backup::VerifyAll(store, copies, advance));
  bar.Wipe();
  std::vector<std::string> damaged;
  absl::Status unreadable;
  for (auto outcome = outcomes.begin(); const auto& [name, copy] : point.topics) {
    if (!outcome->ok()) {
      Say(env, "error", absl::StrCat(name, ": ", outcome->message()));
      damaged.push_back(name);
      if (!absl::IsDataLoss(*outcome)) unreadable.Update(*outcome);
    }
    ++outcome;
  }
  if (!unreadable.ok())
    return {unreadable.code(), "these topics are not verified: " + SomeNames(damaged) +
                                   "; run the command again when their objects can be read"};
  if (!damaged.empty())
    return absl::DataLossError(
        "these topics cannot be restored from this point: " + SomeNames(damaged) +
        "; stop any running backup and take a new one with --full, or try an earlier point with --to-time");
  if (!unfinished.empty())
    return absl::FailedPreconditionError(
        absl::StrCat(subject, " has no complete copy of ", SomeNames(unfinished),
                     "; its other topics are whole. Run the backup until it has copied all"));
  Say(env, "done",
      absl::StrCat("Verified ", subject, ": ", Counted(point.topics.size(), "topic"), ", ", HumanBytes(bytes), "."));
  return absl::OkStatus();
}

}  // namespace synod::cli
