// A single server without disk, network or peers for tests of the doors: the real service and state machine on a loop
// thread of their own, over a node that applies whatever is submitted at once.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <future>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "coordinator/base/random.h"
#include "coordinator/server/service/service.h"
#include "coordinator/state/statemachine/state_machine.h"
#include "tests/support/lone_node.h"

namespace synod::testing {

class ThreadLoop final : public Executor {
 public:
  ThreadLoop() : thread_([this] { Run(); }) {}
  ~ThreadLoop() override { Stop(); }
  void Post(Task task) override { PostAfter(absl::ZeroDuration(), std::move(task)); }
  void PostAfter(absl::Duration delay, Task task) override {
    Time due;
    if (delay > absl::ZeroDuration()) due = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(delay);
    std::lock_guard lock(mutex_);
    tasks_.emplace(std::pair(due, next_++), std::move(task));
    wake_.notify_one();
  }
  // Runs `function` on the loop and waits for what it returns.
  template <typename Function>
  auto Ask(Function function) {
    std::promise<decltype(function())> answer;
    Post([&] { answer.set_value(function()); });
    return answer.get_future().get();
  }
  void Stop() {
    {
      std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.notify_one();
    if (thread_.joinable()) thread_.join();
  }

 private:
  using Time = std::chrono::steady_clock::time_point;
  void Run() {
    std::unique_lock lock(mutex_);
    while (!stopping_) {
      if (tasks_.empty()) {
        wake_.wait(lock);
      } else if (Time due = tasks_.begin()->first.first; due > std::chrono::steady_clock::now()) {
        wake_.wait_until(lock, due);
      } else {
        Task task = std::move(tasks_.begin()->second);
        tasks_.erase(tasks_.begin());
        lock.unlock();
        task();
        task = nullptr;
        lock.lock();
      }
    }
  }

  std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::pair<Time, uint64_t>, Task> tasks_;
  uint64_t next_ = 0;
  bool stopping_ = false;
  std::thread thread_;
};

class SteadyClock final : public Clock {
 public:
  absl::Duration Monotonic() const override {
    return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
  }
  int64_t WallMillis() const override { return 1700000000000; }
};

// Any thread may use loop(); the service belongs to it.
class LoneService {
 public:
  explicit LoneService(service::ServiceConfig config = {}, statemachine::StateMachineOptions machine = {})
      : machine_(std::move(machine)) {
    service::ServiceDependencies deps;
    deps.loop = &loop_;
    deps.clock = &clock_;
    deps.state_machine = &machine_;
    deps.secure_bytes = [this](size_t n) {
      std::string bytes(n, '\0');
      for (char& byte : bytes) byte = static_cast<char>(random_.Next());
      return bytes;
    };
    service_ = std::make_unique<service::Service>(config, std::move(deps));
    loop_.Ask([this] {
      node_.Lead(service_.get());
      return 0;
    });
  }
  ~LoneService() {
    loop_.Ask([this] {
      service_->Stop();
      return 0;
    });
    loop_.Stop();
  }

  ThreadLoop& loop() { return loop_; }
  service::Service* service() { return service_.get(); }

 private:
  SteadyClock clock_;
  statemachine::StateMachine machine_;
  Random random_{1};
  LoneNode node_{&loop_, &clock_, &machine_};
  std::unique_ptr<service::Service> service_;
  ThreadLoop loop_;  // last: its thread uses all of the above
};

}  // namespace synod::testing
