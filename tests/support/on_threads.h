// Calls a function from several threads at once.
#pragma once

#include <functional>
#include <latch>
#include <thread>
#include <vector>

namespace synod::testing {

// `work` gets the numbers from 0 to `count` - 1. Returns when all calls have.
inline void OnThreads(int count, const std::function<void(int)>& work) {
  std::latch started(count);
  std::vector<std::jthread> threads;
  threads.reserve(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) {
    threads.emplace_back([&started, &work, i] {
      started.arrive_and_wait();
      work(i);
    });
  }
}

}  // namespace synod::testing
