// The log of a process. Lines start with who speaks: of a coordinator its id, role and term ("2L t7"), of a broker its
// id
// ("broker 2"). The sink never blocks the loop.
#pragma once

#include <spdlog/spdlog.h>

#include <string>

namespace synod {

// Sets up the process's log: lines to standard error, or to `file` if not empty, through a bounded queue on a thread of
// its own that drops its oldest lines when full (faults.md R58). `level`: trace, debug, info, warn, error.
void InitLogging(const std::string& level, const std::string& file);
// What stands at the beginning of every later line, behind the time.
void SetLogPrefix(const std::string& prefix);

namespace internal {

void WriteLogLine(spdlog::level::level_enum level, fmt::string_view format, fmt::format_args arguments);

// The format is checked at compile time, but applied in log.cc. spdlog's own templates would compile all of fmt's
// formatting code into every caller, which costs several seconds for each translation unit.
template <typename... Arguments>
void Log(spdlog::level::level_enum level, fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  WriteLogLine(level, format, fmt::make_format_args(arguments...));
}

}  // namespace internal
}  // namespace synod

#define SLOG_DEBUG(...) SPDLOG_LOGGER_DEBUG(spdlog::default_logger_raw(), __VA_ARGS__)
#define SLOG_INFO(...) ::synod::internal::Log(spdlog::level::info, __VA_ARGS__)
#define SLOG_WARN(...) ::synod::internal::Log(spdlog::level::warn, __VA_ARGS__)
#define SLOG_ERROR(...) ::synod::internal::Log(spdlog::level::err, __VA_ARGS__)
