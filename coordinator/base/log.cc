#include "coordinator/base/log.h"

#include <spdlog/async.h>
#include <spdlog/details/file_helper.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_replace.h"
#include "coordinator/base/log_control.h"
#include "coordinator/base/log_reopen.h"
#include "coordinator/base/printable.h"

namespace synod {
namespace {

constexpr char kTime[] = "%Y-%m-%dT%H:%M:%S.%e%z";

std::atomic<LogFormat> line_format = LogFormat::kText;

// Indexed by spdlog's level.
constexpr std::array<std::string_view, 5> kLevelNames = {"trace", "debug", "info", "warn", "error"};

std::string_view LevelName(spdlog::level::level_enum level) {
  const auto index = static_cast<size_t>(level);
  return index < kLevelNames.size() ? kLevelNames[index] : "off";
}

// Replaces spdlog's %v, so that one event is one line whatever a client put into it.
class EscapedMessage final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm& /*time*/, spdlog::memory_buf_t& line) override {
    const std::string text = Printable({message.payload.data(), message.payload.size()});
    line.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override { return std::make_unique<EscapedMessage>(); }
};

// Printable leaves valid UTF-8 without control characters, in which JSON requires only two characters to be escaped.
// This folder is part of the client library, which does not depend on a JSON library.
std::string JsonEscaped(std::string_view text) {
  return absl::StrReplaceAll(Printable(text), {{"\\", "\\\\"}, {"\"", "\\\""}});
}

// Writes a whole JSON line.
class JsonEvent final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm& /*time*/, spdlog::memory_buf_t& line) override {
    const std::string text = JsonLogLine(absl::FromChrono(message.time), LevelName(message.level),
                                         {message.logger_name.data(), message.logger_name.size()},
                                         {message.payload.data(), message.payload.size()});
    line.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override { return std::make_unique<JsonEvent>(); }
};

// The prefix of the next line. Thread-safe.
class CurrentPrefix {
 public:
  // Never destroyed: other threads may outlive main.
  static CurrentPrefix& Get() {
    static auto* const kPrefix = new CurrentPrefix;
    return *kPrefix;
  }

  std::string value() {
    const std::lock_guard lock(mutex_);
    return value_;
  }
  void Set(const std::string& value) {
    const std::lock_guard lock(mutex_);
    value_ = value;
  }

 private:
  std::mutex mutex_;
  std::string value_ = "-";  // guarded by mutex_
};

// The prefix is queued with the line, as the name of its logger. Changing the formatter instead would relabel the lines
// that are still queued, and would wait for a blocked sink.
void Enqueue(spdlog::logger* logger, spdlog::level::level_enum level, const std::string& text) {
  logger->clone(CurrentPrefix::Get().value())->log(level, spdlog::string_view_t(text));
}

// Appends to a file, and can open it again under the same name. Thread-safe.
class ReopenableFileSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit ReopenableFileSink(std::string path) : path_(std::move(path)), file_(Open(path_)) {}

  // The outcome is written here and not through the logger, which may be shutting down.
  void Reopen() {
    std::lock_guard lock(mutex_);
    try {
      file_ = Open(path_);
      Report(spdlog::level::info, "reopened the log file " + path_);
    } catch (const spdlog::spdlog_ex& error) {
      Report(spdlog::level::err, fmt::format("cannot reopen the log file, so the old one stays in use: {}; make the "
                                             "path writable and send SIGHUP again",
                                             error.what()));
    }
  }

 private:
  static std::unique_ptr<spdlog::details::file_helper> Open(const std::string& path) {
    auto file = std::make_unique<spdlog::details::file_helper>();
    file->open(path);
    return file;
  }

  // REQUIRES mutex_.
  void Report(spdlog::level::level_enum level, const std::string& text) {
    try {
      sink_it_(spdlog::details::log_msg(CurrentPrefix::Get().value(), level, text));
      flush_();
    } catch (const spdlog::spdlog_ex& error) {
      std::fprintf(stderr, "%s (%s)\n", text.c_str(), error.what());
    }
  }

  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    file_->write(line);
  }
  void flush_() override { file_->flush(); }

  const std::string path_;
  std::unique_ptr<spdlog::details::file_helper> file_;  // guarded by mutex_
};

// Passes lines on to another sink, and adds a warning where the full queue has dropped some.
class DropReportingSink final : public spdlog::sinks::sink {
 public:
  // Lines arrive on the only thread of `queue`.
  DropReportingSink(std::shared_ptr<spdlog::sinks::sink> next, spdlog::details::thread_pool* queue)
      : next_(std::move(next)), queue_(queue) {}

  void log(const spdlog::details::log_msg& message) override {
    const size_t dropped = queue_->overrun_counter() - reported_;
    // While the queue overflows, a warning for every gap would double the output.
    if (dropped > 0 && (message.time - reported_at_ >= std::chrono::seconds(1) || queue_->queue_size() == 0)) {
      reported_ += dropped;
      reported_at_ = message.time;
      const std::string text = fmt::format(
          "dropped {} log lines because the log output could not keep up; check it, or log less with a higher level",
          dropped);
      next_->log(spdlog::details::log_msg(message.time, {}, message.logger_name, spdlog::level::warn, text));
    }
    next_->log(message);
  }
  void flush() override { next_->flush(); }
  void set_pattern(const std::string& pattern) override { next_->set_pattern(pattern); }
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override {
    next_->set_formatter(std::move(formatter));
  }

 private:
  const std::shared_ptr<spdlog::sinks::sink> next_;
  spdlog::details::thread_pool* const queue_;
  size_t reported_ = 0;
  spdlog::log_clock::time_point reported_at_;
};

struct CurrentFileSink {
  std::mutex mutex;
  std::weak_ptr<ReopenableFileSink> sink;  // guarded by mutex

  // Never destroyed: the signal thread outlives main.
  static CurrentFileSink& Get() {
    static auto* const kCurrent = new CurrentFileSink;
    return *kCurrent;
  }
};

}  // namespace

void InitLogging(const std::string& level, const std::string& file) {
  spdlog::init_thread_pool(8192, 1);
  std::shared_ptr<spdlog::sinks::sink> sink;
  if (file.empty()) {
    sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
  } else {
    CurrentFileSink& current = CurrentFileSink::Get();
    std::lock_guard lock(current.mutex);
    auto file_sink = std::make_shared<ReopenableFileSink>(file);
    current.sink = file_sink;
    sink = std::move(file_sink);
  }
  sink = std::make_shared<DropReportingSink>(std::move(sink), spdlog::thread_pool().get());
  auto logger = std::make_shared<spdlog::async_logger>("synod", std::move(sink), spdlog::thread_pool(),
                                                       spdlog::async_overflow_policy::overrun_oldest);
  logger->set_level(spdlog::level::from_str(level));
  logger->flush_on(spdlog::level::trace);
  spdlog::set_default_logger(std::move(logger));
  SetLogFormat(line_format);
  SetLogPrefix("-");
}

void ReopenLogFile() {
  CurrentFileSink& current = CurrentFileSink::Get();
  std::lock_guard lock(current.mutex);
  if (const std::shared_ptr<ReopenableFileSink> sink = current.sink.lock()) sink->Reopen();
}

void SetLogPrefix(const std::string& prefix) { CurrentPrefix::Get().Set(prefix); }

void SetLogFormat(LogFormat format) {
  line_format = format;
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  if (format == LogFormat::kJson) {
    formatter->add_flag<JsonEvent>('v').set_pattern("%v");
  } else {
    formatter->add_flag<EscapedMessage>('v').set_pattern(fmt::format("{} %n %l %v", kTime));
  }
  spdlog::set_formatter(std::move(formatter));
}

std::string JsonLogLine(absl::Time time, std::string_view level, std::string_view node, std::string_view message) {
  return fmt::format(R"({{"time":"{}","level":"{}","node":"{}","message":"{}"}})",
                     absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone()), level, JsonEscaped(node),
                     JsonEscaped(message));
}

std::string_view GetLogLevel() { return LevelName(spdlog::default_logger_raw()->level()); }

bool SetLogLevel(std::string_view name) {
  const auto found = std::find(kLevelNames.begin(), kLevelNames.end(), name);
  if (found == kLevelNames.end()) return false;
  spdlog::default_logger_raw()->set_level(static_cast<spdlog::level::level_enum>(found - kLevelNames.begin()));
  return true;
}

void internal::WriteLogLine(spdlog::level::level_enum level, fmt::string_view format, fmt::format_args arguments) {
  spdlog::logger* const logger = spdlog::default_logger_raw();
  if (logger->should_log(level)) Enqueue(logger, level, fmt::vformat(format, arguments));
}

void internal::WriteLimitedLogLine(LogRateLimiter* limiter, spdlog::level::level_enum level, fmt::string_view format,
                                   fmt::format_args arguments) {
  spdlog::logger* const logger = spdlog::default_logger_raw();
  if (!logger->should_log(level)) return;
  // Someone who asks for debug lines wants every event.
  const std::optional<uint64_t> suppressed =
      DebugLogEnabled() ? 0 : limiter->Admit(std::chrono::steady_clock::now().time_since_epoch());
  if (!suppressed) return;
  std::string line = fmt::vformat(format, arguments);
  if (*suppressed > 0) line += fmt::format(" ({} similar messages were suppressed)", *suppressed);
  Enqueue(logger, level, line);
}

bool internal::DebugLogEnabled() { return spdlog::default_logger_raw()->should_log(spdlog::level::debug); }

}  // namespace synod
