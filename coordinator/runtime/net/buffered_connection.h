// The I/O half of a client connection: moves bytes between a ByteStream and the buffers of a protocol.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <system_error>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "coordinator/runtime/net/byte_stream.h"
#include "coordinator/runtime/net/io_threads.h"

namespace synod::net {

// A protocol derives from this class and implements the private hooks. A ConnectionSet owns and drives the connection.
//
// Back pressure: the stream is read only while WantsInput() holds, into a buffer that all connections share, so an idle
// connection holds none. Write batching: output is written when the loop iteration ends; only what the stream does not
// take then waits for it to become writable.
//
// Loop thread only. Invariants: at most one wait is pending in each direction and one flush is scheduled; each of them
// holds a reference to the connection. OnClosed is the last hook that is called, and the owner is not used after it.
class BufferedConnection : public std::enable_shared_from_this<BufferedConnection> {
 public:
  class Owner {
   public:
    // Keeps the connection alive and calls its Flush at the end of the loop iteration.
    virtual void QueueFlush(std::shared_ptr<BufferedConnection> connection) = 0;
    // Moves the time at which Expire is called. InfiniteDuration stands for no deadline.
    virtual void MoveDeadline(uint64_t id, absl::Duration from, absl::Duration to) = 0;
    virtual void Remove(uint64_t id) = 0;
    // The shared read buffer. Its contents last until the current handler returns.
    virtual absl::Span<char> read_buffer() = 0;

   protected:
    ~Owner() = default;
  };

  explicit BufferedConnection(std::unique_ptr<ByteStream> stream);
  virtual ~BufferedConnection();

  // Calls OnDeadline once the monotonic clock has reached `deadline`. If one is already set, the earlier one applies.
  void SetDeadline(absl::Duration deadline);
  // Closes at once and discards unwritten output. The object lives until the loop iteration ends. Idempotent.
  void Close() { CloseWith({}); }

  // For the owner.
  void Start(Owner* owner, uint64_t id);
  void Flush(absl::Duration now);
  void Expire(absl::Duration now);
  // Writes as much output as the stream takes without blocking, and closes.
  void Stop();

 protected:
  // To be called when there is new output or WantsInput() may have become true. Does nothing once closed.
  void ScheduleFlush();
  // Closes so that the peer can still read everything that was written.
  void CloseGracefully();

  // Leaves the stream's reads and writes to one of `threads`. Call before Start, or in OnInput before any output.
  void Offload(IoThreads* threads) { stream_ = threads->Offload(std::move(stream_)); }

  bool open() const { return open_; }
  bool flush_scheduled() const { return flush_scheduled_; }
  ByteStream& stream() { return *stream_; }

 private:
  // The hooks. Those from OnInput to OnDeadline, except PendingOutput, may close the connection.
  virtual bool WantsInput() const = 0;
  // Whether the protocol has consumed input without a Read, for example from a FrameSource.
  virtual bool TakeInput() { return false; }
  // Where to read to: a prefix of `shared`, or a buffer of the protocol's own. Not empty.
  virtual absl::Span<char> InputBuffer(absl::Span<char> shared) = 0;
  virtual void OnInput(absl::Span<char> buffer, size_t bytes) = 0;
  // The peer sends no more, but may still read. By default the connection is closed. A protocol that keeps it open must
  // want no more input.
  virtual void OnInputEnded();
  // The start of a flush. Output that is added here is part of it.
  virtual void BeforeWrite(absl::Duration now) = 0;
  // Fills `pieces` with the start of the unwritten output and returns their number; 0 if there is none.
  virtual size_t PendingOutput(absl::Span<std::string_view> pieces) = 0;
  virtual void OnWritten(size_t bytes) = 0;
  // The end of a flush: all output is written, or the stream is full.
  virtual void AfterWrite() = 0;
  virtual void OnDeadline(absl::Duration now) = 0;
  // `error` is the stream's, or empty if this side closed the connection.
  virtual void OnClosed(std::error_code error) = 0;

  void WaitReadable();
  void OnReadable();
  void Write();
  void WaitWritable();
  void ClearDeadline();
  void CloseWith(std::error_code error);

  std::unique_ptr<ByteStream> stream_;
  Owner* owner_ = nullptr;
  uint64_t id_ = 0;
  absl::Duration deadline_ = absl::InfiniteDuration();
  bool open_ = false;  // from Start until it is closed
  bool flush_scheduled_ = false;
  bool waiting_to_read_ = false;
  bool waiting_to_write_ = false;
};

}  // namespace synod::net
