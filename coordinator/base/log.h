// The log of a process. Lines start with who speaks: of a coordinator its id, role and term ("2L t7"), of a broker its
// id
// ("broker 2"). The sink never blocks the loop.
#pragma once

#include <spdlog/spdlog.h>

#include <string>

#include "coordinator/base/log_rate_limiter.h"

namespace synod {

// Sets up the process's log: lines to standard error, or to `file` if not empty, through a bounded queue on a thread of
// its own that drops its oldest lines when full (R58). `level`: trace, debug, info, warn, error.
void InitLogging(const std::string& level, const std::string& file);
// What stands at the beginning of every later line, behind the time.
void SetLogPrefix(const std::string& prefix);

namespace internal {

void WriteLogLine(spdlog::level::level_enum level, fmt::string_view format, fmt::format_args arguments);
void WriteLimitedLogLine(LogRateLimiter* limiter, spdlog::level::level_enum level, fmt::string_view format,
                         fmt::format_args arguments);
bool DebugLogEnabled();

// The format is checked at compile time, but applied in log.cc. spdlog's own templates would compile all of fmt's
// formatting code into every caller, which costs several seconds for each translation unit.
template <typename... Arguments>
void Log(spdlog::level::level_enum level, fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  WriteLogLine(level, format, fmt::make_format_args(arguments...));
}

template <typename... Arguments>
void LogLimited(LogRateLimiter* limiter, spdlog::level::level_enum level, fmt::format_string<Arguments...> format,
                Arguments&&... arguments) {
  WriteLimitedLogLine(limiter, level, format, fmt::make_format_args(arguments...));
}

}  // namespace internal
}  // namespace synod

// The arguments of a debug line are evaluated only if the level is enabled.
#define SLOG_DEBUG(...) \
  (::synod::internal::DebugLogEnabled() ? ::synod::internal::Log(spdlog::level::debug, __VA_ARGS__) : void())
#define SLOG_INFO(...) ::synod::internal::Log(spdlog::level::info, __VA_ARGS__)
#define SLOG_WARN(...) ::synod::internal::Log(spdlog::level::warn, __VA_ARGS__)
#define SLOG_ERROR(...) ::synod::internal::Log(spdlog::level::err, __VA_ARGS__)

// For events that a client, a peer or a retry can repeat at will. Each call site has its own LogRateLimiter.
#define SLOG_INFO_LIMITED(...) SYNOD_LOG_LIMITED(spdlog::level::info, __VA_ARGS__)
#define SLOG_WARN_LIMITED(...) SYNOD_LOG_LIMITED(spdlog::level::warn, __VA_ARGS__)
#define SLOG_ERROR_LIMITED(...) SYNOD_LOG_LIMITED(spdlog::level::err, __VA_ARGS__)
#define SYNOD_LOG_LIMITED(level, ...)                                      \
  do {                                                                     \
    static constinit ::synod::LogRateLimiter synod_log_limiter;            \
    ::synod::internal::LogLimited(&synod_log_limiter, level, __VA_ARGS__); \
  } while (false)
