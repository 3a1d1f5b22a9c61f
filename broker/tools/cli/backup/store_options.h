// What `synod topic backup` and `synod topic restore` share: the store, and the choice of a restore point.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/tools/backup/catalog.h"
#include "coordinator/cli/environment.h"
#include "coordinator/cli/store_arguments.h"

namespace CLI {
class Option;
}  // namespace CLI

namespace synod::cli {

struct StoreOptions : StoreArguments {
  std::optional<int64_t> to_time_ms;

  // Returns the option --to-time.
  CLI::Option* AddTo(CLI::App* verb);
  // The points up to --to-time, oldest first. NotFound: there is none.
  absl::StatusOr<std::vector<topic_backup::PointName>> Points(stores::ObjectStore* store) const;
  // Opens the store, and calls `action` while Ctrl-C and SIGTERM are caught. Returns the exit code.
  int Run(Environment& env, const std::function<int(stores::ObjectStore*, Interrupts&)>& action) const;
};

}  // namespace synod::cli
