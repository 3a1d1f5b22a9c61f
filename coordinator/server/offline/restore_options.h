// The command lines of `synod-coordinator --restore` and `--recover`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "coordinator/base/ids.h"
#include "coordinator/runtime/program/arguments.h"

namespace synod::server {

struct RestoreOptions {
  std::string config_file;
  std::string backup;  // a file or an archive directory; empty for --recover
  std::optional<Zxid> to_zxid;
  std::optional<int64_t> to_time_ms;
  bool clone = false;
  bool accept_data_loss = false;
  bool dry_run = false;
  bool old_servers_stopped = false;
  Zxid min_zxid;
  std::optional<uint32_t> counter_gap;
  std::optional<absl::Duration> fence_wait;
};

std::vector<runtime::Option> RestoreFlags();
std::vector<runtime::Option> RecoverFlags();
// Of either mode. InvalidArgument names the option.
absl::StatusOr<RestoreOptions> ParseRestoreOptions(const runtime::Arguments& arguments);

}  // namespace synod::server
