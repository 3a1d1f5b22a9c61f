#include "broker/tools/cli/backup/store_options.h"

#include <malloc.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/units.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/progress.h"

namespace synod::cli {

CLI::Option* StoreOptions::AddTo(CLI::App* verb) {
  verb->add_option("STORE", location, "A directory, or s3://BUCKET/PREFIX")->required();
  AddFileOptions(verb);
  const auto parse = [this](std::string& text) -> std::string {
    if (to_time_ms = ParseMoment(text); to_time_ms.has_value()) return "";
    to_time_ms = ParseMoment(text, absl::Now());
    if (!to_time_ms.has_value()) return "\"" + text + "\" is not a time such as 2026-03-01T14:30:00Z or -2h";
    relative_time = text;
    return "";
  };
  return verb->add_option("--to-time")
      ->description("Use the newest restore point up to this time, such as 2026-03-01T14:30:00Z or -2h")
      ->type_name("TIME")
      ->check(CLI::Validator(parse, ""));
}

absl::StatusOr<std::vector<topic_backup::PointName>> StoreOptions::Points(stores::ObjectStore* store) const {
  SYNOD_ASSIGN_OR_RETURN(std::vector<topic_backup::PointName> points, topic_backup::ListPoints(store));
  if (points.empty()) return absl::NotFoundError(location + " has no restore point of `synod topic backup`");
  const int64_t first_ms = points.front().time_ms;
  std::erase_if(points, [this](const auto& point) { return point.time_ms > to_time_ms.value_or(INT64_MAX); });
  if (!points.empty()) return points;
  return absl::NotFoundError("--to-time " + PointTime(*to_time_ms) + " is before the oldest restore point, " +
                             PointTime(first_ms));
}

int StoreOptions::Run(Environment& env, const std::function<int(stores::ObjectStore*, Interrupts&)>& action) const {
#ifdef M_ARENA_MAX
  // With an arena for each of the store's threads, glibc would keep a freed chunk in each.
  mallopt(M_ARENA_MAX, 1);
#endif
  Interrupts interrupts;
  const auto store = Open(env, interrupts);
  return store.ok() ? action(store->get(), interrupts) : env.UsageError(std::string(store.status().message()));
}

std::string PointTime(int64_t time_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time_ms), absl::UTCTimeZone());
}

absl::StatusOr<topic_backup::Point> ReadLastPoint(stores::ObjectStore* store,
                                                  const std::vector<topic_backup::PointName>& points) {
  constexpr ptrdiff_t kTriedMax = 100;
  absl::StatusOr<topic_backup::Point> last = topic_backup::ReadPoint(store, points.back());
  if (!absl::IsDataLoss(last.status())) return last;
  const std::string damage = absl::StrCat("the restore point ", PointTime(points.back().time_ms),
                                          " cannot be used: ", last.status().message());
  for (auto earlier = points.rbegin(); earlier != points.rend() && earlier - points.rbegin() < kTriedMax; ++earlier) {
    if (earlier->time_ms == points.back().time_ms) continue;
    const absl::Status status = topic_backup::ReadPoint(store, *earlier).status();
    if (status.ok())
      return absl::DataLossError(damage + "; use an earlier one with --to-time " + PointTime(earlier->time_ms));
    if (!absl::IsDataLoss(status)) break;
  }
  return absl::DataLossError(damage + "; no earlier point was found that can be read");
}

absl::StatusOr<topic_backup::TopicLives> SearchPoints(Environment& env, stores::ObjectStore* store,
                                                      const std::vector<topic_backup::PointName>& points,
                                                      const std::set<std::string>& names) {
  Progress bar(env.ProgressStream(), "search, points", 0);
  return topic_backup::FindTopicLives(store, points, names, [&] {
    bar.Advance(1);
    return env.interrupted() ? absl::CancelledError("interrupted") : absl::OkStatus();
  });
}

}  // namespace synod::cli
