// The half of an offloaded stream that runs on an I/O thread: it reads and writes the real stream.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "coordinator/runtime/net/byte_stream.h"
#include "coordinator/runtime/net/file_sender.h"
#include "coordinator/runtime/net/frame_assembler.h"
#include "coordinator/runtime/process/loop.h"

namespace synod::net {

// I/O thread only, except for the constructor. It lives from Start until Close has finished.
class StreamPump : public std::enable_shared_from_this<StreamPump> {
 public:
  // Written bytes are reported when there are this many, so that small responses cost no message back.
  static constexpr size_t kReportedBytes = 256 << 10;

  // Called on the I/O thread.
  class Observer : public FrameAssembler::Sink {
   public:
    // `files` are no longer needed. Closing a file may wait for its disk, so that is left to its owner.
    virtual void OnWritten(size_t bytes, std::vector<FileRange> files) = 0;
    virtual void OnReadError(std::error_code error) = 0;
    virtual void DiscardInput() = 0;
    virtual void OnWriteError(std::error_code error) = 0;
  };

  // What the pumps of one thread have in common. It outlives them.
  struct Shared {
    process::Loop* loop = nullptr;
    std::vector<char> buffer = std::vector<char>(256 << 10);  // its contents last for one call
    absl::flat_hash_map<StreamPump*, std::shared_ptr<StreamPump>> pumps = {};
    size_t lingering = 0;  // closed gracefully, with output left
    // If set, it is told by how much the output that streams have not taken has grown or shrunk.
    std::function<void(ptrdiff_t)> on_backlog = nullptr;
    size_t frame_bytes_max = 0;  // see IoThreads::Options
  };

  // `stream` has been moved to the thread's loop.
  StreamPump(Shared* shared, std::unique_ptr<ByteStream> stream, std::unique_ptr<Observer> observer);

  void Start();
  // Lets it read so many more bytes, and the rest of a frame that begins in them.
  void Allow(size_t bytes);
  // It then reports every write, and assembles no frame.
  void SetSmallBuffers(bool small) { small_buffers_ = small; }
  void Write(std::string bytes, bool more_follows);
  void SendFile(FileRange range, bool more_follows);
  // Writes the queued output, as far as the stream takes it.
  void Flush();
  // After the queued output.
  void ShutdownWrite();
  // Output that the stream does not take at once is dropped. After ShutdownWrite the peer gets some time to read it.
  void Close();
  void Abort();

 private:
  // Bytes in memory, or else those of `file`.
  struct Output {
    std::string bytes;
    FileRange file = {};
  };

  void WaitReadable();
  void OnReadable();
  void LimitFrameWait();
  // These return whether the stream may take more.
  bool WriteFromMemory();
  bool WriteFromFile();
  bool Count(IoResult result, size_t offered);
  // Replaces the first `size` bytes of a file in the queue with a copy. False: the stream has failed.
  bool Load(size_t index, size_t size);
  void WaitWritable();
  void LoadFilesLater();
  void FailWrites(std::error_code error);
  void Report();
  void ReportBacklog();

  Shared* const shared_;
  const std::unique_ptr<ByteStream> stream_;
  FileSender* const file_sender_;  // null with TLS
  const std::unique_ptr<Observer> observer_;
  FrameAssembler frames_{observer_.get()};
  bool frame_timer_set_ = false;
  ptrdiff_t allowance_ = 0;
  bool waiting_to_read_ = false;
  bool input_ended_ = false;

  std::deque<Output> output_;
  size_t sent_of_first_ = 0;  // if that is in memory
  size_t files_ = 0;          // in output_
  size_t backlog_ = 0;        // the unsent bytes of output_
  size_t reported_backlog_ = 0;
  size_t unreported_bytes_ = 0;
  bool small_buffers_ = false;
  std::vector<FileRange> spent_files_;
  bool waiting_to_write_ = false;
  bool stall_timer_set_ = false;
  bool output_ended_ = false;
  bool shutting_down_ = false;
  bool lingering_ = false;
  bool closed_ = false;
};

}  // namespace synod::net
