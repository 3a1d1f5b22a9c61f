// Memory for large trees, in regions of one huge page.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <thread>
#include <vector>

namespace synod {

inline constexpr size_t kHugeRegionBytes = size_t{2} << 20;

// kHugeRegionBytes aligned to itself, contents undefined; freed with std::free. It is a huge page if the kernel grants
// one. Any thread.
char* NewHugeRegion();

// Returns the allocator's free pages to the kernel at once, instead of within seconds. Does nothing without jemalloc.
void ReturnFreedMemory();

// The kernel clears a page when it is first touched, which is a third of the time that loading a tree takes. While this
// object exists, another thread does that for the regions that NewHugeRegion gives to the thread that created it.
class RegionPrefaulter {
 public:
  RegionPrefaulter();
  // On the same thread. Frees the regions that were not taken.
  ~RegionPrefaulter();
  RegionPrefaulter(const RegionPrefaulter&) = delete;

 private:
  friend char* NewHugeRegion();

  // Null if none is ready.
  char* Take();
  void Run();

  std::mutex mutex_;  // guards the following
  std::condition_variable wanted_;
  std::vector<char*> ready_;
  bool stopping_ = false;
  std::thread thread_;  // last: it uses all of the above
};

}  // namespace synod
