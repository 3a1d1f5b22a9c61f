// What `synod topic backup` and `synod topic restore` share: the store, and the choice of a restore point.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/backup/catalog.h"
#include "broker/tools/backup/topic_lives.h"
#include "coordinator/cli/environment.h"
#include "coordinator/cli/store_arguments.h"

namespace CLI {
class Option;
}  // namespace CLI

namespace synod::cli {

struct StoreOptions : StoreArguments {
  std::optional<int64_t> to_time_ms;
  std::string relative_time;                   // --to-time as it was given, if it is such as -2h
  bool list_all = false, list_groups = false;  // of --list

  // Returns the option --to-time.
  CLI::Option* AddTo(CLI::App* verb);
  // The points up to --to-time, oldest first. NotFound: there is none.
  absl::StatusOr<std::vector<topic_backup::PointName>> Points(stores::ObjectStore* store) const;
  // Opens the store, and calls `action` while Ctrl-C and SIGTERM are caught. Returns the exit code.
  int Run(Environment& env, const std::function<int(stores::ObjectStore*, Interrupts&)>& action) const;
};

// A point's time, as --to-time takes it without quotes: 2026-03-01T14:30:00.123Z.
std::string PointTime(int64_t time_ms);
// The last of `points`. If it is damaged, the error names an earlier one that is not.
absl::StatusOr<topic_backup::Point> ReadLastPoint(stores::ObjectStore* store,
                                                  const std::vector<topic_backup::PointName>& points);
// FindTopicLives, with a progress line.
absl::StatusOr<topic_backup::TopicLives> SearchPoints(Environment& env, stores::ObjectStore* store,
                                                      const std::vector<topic_backup::PointName>& points,
                                                      const std::set<std::string>& names);

}  // namespace synod::cli
