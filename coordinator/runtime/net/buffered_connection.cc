#include "coordinator/runtime/net/buffered_connection.h"

#include <array>
#include <asio/error.hpp>
#include <string>
#include <utility>

#include "coordinator/base/check.h"
#include "coordinator/base/log.h"

namespace synod::net {
namespace {

// A peer that keeps sending during a graceful close gets a reset after this many reads.
constexpr int kMaxDiscardedReads = 4;

}  // namespace

BufferedConnection::BufferedConnection(std::unique_ptr<ByteStream> stream) : stream_(std::move(stream)) {}

BufferedConnection::~BufferedConnection() = default;

void BufferedConnection::Start(Owner* owner, uint64_t id) {
  SYNOD_CHECK(owner_ == nullptr);
  owner_ = owner;
  id_ = id;
  open_ = true;
  SLOG_DEBUG("accepted a connection from {}", stream_->PeerName());
  WaitReadable();
}

void BufferedConnection::WaitReadable() {
  if (!open_ || waiting_to_read_ || !WantsInput()) return;
  waiting_to_read_ = true;
  stream_->WaitReadable([self = shared_from_this()] { self->OnReadable(); });
}

void BufferedConnection::OnReadable() {
  waiting_to_read_ = false;
  if (!open_ || !WantsInput()) return;  // a later flush resumes reading
  if (TakeInput()) return WaitReadable();
  const absl::Span<char> buffer = InputBuffer(owner_->read_buffer());
  const IoResult result = stream_->Read(buffer);
  if (result.error == asio::error::eof) return OnInputEnded();
  if (result.error) return CloseWith(result.error);
  if (result.bytes > 0) OnInput(buffer, result.bytes);
  WaitReadable();
}

void BufferedConnection::OnInputEnded() { CloseWith(asio::error::make_error_code(asio::error::eof)); }

void BufferedConnection::ScheduleFlush() {
  if (open_ && !std::exchange(flush_scheduled_, true)) owner_->QueueFlush(shared_from_this());
}

void BufferedConnection::Flush(absl::Duration now) {
  SYNOD_CHECK(flush_scheduled_);
  if (open_) BeforeWrite(now);
  flush_scheduled_ = false;
  Write();
  WaitReadable();
}

void BufferedConnection::Write() {
  std::array<std::string_view, ByteStream::kMaxWritePieces> storage;
  while (open_ && !waiting_to_write_) {
    const auto pieces = absl::MakeConstSpan(storage.data(), PendingOutput(absl::MakeSpan(storage)));
    if (pieces.empty()) break;
    size_t offered = 0;
    for (const std::string_view piece : pieces) offered += piece.size();
    const IoResult result = stream_->Write(pieces);
    if (result.error) return CloseWith(result.error);
    if (result.bytes < offered) WaitWritable();
    if (result.bytes > 0) OnWritten(result.bytes);
  }
  if (open_) AfterWrite();
}

void BufferedConnection::WaitWritable() {
  waiting_to_write_ = true;
  stream_->WaitWritable([self = shared_from_this()] {
    self->waiting_to_write_ = false;
    self->ScheduleFlush();
  });
}

void BufferedConnection::SetDeadline(absl::Duration deadline) {
  if (open_ && deadline < deadline_) owner_->MoveDeadline(id_, std::exchange(deadline_, deadline), deadline);
}

void BufferedConnection::ClearDeadline() {
  owner_->MoveDeadline(id_, std::exchange(deadline_, absl::InfiniteDuration()), absl::InfiniteDuration());
}

void BufferedConnection::Expire(absl::Duration now) {
  SYNOD_CHECK(open_ && deadline_ <= now);
  ClearDeadline();
  OnDeadline(now);
}

void BufferedConnection::Stop() {
  Write();
  Close();
}

// Closing a socket with unread input resets the connection, and the peer might lose the last responses.
void BufferedConnection::CloseGracefully() {
  if (!open_) return;
  stream_->ShutdownWrite();
  for (int i = 0; i < kMaxDiscardedReads; ++i) {
    if (stream_->Read(owner_->read_buffer()).bytes == 0) break;
  }
  Close();
}

void BufferedConnection::CloseWith(std::error_code error) {
  if (!open_) return;
  ScheduleFlush();  // keeps the object alive for the callers further up the stack
  open_ = false;
  SLOG_DEBUG("the connection from {} ended: {}", stream_->PeerName(),
             error ? std::string(StreamErrorToStatus(error).message()) : "this server closed it");
  stream_->Close();
  ClearDeadline();
  OnClosed(error);
  owner_->Remove(id_);
}

}  // namespace synod::net
