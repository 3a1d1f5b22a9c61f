// Logs events that can hit thousands of partitions or groups at once, without flooding the log.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker {

// Logged as "SUBJECT: KIND: DETAIL".
struct LogEvent {
  std::string subject;  // "orders-3"
  std::string kind;     // what happened and why, without values that differ between subjects
  std::string detail;
  bool warning = false;
};

// Loop thread only. The first kBurst events of each kind within kWindow are logged at once. Later ones are logged at
// the debug level, and counted in one summary line per window for as long as they keep coming. Invariant: every event
// is in a line of its own or in the count of exactly one summary.
class EventLog {
 public:
  static constexpr size_t kBurst = 20;
  static constexpr absl::Duration kWindow = absl::Seconds(5);

  // Both must outlive it.
  EventLog(const Clock* clock, Executor* loop) : clock_(clock), loop_(loop) {}
  ~EventLog();

  void Add(const LogEvent& event);

 private:
  struct Window {
    absl::Duration end = -absl::InfiniteDuration();
    size_t logged = 0;
    size_t counted = 0;  // a summary is scheduled while this is above 0
    std::string examples;
    bool warning = false;
  };

  void Summarize(const std::string& kind, Window* window);

  const Clock* const clock_;
  Executor* const loop_;
  std::map<std::string, Window> windows_;  // by kind
  TaskScope scope_;
};

}  // namespace synod::broker
