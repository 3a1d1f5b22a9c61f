// How much a request asks for. generate.py defines SizeOf for every request of messages.txt.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

namespace synod::broker::protocol {

// The memory of a decoded request's arrays, without their strings. A request with more does not decode.
inline constexpr size_t kRequestArrayBytesMax = 16 << 20;

struct RequestSize {
  // The elements of all arrays. Handlers copy a topic's name for each of its partitions, so an element counts once more
  // for every 256 bytes of the names that it is listed under.
  size_t entries = 0;
  size_t longest_string = 0;
  size_t string_bytes = 0;  // without the metadata of offsets, which offset.metadata.max.bytes bounds

  // Returns the length.
  size_t Note(const std::string& text, bool counts = true) {
    if (counts) string_bytes += text.size();
    longest_string = std::max(longest_string, text.size());
    return text.size();
  }
  void Count(size_t elements, size_t name_bytes) { entries += elements * (1 + name_bytes / 256); }
};

template <typename Request>
RequestSize SizeOf(const Request& request);

}  // namespace synod::broker::protocol
