// What a ByteStream offers in addition if it can send a file's bytes without the loop reading them. Plain TCP can, and
// so can any stream of IoThreads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "coordinator/runtime/net/byte_stream.h"

namespace synod::net {

struct FileRange {
  int descriptor = -1;
  uint64_t position = 0;
  size_t size = 0;
  // Keeps the file open, and tells on any thread whether it may hold other bytes by now. A stream that sends later than
  // the call then fails before the last byte. It is destroyed on the loop.
  std::function<bool()> revoked = nullptr;
};

class FileSender {
 public:
  // As ByteStream::Write, for bytes of an open file. The socket refers to the file's pages instead
  // of copying them, and the call waits for the disk if they are not in memory. The process must ignore SIGPIPE.
  virtual IoResult SendFile(FileRange range) = 0;
  // While corked the stream sends only full packets.
  virtual void SetCorked(bool corked) = 0;

 protected:
  ~FileSender() = default;
};

}  // namespace synod::net
