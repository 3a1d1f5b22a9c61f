#include "broker/model/event_log.h"

#include "absl/strings/str_cat.h"
#include "coordinator/base/log.h"

namespace synod::broker {
namespace {

constexpr size_t kSummaryExamples = 3;

void WriteEventLine(bool warning, const std::string& line) {
  if (warning) {
    SLOG_WARN("{}", line);
  } else {
    SLOG_INFO("{}", line);
  }
}

std::string EventLine(const LogEvent& event) {
  return absl::StrCat(event.subject, ": ", event.kind, event.detail.empty() ? "" : ": ", event.detail);
}

}  // namespace

EventLog::~EventLog() {
  for (auto& [kind, window] : windows_) {
    if (window.counted > 0) Summarize(kind, &window);
  }
}

void EventLog::Add(const LogEvent& event) {
  const auto entry = windows_.try_emplace(event.kind).first;
  Window& window = entry->second;
  const absl::Duration now = clock_->Monotonic();
  if (window.counted == 0 && now >= window.end) window = {.end = now + kWindow};
  if (window.logged < kBurst) {
    ++window.logged;
    return WriteEventLine(event.warning, EventLine(event));
  }
  SLOG_DEBUG("{}", EventLine(event));
  window.warning = window.warning || event.warning;
  if (window.counted < kSummaryExamples)
    absl::StrAppend(&window.examples, window.counted == 0 ? "" : ", ", event.subject);
  if (++window.counted > 1) return;
  loop_->PostAfter(window.end - now, scope_.Bind([this, entry] { Summarize(entry->first, &entry->second); }));
}

void EventLog::Summarize(const std::string& kind, Window* window) {
  WriteEventLine(window->warning, absl::StrCat(kind, ": ", window->counted, " more, for example ", window->examples,
                                               " (the debug level logs each one)"));
  *window = {.end = clock_->Monotonic() + kWindow, .logged = kBurst};
}

}  // namespace synod::broker
