// A stream that receives large frames whole, so that its reader neither copies them nor wakes for each part.
#pragma once

#include <cstddef>
#include <memory>

namespace synod::net {

// A big-endian 32-bit size and so many bytes, in a buffer that nobody else holds.
struct WholeFrame {
  std::shared_ptr<char[]> bytes;  // null: there is none
  size_t size = 0;
};

// Implemented by some ByteStreams. Their Read delivers the same bytes, and stops before such a frame.
class FrameSource {
 public:
  // Consumes the next input if that is a frame which was received whole.
  virtual WholeFrame TakeFrame() = 0;

 protected:
  ~FrameSource() = default;
};

}  // namespace synod::net
