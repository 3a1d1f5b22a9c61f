#include "coordinator/base/system_regions.h"

#include <sys/mman.h>

#include <cstdlib>

#include "coordinator/base/check.h"

// NOLINTNEXTLINE(readability-identifier-naming): jemalloc's, and null in a program without it
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old, size_t* old_size, void* value, size_t size);

namespace synod {
namespace {

constexpr size_t kRegionsAhead = 8;
constexpr size_t kSmallPageBytes = 4096;

thread_local RegionPrefaulter* own_prefaulter = nullptr;

char* AllocateHugeRegion() {
  void* const region = std::aligned_alloc(kHugeRegionBytes, kHugeRegionBytes);
  SYNOD_CHECK(region != nullptr) << "out of memory";
  (void)madvise(region, kHugeRegionBytes, MADV_HUGEPAGE);  // a hint; without it all works the same
  return static_cast<char*>(region);
}

}  // namespace

char* NewHugeRegion() {
  char* const region = own_prefaulter == nullptr ? nullptr : own_prefaulter->Take();
  return region != nullptr ? region : AllocateHugeRegion();
}

void ReturnFreedMemory() {
  // 4096 is MALLCTL_ARENAS_ALL.
  if (&mallctl != nullptr) (void)mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);
}

RegionPrefaulter::RegionPrefaulter() : thread_([this] { Run(); }) {
  SYNOD_CHECK(own_prefaulter == nullptr);
  own_prefaulter = this;
}

RegionPrefaulter::~RegionPrefaulter() {
  own_prefaulter = nullptr;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wanted_.notify_one();
  thread_.join();
  for (char* region : ready_) std::free(region);
}

char* RegionPrefaulter::Take() {
  const std::lock_guard lock(mutex_);
  if (ready_.empty()) return nullptr;
  char* const region = ready_.back();
  ready_.pop_back();
  wanted_.notify_one();
  return region;
}

void RegionPrefaulter::Run() {
  std::unique_lock lock(mutex_);
  while (true) {
    wanted_.wait(lock, [this] { return stopping_ || ready_.size() < kRegionsAhead; });
    if (stopping_) return;
    lock.unlock();
    char* const region = AllocateHugeRegion();
    for (size_t at = 0; at < kHugeRegionBytes; at += kSmallPageBytes) static_cast<volatile char*>(region)[at] = 0;
    lock.lock();
    ready_.push_back(region);
  }
}

}  // namespace synod
