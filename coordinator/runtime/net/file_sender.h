// What a ByteStream offers in addition if the kernel sends its bytes unchanged: plain TCP does, TLS does not.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coordinator/runtime/net/byte_stream.h"

namespace synod::net {

class FileSender {
 public:
  // As ByteStream::Write, for `size` bytes at `position` of an open file. The socket refers to the file's pages instead
  // of copying them, and the call waits for the disk if they are not in memory. The process must ignore SIGPIPE.
  virtual IoResult SendFile(int descriptor, uint64_t position, size_t size) = 0;
  // While corked the stream sends only full packets.
  virtual void SetCorked(bool corked) = 0;

 protected:
  ~FileSender() = default;
};

}  // namespace synod::net
