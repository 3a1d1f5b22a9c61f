#include "broker/model/receive_buffer.h"

#include <atomic>
#include <functional>

namespace synod::broker {
namespace {

std::atomic<size_t> shared_bytes = 0;

bool LiesWithin(std::string_view range, std::string_view buffer) {
  const std::less_equal<> not_after;
  return not_after(buffer.data(), range.data()) &&
         not_after(range.data() + range.size(), buffer.data() + buffer.size());
}

}  // namespace

OwnedBytes ReceiveBuffer::Share(std::string_view range) {
  if (range.size() < OwnedBytes::kMinKeptBytes || !LiesWithin(range, whole_.bytes)) return range;
  if (!shared()) {
    const size_t size = whole_.bytes.size();
    if (shared_bytes + size > kMaxSharedBytes) return range;
    shared_bytes += size;
    counted_.reset(range.data(), [whole = whole_](const void*) { shared_bytes -= whole.bytes.size(); });
  }
  return {counted_, range};
}

}  // namespace synod::broker
