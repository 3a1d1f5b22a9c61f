#include "coordinator/server/offline/restore_options.h"

#include <charconv>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "coordinator/base/printable.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/base/units.h"
#include "coordinator/state/statemachine/clock_floor.h"

namespace synod::server {
namespace {

constexpr auto kTakesValue = runtime::Option::Kind::kValue;

std::vector<runtime::Option> WithCommonFlags(std::vector<runtime::Option> options) {
  options.insert(options.end(), {{"--dry-run"},
                                 {"--old-servers-stopped"},
                                 {"--min-zxid", kTakesValue},
                                 {"--counter-gap", kTakesValue},
                                 {"--fence-wait", kTakesValue}});
  return options;
}

absl::Status BadOptionValue(const runtime::Arguments& arguments, const std::string& option, const std::string& wanted) {
  return absl::InvalidArgumentError(
      absl::StrCat(option, ": \"", Printable(arguments.Value(option)), "\" is not ", wanted));
}

// Decimal, or hexadecimal after "0x", as ZooKeeper prints zxids.
absl::StatusOr<int64_t> NumberOption(const runtime::Arguments& arguments, const std::string& option, int64_t max) {
  std::string_view text = arguments.Value(option);
  const bool hex = text.starts_with("0x") || text.starts_with("0X");
  if (hex) text.remove_prefix(2);
  int64_t number = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number, hex ? 16 : 10);
  if (error == std::errc() && stop == end && number >= 0 && number <= max) return number;
  return BadOptionValue(arguments, option, absl::StrCat("a decimal or 0x hexadecimal number from 0 to ", max));
}

absl::Status ParseRestoreTarget(const runtime::Arguments& arguments, RestoreOptions* options) {
  if (arguments.Has("--to-zxid") && arguments.Has("--to-time"))
    return absl::InvalidArgumentError("--to-zxid and --to-time exclude each other");
  if (arguments.Has("--to-zxid")) {
    SYNOD_ASSIGN_OR_RETURN(const int64_t zxid, NumberOption(arguments, "--to-zxid", INT64_MAX));
    options->to_zxid = Zxid(zxid);
  }
  if (arguments.Has("--to-time")) {
    options->to_time_ms = ParseMoment(arguments.Value("--to-time"), absl::Now());
    if (!options->to_time_ms.has_value())
      return BadOptionValue(arguments, "--to-time", "a time such as 2026-03-01T14:30:00Z or -2h");
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<runtime::Option> RestoreFlags() {
  return WithCommonFlags(
      {{"--restore", kTakesValue}, {"--to-zxid", kTakesValue}, {"--to-time", kTakesValue}, {"--clone"}});
}

std::vector<runtime::Option> RecoverFlags() { return WithCommonFlags({{"--recover"}, {"--accept-data-loss"}}); }

absl::StatusOr<RestoreOptions> ParseRestoreOptions(const runtime::Arguments& arguments) {
  RestoreOptions options;
  SYNOD_ASSIGN_OR_RETURN(options.config_file, arguments.ConfigFile());
  if (arguments.Has("--restore")) {
    options.backup = arguments.Value("--restore");
    if (options.backup.empty()) return BadOptionValue(arguments, "--restore", "a backup file or an archive directory");
  }
  SYNOD_RETURN_IF_ERROR(ParseRestoreTarget(arguments, &options));
  options.clone = arguments.Has("--clone");
  options.accept_data_loss = arguments.Has("--accept-data-loss");
  options.dry_run = arguments.Has("--dry-run");
  options.old_servers_stopped = arguments.Has("--old-servers-stopped");
  if (arguments.Has("--min-zxid")) {
    SYNOD_ASSIGN_OR_RETURN(const int64_t zxid, NumberOption(arguments, "--min-zxid", statemachine::kMaxFloor.value()));
    options.min_zxid = Zxid(zxid);
  }
  if (arguments.Has("--counter-gap")) {
    SYNOD_ASSIGN_OR_RETURN(const int64_t gap, NumberOption(arguments, "--counter-gap", INT32_MAX));
    options.counter_gap = static_cast<uint32_t>(gap);
  }
  if (arguments.Has("--fence-wait")) {
    options.fence_wait = ParseDuration(arguments.Value("--fence-wait"));
    if (!options.fence_wait.has_value() || *options.fence_wait > absl::Hours(24))
      return BadOptionValue(arguments, "--fence-wait", "a duration of at most 24h, such as 0, 30s or 2m");
  }
  return options;
}

}  // namespace synod::server
