// Captures the process's log at the info level and above.
#pragma once

#include <spdlog/sinks/base_sink.h>

#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/base/log.h"

namespace synod::broker {

// No other thread may log while it is constructed or destroyed.
class LoggedLines {
 public:
  LoggedLines() { spdlog::set_default_logger(std::make_shared<spdlog::logger>("test", sink_)); }
  LoggedLines(const LoggedLines&) = delete;
  ~LoggedLines() { spdlog::set_default_logger(previous_); }

  // The lines that contain `part`, each as "LEVEL TEXT".
  std::vector<std::string> With(std::string_view part) const {
    std::vector<std::string> lines = sink_->Lines();
    std::erase_if(lines, [part](const std::string& line) { return line.find(part) == std::string::npos; });
    return lines;
  }

 private:
  class Sink final : public spdlog::sinks::base_sink<std::mutex> {
   public:
    std::vector<std::string> Lines() {
      const std::lock_guard lock(mutex_);
      return lines_;
    }

   private:
    void sink_it_(const spdlog::details::log_msg& message) override {
      const spdlog::string_view_t level = spdlog::level::to_string_view(message.level);
      lines_.emplace_back(level.data(), level.size())
          .append(" ")
          .append(message.payload.data(), message.payload.size());
    }
    void flush_() override {}

    std::vector<std::string> lines_;
  };

  const std::shared_ptr<spdlog::logger> previous_ = spdlog::default_logger();
  const std::shared_ptr<Sink> sink_ = std::make_shared<Sink>();
};

}  // namespace synod::broker
