#include "coordinator/state/tree/region.h"

#include <cstdlib>

#include "coordinator/base/check.h"
#include "coordinator/base/system_regions.h"

namespace synod::tree {

char* NewRegion(bool huge) {
  if (huge && kRegionBytes == kHugeRegionBytes) return NewHugeRegion();
  void* region = std::aligned_alloc(kRegionBytes, kRegionBytes);
  SYNOD_CHECK(region != nullptr) << "out of memory";
  return static_cast<char*>(region);
}

}  // namespace synod::tree
