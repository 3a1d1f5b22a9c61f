// Time and order of a simulated ensemble: one queue of events, drawn from one seed. No threads, no real clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "coordinator/base/clock.h"
#include "coordinator/base/executor.h"
#include "coordinator/base/random.h"

namespace synod::sim {

class World {
 public:
  explicit World(uint64_t seed) : random_(seed) {}

  absl::Duration now() const { return now_; }
  Random& random() { return random_; }
  // Runs `task` at now() + delay; events of one time run in the order of their scheduling.
  void At(absl::Duration delay, Task task) { queue_.emplace(std::pair(now_ + delay, ++number_), std::move(task)); }
  // Runs the next event; false if there is none.
  bool Step() {
    if (queue_.empty()) return false;
    auto first = queue_.begin();
    now_ = first->first.first;
    Task task = std::move(first->second);
    queue_.erase(first);
    ++events_;
    // What was run: two runs of one seed must agree on it to the last event.
    trace_ = (trace_ ^ static_cast<uint64_t>(absl::ToInt64Nanoseconds(now_))) * 0x100000001b3u;
    std::move(task)();
    return true;
  }
  uint64_t events() const { return events_; }
  size_t pending() const { return queue_.size(); }
  uint64_t trace() const { return trace_; }
  void MixIntoTrace(uint64_t word) { trace_ = (trace_ ^ word) * 0x100000001b3u; }

  // How often something between a client and a server is held up (way.h): one message in so many; 0: none.
  uint64_t held_up_one_in = 0;
  // Everything that way is late by as much.
  absl::Duration late_to_servers, late_to_clients;
  // From then on a SimWorker has no delay.
  absl::Duration workers_slow_until = absl::InfiniteDuration();

  // What happened lately, clients included, for the story of a failure; kept only if somebody wants to hear it.
  bool keeps_diary = false;
  void Note(std::string line) {
    diary_.emplace_back(now_, std::move(line));
    if (diary_.size() > kDiaryLines) diary_.pop_front();
  }
  const std::deque<std::pair<absl::Duration, std::string>>& diary() const { return diary_; }

 private:
  static constexpr size_t kDiaryLines = 60;

  Random random_;
  absl::Duration now_ = absl::Seconds(1);
  uint64_t number_ = 0;
  uint64_t events_ = 0;
  uint64_t trace_ = 0xcbf29ce484222325u;
  std::map<std::pair<absl::Duration, uint64_t>, Task> queue_;
  std::deque<std::pair<absl::Duration, std::string>> diary_;
};

// How fast a machine is. Outlives the processes on it.
struct Pace {
  bool paused = false;              // SIGSTOP: nothing runs until it goes on, and then all of it, in order
  absl::Duration task_cost;         // of each task: the next one waits for so long
  uint32_t clock_per_mille = 1000;  // of true time: its clock drifts, and so do its timers
};

// The loop of one incarnation of a server or client. When it is gone, what it was to run is dropped.
class SimExecutor final : public Executor {
 public:
  explicit SimExecutor(World* world, const Pace* pace = nullptr) : world_(world), pace_(pace) {}
  void Post(Task task) override { Schedule(absl::ZeroDuration(), std::move(task)); }
  void PostAfter(absl::Duration delay, Task task) override {
    const absl::Duration scaled = pace_ == nullptr ? delay : delay * 1000 / pace_->clock_per_mille;
    // A real timer never fires before the clock has advanced, so a delay must not be rounded to nothing.
    Schedule(delay > absl::ZeroDuration() ? std::max(scaled, absl::Nanoseconds(1)) : scaled, std::move(task));
  }
  // `check` runs after every task, in the same event.
  void AfterEachTask(std::function<void()> check) { after_each_ = std::move(check); }

 private:
  static constexpr absl::Duration kLookAgain = absl::Milliseconds(1);

  void Schedule(absl::Duration delay, Task task) {
    world_->At(delay, [this, alive = std::weak_ptr<bool>(alive_), task = std::move(task)]() mutable {
      if (alive.expired()) return;
      if (ready_.empty() && !Busy()) return Run(std::move(task));
      if (ready_.empty()) LookAgain();
      ready_.push_back(std::move(task));
    });
  }
  bool Busy() const { return pace_ != nullptr && (pace_->paused || world_->now() < free_at_); }
  void Run(Task task) {
    if (pace_ != nullptr) free_at_ = world_->now() + pace_->task_cost;
    if (after_each_ == nullptr) return std::move(task)();
    const std::weak_ptr<bool> alive = alive_;
    std::move(task)();  // after which this object may be gone
    if (!alive.expired()) after_each_();
  }
  void LookAgain() {
    const absl::Duration wait = pace_->paused ? kLookAgain : free_at_ - world_->now();
    world_->At(wait, [this, alive = std::weak_ptr<bool>(alive_)] {
      while (!alive.expired() && !Busy() && !ready_.empty()) {
        Task task = std::move(ready_.front());
        ready_.pop_front();
        Run(std::move(task));
      }
      if (!alive.expired() && !ready_.empty()) LookAgain();
    });
  }

  World* const world_;
  const Pace* const pace_;
  absl::Duration free_at_;
  std::deque<Task> ready_;
  std::function<void()> after_each_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// A thread for what takes long: its tasks stay in order, and each is done up to 40 ms later, so that the loop goes on
// meanwhile. Destroying it drops them.
class SimWorker final : public Executor {
 public:
  SimWorker(World* world, const Pace* pace, Random random)
      : world_(world), thread_(world, pace), random_(random), most_us_(random_.OneIn(3) ? 0 : random_.Below(40'000)) {}
  void Post(Task task) override {
    tasks_.push_back(std::move(task));
    const uint64_t most_us = world_->now() < world_->workers_slow_until ? most_us_ : 0;
    thread_.PostAfter(absl::Microseconds(random_.Between(0, most_us)), [this] {
      Task first = std::move(tasks_.front());
      tasks_.pop_front();
      std::move(first)();
    });
  }
  void PostAfter(absl::Duration delay, Task task) override { thread_.PostAfter(delay, std::move(task)); }

 private:
  const World* const world_;
  SimExecutor thread_;
  Random random_;
  const uint64_t most_us_;
  std::deque<Task> tasks_;
};

// A server's clock: runs with the world, at the machine's pace and from an offset of its own; its wall clock jumps when
// the test says so (L5).
class SimClock final : public Clock {
 public:
  SimClock(const World* world, absl::Duration offset, const Pace* pace = nullptr)
      : world_(world), offset_(offset), per_mille_(pace == nullptr ? 1000 : pace->clock_per_mille) {}
  absl::Duration Monotonic() const override { return world_->now() * per_mille_ / 1000 + offset_; }
  int64_t WallMillis() const override {
    return 1'700'000'000'000 + absl::ToInt64Milliseconds(world_->now()) + wall_jump_ms;
  }
  int64_t wall_jump_ms = 0;

 private:
  const World* const world_;
  const absl::Duration offset_;
  const uint32_t per_mille_;
};

// Rings once, at the earliest time that was asked for since it rang last. Silent when it is gone.
class Alarm {
 public:
  Alarm(Executor* loop, const Clock* clock, std::function<void()> ring)
      : loop_(loop), clock_(clock), ring_(std::move(ring)) {}
  void RingAt(absl::Duration when) {
    if (when >= next_) return;
    next_ = when;
    loop_->PostAfter(std::max(when - clock_->Monotonic(), absl::Nanoseconds(1)),
                     [this, when, alive = std::weak_ptr<bool>(alive_)] {
                       if (alive.expired() || next_ != when) return;
                       next_ = absl::InfiniteDuration();
                       ring_();
                     });
  }

 private:
  Executor* const loop_;
  const Clock* const clock_;
  const std::function<void()> ring_;
  absl::Duration next_ = absl::InfiniteDuration();
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace synod::sim
