#include "coordinator/base/system_regions.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <vector>

namespace synod {
namespace {

TEST(HugeRegions, AreAlignedAndDistinctWithAndWithoutAPrefaulter) {
  std::vector<char*> regions;
  const auto take = [&regions](int count) {
    for (; count > 0; --count) {
      regions.push_back(NewHugeRegion());
      for (size_t at = 0; at < kHugeRegionBytes; at += 4096) regions.back()[at] = static_cast<char>(regions.size());
    }
  };
  take(1);
  {
    const RegionPrefaulter prefaulter;
    take(20);
  }
  take(1);
  for (size_t i = 0; i < regions.size(); ++i) {
    EXPECT_EQ(reinterpret_cast<uintptr_t>(regions[i]) % kHugeRegionBytes, 0u);
    for (size_t at = 0; at < kHugeRegionBytes; at += 4096) ASSERT_EQ(regions[i][at], static_cast<char>(i + 1));
    std::free(regions[i]);
  }
}

}  // namespace
}  // namespace synod
