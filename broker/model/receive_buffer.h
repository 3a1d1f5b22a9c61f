// Lets the queues on the write path keep the buffer that a frame was received into, instead of copying records out.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>

#include "coordinator/base/owned_bytes.h"

namespace synod::broker {

// A local variable of whoever received the frame, passed to its handler. One thread.
class ReceiveBuffer {
 public:
  static constexpr size_t kMaxBufferBytes = 4 << 20;  // a larger buffer is cheaper to reuse than to allocate again
  // Of the process. A range keeps its whole buffer, which the queues' own limits do not count.
  static constexpr size_t kMaxSharedBytes = 64 << 20;

  // `whole` includes the unused part. An empty one shares nothing, and neither does one above `max_bytes`.
  explicit ReceiveBuffer(OwnedBytes whole, size_t max_bytes = kMaxBufferBytes)
      : whole_(whole.bytes.size() > max_bytes ? OwnedBytes() : std::move(whole)) {}
  ReceiveBuffer(const ReceiveBuffer&) = delete;
  ReceiveBuffer& operator=(const ReceiveBuffer&) = delete;

  // Returns `range`. It has no owner if it is small, lies outside the buffer, or a limit above is reached.
  // The buffer counts once, until the last copy of an owner is gone.
  OwnedBytes Share(std::string_view range);
  // If so, the receiver must never write to the buffer again.
  bool shared() const { return counted_ != nullptr; }

 private:
  const OwnedBytes whole_;
  std::shared_ptr<const void> counted_;
};

// As ReceiveBuffer::Share; `buffer` may be null.
inline OwnedBytes ShareFrom(ReceiveBuffer* buffer, std::string_view range) {
  return buffer == nullptr ? OwnedBytes(range) : buffer->Share(range);
}

}  // namespace synod::broker
