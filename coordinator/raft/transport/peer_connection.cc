#include "coordinator/raft/transport/peer_connection.h"

#include <algorithm>
#include <asio/post.hpp>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/tls/connection.h"

namespace synod::transport {
namespace {

constexpr size_t kFirstBufferBytes = 64 << 10;  // all that a stranger can make us hold
constexpr size_t kKeptBufferBytes = 4 << 20;    // a buffer that grew beyond is given back when it is empty
constexpr size_t kUrgentWriteBytes = 1 << 20;
// What the lower lanes may put in front of the next urgent frame in one write.
constexpr size_t kBulkWriteBytes = 256 << 10;

// REQUIRES that `pieces` hold more than `bytes`.
absl::Span<std::string_view> SkipBytes(absl::Span<std::string_view> pieces, size_t bytes) {
  for (; bytes >= pieces.front().size(); pieces.remove_prefix(1)) bytes -= pieces.front().size();
  pieces.front().remove_prefix(bytes);
  return pieces;
}

}  // namespace

PeerConnection::PeerConnection(asio::io_context* context, std::unique_ptr<net::ByteStream> stream,
                               const ConnectionLimits& limits, Owner* owner)
    : stream_(std::move(stream)), deadline_(*context), keep_alive_(*context), limits_(limits), owner_(owner) {
  in_.resize(kFirstBufferBytes);
}

PeerConnection::~PeerConnection() = default;

void PeerConnection::Start(std::string_view received) {
  end_ = received.copy(in_.data(), in_.size());
  deadline_.expires_after(absl::ToChronoNanoseconds(limits_.handshake_timeout));
  deadline_.async_wait([self = shared_from_this()](const asio::error_code& error) {
    if (error || !self->open_ || self->established_) return;
    self->Fail(absl::DeadlineExceededError(
        absl::StrCat("the handshake timed out after ", absl::FormatDuration(self->limits_.handshake_timeout))));
  });
  Read();
}

void PeerConnection::Establish() {
  established_ = true;
  deadline_.cancel();
  KeepAlive();
}

void PeerConnection::KeepAlive() {
  keep_alive_.expires_after(absl::ToChronoNanoseconds(limits_.keep_alive_interval));
  keep_alive_.async_wait([self = shared_from_this()](const asio::error_code& error) {
    if (error || !self->open_) return;
    if (++self->silent_intervals_ > self->limits_.silent_intervals_max) {
      const absl::Duration silence = self->limits_.keep_alive_interval * self->limits_.silent_intervals_max;
      return self->Fail(absl::DeadlineExceededError(absl::StrCat("received nothing for ", absl::FormatDuration(silence),
                                                                 "; the peer is stalled or unreachable")));
    }
    if (!std::exchange(self->sent_in_interval_, false)) {
      EncodeEmpty(FrameKind::kKeepAlive, self->lane(Lane::kUrgent));
      self->Flush();
      self->sent_in_interval_ = false;
    }
    self->KeepAlive();
  });
}

void PeerConnection::Read() {
  stream_->AsyncRead({in_.data() + end_, in_.size() - end_},
                     [self = shared_from_this()](net::IoResult result) { self->OnRead(result); });
}

void PeerConnection::OnRead(net::IoResult result) {
  if (!open_ || draining_) return;
  // With TLS 1.3 the first read tells a client that its certificate was refused.
  if (tls::IsTlsError(result.error)) return Fail(absl::UnauthenticatedError(result.error.message()));
  if (result.error) return Fail(net::StreamErrorToStatus(result.error));
  silent_intervals_ = 0;
  end_ += result.bytes;
  Parse();
  if (open_ && !draining_) Read();
}

void PeerConnection::FailOnTlsRecord() {
  const std::string_view alert = tls::kHandshakeAlert;
  if (writing_.empty()) stream_->Write({&alert, 1});
  Fail(absl::UnauthenticatedError(
      "the other side uses TLS, but this server uses plaintext; compare their sslQuorum and portUnification"));
}

void PeerConnection::Parse() {
  if (!established_ && IsTlsRecord({in_.data(), end_})) return FailOnTlsRecord();
  while (open_ && !draining_) {
    size_t limit = established_ ? kMaxFrameBytes : kMaxHandshakeFrameBytes;
    absl::StatusOr<Frame> frame = ReadFrame(std::string_view(in_).substr(begin_, end_ - begin_), limit);
    if (!frame.ok()) return Fail(frame.status());
    if (frame->bytes == 0) return MakeRoom(frame->needed);
    begin_ += frame->bytes;
    owner_->OnFrame(this, *frame);
  }
}

// Grows with what has come, not with what a frame's header claims.
void PeerConnection::MakeRoom(size_t needed) {
  if (begin_ > 0) {
    std::memmove(in_.data(), in_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  if (end_ == 0 && in_.size() > kKeptBufferBytes && needed <= kFirstBufferBytes) {
    in_ = std::string(kFirstBufferBytes, '\0');
  } else if (end_ == in_.size()) {
    in_.resize(std::min(needed, 2 * in_.size()));
  }
}

size_t PeerConnection::queued_bytes() const {
  size_t bytes = writing_bytes_;
  for (const FrameQueue& lane : lanes_) bytes += lane.bytes();
  return bytes;
}

void PeerConnection::Flush() {
  while (open_ && writing_.empty()) {
    for (size_t i = 0; i < kLanes; ++i) {
      size_t bound = i == 0 ? kUrgentWriteBytes : kBulkWriteBytes;
      if (writing_bytes_ < bound) writing_bytes_ += lanes_[i].TakeInto(&writing_, bound - writing_bytes_);
    }
    if (writing_.empty()) {
      // What the peer sent meanwhile is not read: a close with it unread would reset the connection and lose our last
      // words.
      if (draining_) stream_->ShutdownWrite();
      return;
    }
    sent_in_interval_ = true;
    writing_views_.clear();
    for (const FrameQueue::Piece& piece : writing_) writing_views_.push_back(piece.view());
    // Most writes complete at once, and then need no further loop iteration.
    const net::IoResult result = stream_->Write(writing_views_);
    if (result.error) return FailLater(net::StreamErrorToStatus(result.error));
    if (result.bytes < writing_bytes_) {
      return stream_->AsyncWriteAll(SkipBytes(absl::MakeSpan(writing_views_), result.bytes),
                                    [self = shared_from_this()](std::error_code error) { self->OnWritten(error); });
    }
    writing_.clear();
    writing_bytes_ = 0;
  }
}

void PeerConnection::OnWritten(std::error_code error) {
  writing_.clear();
  writing_bytes_ = 0;
  if (!open_) return;
  if (error) return Fail(net::StreamErrorToStatus(error));
  Flush();
}

void PeerConnection::CloseAfterFlush() {
  owner_ = nullptr;
  draining_ = true;
  // The peer closes when it has read the reason; if it does not, the handle goes at a deadline.
  deadline_.expires_after(absl::ToChronoNanoseconds(std::min(limits_.handshake_timeout, absl::Seconds(1))));
  deadline_.async_wait([self = shared_from_this()](const asio::error_code&) { self->Close(); });
  Flush();
}

void PeerConnection::Close() {
  if (!std::exchange(open_, false)) return;
  owner_ = nullptr;
  stream_->Close();
  deadline_.cancel();
  keep_alive_.cancel();
  for (FrameQueue& lane : lanes_) lane = FrameQueue();
}

void PeerConnection::Fail(const absl::Status& why) {
  if (!open_) return;
  Owner* owner = owner_;
  Close();
  if (owner != nullptr) owner->OnClosed(this, why);
}

void PeerConnection::FailLater(absl::Status why) {
  if (std::exchange(failing_, true)) return;
  asio::post(deadline_.get_executor(), [self = shared_from_this(), why = std::move(why)] { self->Fail(why); });
}

}  // namespace synod::transport
