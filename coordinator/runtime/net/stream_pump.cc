#include "coordinator/runtime/net/stream_pump.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace synod::net {
namespace {

constexpr absl::Duration kLingerTime = absl::Seconds(10);
// These sockets no longer count against the limit on connections.
constexpr size_t kLingeringMax = 16;
constexpr int kDiscardedReadsMax = 4;
// A file's pages were in memory when it was queued. If it has to wait this long it is copied, before they are evicted.
constexpr absl::Duration kFileWaitMax = absl::Milliseconds(100);
// A frame that takes longer is passed on in parts, so the loop sees its progress, and its size reserves no memory.
constexpr absl::Duration kFrameWaitMax = absl::Milliseconds(100);
// For TLS. They are still in the processor's cache when they are encrypted.
constexpr size_t kLoadedAtOnce = 256 << 10;

}  // namespace

StreamPump::StreamPump(Shared* shared, std::unique_ptr<ByteStream> stream, std::unique_ptr<Observer> observer)
    : shared_(shared),
      stream_(std::move(stream)),
      file_sender_(dynamic_cast<FileSender*>(stream_.get())),
      observer_(std::move(observer)) {}

void StreamPump::Start() {
  shared_->pumps.emplace(this, shared_from_this());
  stream_->OnRevoked([this](std::error_code error) {
    input_ended_ = true;
    observer_->DiscardInput();
    observer_->OnReadError(error);
    FailWrites(error);
    Report();
  });
  stream_->OnMoved();
}

// ---- input ----

void StreamPump::Allow(size_t bytes) {
  allowance_ += static_cast<ptrdiff_t>(bytes);
  WaitReadable();
}

void StreamPump::WaitReadable() {
  if ((allowance_ <= 0 && frames_.room().empty()) || input_ended_ || std::exchange(waiting_to_read_, true)) return;
  stream_->WaitReadable([self = shared_from_this()] { self->OnReadable(); });
}

void StreamPump::OnReadable() {
  waiting_to_read_ = false;
  const bool assembles = !frames_.room().empty();
  if (input_ended_ || (allowance_ <= 0 && !assembles)) return;
  const IoResult result = stream_->Read(
      assembles ? frames_.room() : absl::MakeSpan(shared_->buffer).subspan(0, static_cast<size_t>(allowance_)));
  if (result.error) {
    input_ended_ = true;
    frames_.GiveUp();
    return observer_->OnReadError(result.error);
  }
  allowance_ -= static_cast<ptrdiff_t>(result.bytes);
  if (assembles) {
    frames_.Filled(result.bytes);
  } else {
    frames_.Add({shared_->buffer.data(), result.bytes}, small_buffers_ ? 0 : shared_->frame_bytes_max);
  }
  LimitFrameWait();
  WaitReadable();
}

void StreamPump::LimitFrameWait() {
  if (frames_.room().empty() || std::exchange(frame_timer_set_, true)) return;
  shared_->loop->PostAfter(kFrameWaitMax, [weak = weak_from_this(), frame = frames_.frames_begun()] {
    const std::shared_ptr<StreamPump> self = weak.lock();
    if (self == nullptr || self->input_ended_) return;
    self->frame_timer_set_ = false;
    self->frames_.frames_begun() == frame ? self->frames_.GiveUp() : self->LimitFrameWait();
  });
}

// ---- output ----

void StreamPump::Write(std::string bytes, bool more_follows) {
  if (output_ended_) return;
  backlog_ += bytes.size();
  output_.push_back({std::move(bytes)});
  if (!more_follows) Flush();
}

void StreamPump::SendFile(FileRange range, bool more_follows) {
  if (output_ended_) return observer_->OnWritten(0, {std::move(range)});
  backlog_ += range.size;
  output_.push_back({"", std::move(range)});
  ++files_;
  if (!more_follows) Flush();
}

void StreamPump::Flush() {
  if (output_ended_) return;
  if (waiting_to_write_) {
    LoadFilesLater();
    return ReportBacklog();
  }
  // Otherwise the few bytes between files would be packets of their own.
  const bool cork = files_ > 0 && file_sender_ != nullptr;
  if (cork) file_sender_->SetCorked(true);
  while (!output_.empty() && (output_.front().bytes.empty() ? WriteFromFile() : WriteFromMemory())) {
  }
  if (cork) file_sender_->SetCorked(false);
  if (shutting_down_ && output_.empty() && !std::exchange(output_ended_, true)) stream_->ShutdownWrite();
  Report();
  if (lingering_ && output_ended_) Abort();
}

bool StreamPump::WriteFromMemory() {
  std::array<std::string_view, ByteStream::kMaxWritePieces> pieces;
  size_t count = 0, offered = 0;
  for (; count < std::min(pieces.size(), output_.size()) && !output_[count].bytes.empty(); ++count) {
    pieces[count] = std::string_view(output_[count].bytes).substr(count == 0 ? sent_of_first_ : 0);
    offered += pieces[count].size();
  }
  const IoResult result = stream_->Write(absl::MakeConstSpan(pieces.data(), count));
  sent_of_first_ += result.bytes;
  for (; count > 0 && sent_of_first_ >= output_.front().bytes.size(); --count) {
    sent_of_first_ -= output_.front().bytes.size();
    output_.pop_front();
  }
  return Count(result, offered);
}

// The loop may truncate the file at any moment. So the last byte always takes the way of Load, which checks the range
// afterwards: a peer that got other bytes never gets the end of its response.
bool StreamPump::WriteFromFile() {
  FileRange& file = output_.front().file;
  if (file_sender_ == nullptr || file.size == 1 || file.revoked()) return Load(0, std::min(file.size, kLoadedAtOnce));
  const size_t offered = file.size - 1;
  const IoResult result = file_sender_->SendFile({file.descriptor, file.position, offered});
  file.position += result.bytes;
  file.size -= result.bytes;
  return Count(result, offered);
}

bool StreamPump::Load(size_t index, size_t size) {
  FileRange& file = output_[index].file;
  std::string bytes(size, '\0');
  const ssize_t got = pread(file.descriptor, bytes.data(), size, static_cast<off_t>(file.position));
  if (got != static_cast<ssize_t>(size) || file.revoked()) {
    FailWrites(std::make_error_code(std::errc::io_error));
    return false;
  }
  file.position += size;
  file.size -= size;
  if (file.size > 0) {
    output_.insert(output_.begin() + static_cast<ptrdiff_t>(index), {std::move(bytes)});
  } else {
    spent_files_.push_back(std::exchange(file, {}));
    --files_;
    output_[index].bytes = std::move(bytes);
  }
  return true;
}

bool StreamPump::Count(IoResult result, size_t offered) {
  unreported_bytes_ += result.bytes;
  backlog_ -= result.bytes;
  if (result.error) {
    FailWrites(result.error);
  } else if (result.bytes < offered) {
    WaitWritable();
  }
  return !result.error && result.bytes == offered;
}

void StreamPump::WaitWritable() {
  waiting_to_write_ = true;
  stream_->WaitWritable([self = shared_from_this()] {
    self->waiting_to_write_ = false;
    self->Flush();
  });
  LoadFilesLater();
}

void StreamPump::LoadFilesLater() {
  if (files_ == 0 || std::exchange(stall_timer_set_, true)) return;
  shared_->loop->PostAfter(kFileWaitMax, [weak = weak_from_this()] {
    const std::shared_ptr<StreamPump> self = weak.lock();
    if (self == nullptr) return;
    self->stall_timer_set_ = false;
    for (size_t i = 0; i < self->output_.size(); ++i) {
      if (self->output_[i].bytes.empty()) self->Load(i, self->output_[i].file.size);
    }
    self->Report();
  });
}

void StreamPump::FailWrites(std::error_code error) {
  output_ended_ = true;
  for (Output& output : std::exchange(output_, {})) {
    if (output.bytes.empty()) spent_files_.push_back(std::move(output.file));
  }
  files_ = backlog_ = 0;
  observer_->OnWriteError(error);
  // After an error of a file the socket is intact, and a loop that waits only for input would never notice.
  if (error == std::errc::io_error && !std::exchange(input_ended_, true)) observer_->OnReadError(error);
}

void StreamPump::Report() {
  ReportBacklog();
  if (unreported_bytes_ >= (small_buffers_ ? 1 : kReportedBytes) || !spent_files_.empty())
    observer_->OnWritten(std::exchange(unreported_bytes_, 0), std::exchange(spent_files_, {}));
}

// Only after an attempt to write, so a stream that takes everything causes no reports.
void StreamPump::ReportBacklog() {
  if (backlog_ == reported_backlog_ || shared_->on_backlog == nullptr) return;
  shared_->on_backlog(static_cast<ptrdiff_t>(backlog_) - static_cast<ptrdiff_t>(reported_backlog_));
  reported_backlog_ = backlog_;
}

// ---- the end ----

void StreamPump::ShutdownWrite() {
  shutting_down_ = true;
  Flush();
}

void StreamPump::Close() {
  input_ended_ = true;
  Flush();
  if (!shutting_down_ || output_ended_ || shared_->lingering >= kLingeringMax) return Abort();
  lingering_ = true;
  ++shared_->lingering;
  shared_->loop->PostAfter(kLingerTime, [weak = weak_from_this()] {
    if (const std::shared_ptr<StreamPump> self = weak.lock()) self->Abort();
  });
}

void StreamPump::Abort() {
  if (std::exchange(closed_, true)) return;
  if (std::exchange(lingering_, false)) --shared_->lingering;
  // Closing a socket with unread input resets the connection, and the peer might lose the last responses.
  for (int i = 0; shutting_down_ && i < kDiscardedReadsMax; ++i) {
    if (stream_->Read(absl::MakeSpan(shared_->buffer)).bytes == 0) break;
  }
  input_ended_ = true;
  if (files_ > 0) FailWrites(std::make_error_code(std::errc::operation_canceled));
  output_ended_ = true;
  backlog_ = 0;
  Report();
  stream_->Close();
  const std::shared_ptr<StreamPump> self = shared_from_this();
  shared_->pumps.erase(this);
}

}  // namespace synod::net
