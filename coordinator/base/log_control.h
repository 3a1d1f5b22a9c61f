// Settings of the log of log.h that can change while the process runs. All functions are thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace synod {

enum class LogFormat {
  kText,
  kJson,  // one object per line, with the fields "time" (UTC), "level", "node" and "message"
};

// May be called before or after InitLogging.
void SetLogFormat(LogFormat format);

// One line in the kJson format, without the newline.
std::string JsonLogLine(absl::Time time, std::string_view level, std::string_view node, std::string_view message);

// Returns "trace", "debug", "info", "warn" or "error", or "off" if a test has disabled the log.
std::string_view GetLogLevel();

// Takes one of the five level names above. Returns false, and changes nothing, for any other text.
[[nodiscard]] bool SetLogLevel(std::string_view name);

}  // namespace synod
