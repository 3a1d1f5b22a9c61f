#include "coordinator/runtime/process/standby_thread.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"

namespace synod::process {

absl::StatusOr<std::unique_ptr<StandbyThread>> StandbyThread::Start(Loop* loop, absl::Duration delay) {
  SYNOD_CHECK(delay > absl::ZeroDuration());
  const int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  if (timer < 0) return absl::ResourceExhaustedError(absl::StrCat("cannot create a timer: ", std::strerror(errno)));
  return std::unique_ptr<StandbyThread>(new StandbyThread(loop, delay, timer));
}

StandbyThread::StandbyThread(Loop* loop, absl::Duration delay, int timer)
    : loop_(loop), delay_(delay), timer_(timer), thread_([this] { Stand(); }) {}

StandbyThread::~StandbyThread() {
  stopping_ = true;
  SetTimer(absl::Nanoseconds(1));
  thread_.join();
  close(timer_);
}

void StandbyThread::RunAfterIteration(Task call, Task done) {
  SYNOD_CHECK(!std::exchange(busy_, true));
  loop_->BetweenTurns([this, call = std::move(call), done = std::move(done)]() mutable {
    CallWithStandby(call);
    busy_ = false;
    if (!loop_->context().stopped()) done();
  });
}

void StandbyThread::CallWithStandby(Task& call) {
  std::unique_lock lock(mutex_);
  in_call_ = true;
  returned_ = false;
  lock.unlock();
  // The timer is not cancelled afterwards. The next call moves it, or the standby wakes once for nothing.
  SetTimer(delay_);
  call();
  returned_ = true;
  if (!lock.try_lock()) {
    loop_->Post([] {});  // the standby may be waiting for an event
    lock.lock();
  }
  in_call_ = false;
}

void StandbyThread::SetTimer(absl::Duration delay) const {
  const itimerspec once{.it_interval = {}, .it_value = absl::ToTimespec(delay)};
  SYNOD_CHECK(timerfd_settime(timer_, 0, &once, nullptr) == 0) << std::strerror(errno);
}

void StandbyThread::Stand() {
  while (!stopping_) {
    uint64_t expirations = 0;
    if (read(timer_, &expirations, sizeof expirations) < 0) continue;  // interrupted
    const std::lock_guard lock(mutex_);
    while (in_call_ && !returned_ && !loop_->context().stopped()) loop_->RunTurn();
  }
}

}  // namespace synod::process
