#include "coordinator/state/tree/digest.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

// The inlined code is limited to SSE2. The library's has the same results and picks AVX2 or AVX-512 at run time. Its
// header cannot be included beside XXH_INLINE_ALL.
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#define SYNOD_XXH3_DISPATCH
extern "C" uint64_t XXH3_64bits_withSeed_dispatch(const void* input, size_t length, uint64_t seed);
#endif

namespace synod::tree {

uint64_t ChildPathHash(uint64_t parent_path_hash, std::string_view name) {
  return XXH3_64bits_withSeed(name.data(), name.size(), parent_path_hash);
}

uint64_t FieldsTerm(uint64_t path_hash, const DigestFields& fields) {
  return XXH3_64bits_withSeed(&fields, sizeof fields, path_hash);
}

uint64_t DataTerm(uint64_t path_hash, std::string_view data) {
#ifdef SYNOD_XXH3_DISPATCH
  if (data.size() > XXH3_MIDSIZE_MAX)
    return XXH3_64bits_withSeed_dispatch(data.data(), data.size(), path_hash + kDataSeed);
#endif
  return XXH3_64bits_withSeed(data.data(), data.size(), path_hash + kDataSeed);
}

}  // namespace synod::tree
