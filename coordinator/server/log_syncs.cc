#include "coordinator/server/log_syncs.h"

#include <ctime>
#include <string>
#include <utility>

#include "coordinator/base/log.h"

namespace synod::server {
namespace {

// After a slower sync the hand-off is a small part of the cost, and other requests would wait noticeably.
constexpr absl::Duration kFastSync = absl::Microseconds(600);
// Between two syncs a quiet loop computes for little more than one small write, or for a small share of the time.
constexpr absl::Duration kQuietCpu = absl::Microseconds(300);
constexpr int kQuietShare = 20;

absl::Duration ThreadCpuTime() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return absl::DurationFromTimespec(time);
}

}  // namespace

LogSyncs::LogSyncs(process::Loop* loop, const Clock* clock, std::function<void(absl::Duration)> on_time,
                   StallTracker* stalls)
    : loop_(loop), clock_(clock), on_time_(std::move(on_time)), stalls_(stalls) {
  absl::StatusOr<std::unique_ptr<process::StandbyThread>> standby = process::StandbyThread::Start(loop, kStandbyDelay);
  if (standby.ok()) {
    standby_ = *std::move(standby);
  } else {
    SLOG_WARN("{}; every sync of the log uses the sync thread", std::string(standby.status().message()));
  }
}

void LogSyncs::Run(absl::AnyInvocable<absl::Status()> work, absl::AnyInvocable<void(absl::Status)> done) {
  struct Result {
    absl::Status status;
    absl::Duration took;
  };
  const auto result = std::make_shared<Result>();
  Task sync = [this, result, work = std::move(work)]() mutable {
    const absl::Duration start = clock_->Monotonic();
    result->status = RunTracked(stalls_, work);
    result->took = clock_->Monotonic() - start;
  };
  Task finish = [this, result, done = std::move(done)]() mutable {
    last_took_ = result->took;
    on_time_(result->took);
    done(std::move(result->status));
  };
  if (standby_ != nullptr && standby_->available() && LoopIsQuiet() && last_took_ <= kFastSync)
    return standby_->RunAfterIteration(std::move(sync), std::move(finish));
  thread_.Post([loop = loop_, sync = std::move(sync), finish = std::move(finish)]() mutable {
    sync();
    loop->Post(std::move(finish));
  });
}

bool LogSyncs::LoopIsQuiet() {
  const absl::Duration now = clock_->Monotonic(), cpu = ThreadCpuTime();
  const absl::Duration elapsed = now - std::exchange(previous_start_, now);
  return cpu - std::exchange(previous_cpu_, cpu) <= kQuietCpu + elapsed / kQuietShare;
}

}  // namespace synod::server
