#include "broker/disk/disk_waiters.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"

namespace synod::broker::disk {
namespace {

bool IsAsleep(pid_t thread) {
  std::string line;  // "ID (NAME) STATE ..."
  std::getline(std::ifstream(absl::StrCat("/proc/self/task/", thread, "/stat")), line);
  const size_t name_end = line.rfind(") ");
  if (name_end == std::string::npos) return true;
  const char state = line[name_end + 2];
  return state != 'R' && state != 'T' && state != 't';
}

}  // namespace

absl::Status DiskWaiters::Track(absl::FunctionRef<absl::Status()> call) {
  static thread_local const pid_t kThread = gettid();
  std::unique_lock lock(mutex_);
  waiters_.push_back({kThread, std::chrono::steady_clock::now()});
  lock.unlock();
  absl::Status status = call();
  lock.lock();
  std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.thread == kThread; });
  return status;
}

bool DiskWaiters::AnyBlocked(absl::Duration age) const {
  std::unique_lock lock(mutex_);
  const std::vector<Waiter> waiters = waiters_;
  lock.unlock();
  return std::any_of(waiters.begin(), waiters.end(), [age](const Waiter& waiter) {
    return absl::FromChrono(std::chrono::steady_clock::now() - waiter.since) >= age && IsAsleep(waiter.thread);
  });
}

}  // namespace synod::broker::disk
