// Runs the steps of SASL exchanges on worker threads, so that Kerberos and password hashing never stall a loop (A9).
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "coordinator/runtime/auth/exchange.h"

namespace synod::auth {

// Thread-safe. Run refuses while queue_max steps and delayed failures wait.
class Runner {
 public:
  struct Options {
    size_t threads = 2;
    size_t queue_max = 4096;
    absl::Duration failure_delay = absl::Milliseconds(100);
  };

  explicit Runner(Options options);
  // Waits for running steps and drops the rest without calling `done`. Destroy it before what `done` posts to.
  ~Runner();

  // Calls exchange->Next(message) and then `done`, both on a worker. A failure is reported after failure_delay, without
  // occupying a worker (A12). If the caller drops the exchange before its turn, neither is called. False: the queue is
  // full, and neither is called.
  [[nodiscard]] bool Run(const std::shared_ptr<Exchange>& exchange, std::string message,
                         absl::AnyInvocable<void(Step)> done);
  // Whether the destructor would wait for a step.
  bool Busy();

 private:
  struct Job {
    std::weak_ptr<Exchange> exchange;
    std::string message;
    absl::AnyInvocable<void(Step)> done;
  };
  struct Failure {
    std::chrono::steady_clock::time_point due;
    Step step;
    absl::AnyInvocable<void(Step)> done;
  };

  void Work();
  void Execute(Job job);

  const Options options_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Job> jobs_;
  std::deque<Failure> failures_;  // by due time
  size_t running_ = 0;
  bool stopping_ = false;
  std::vector<std::thread> workers_;
};

}  // namespace synod::auth
