#include "broker/peers/link.h"

#include <algorithm>
#include <asio/connect.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <cstring>
#include <utility>

#include "broker/protocol/headers.h"

namespace synod::broker::peers {
namespace {

constexpr size_t kFirstBufferBytes = 64 << 10;
constexpr size_t kKeptBufferBytes = 2 << 20;  // one that grew beyond is given back when answers are small again
constexpr size_t kMaxAnswerBytes = 256 << 20;
constexpr size_t kNoLimit = SIZE_MAX / 2;

// asio's own conditions cut everything into system calls of 64 KB.
size_t WriteAll(const asio::error_code& error, size_t) { return error ? 0 : kNoLimit; }
size_t FillBuffer(const asio::error_code& error, size_t) { return error ? 0 : kNoLimit; }

absl::Status Unavailable(const asio::error_code& error) { return absl::UnavailableError(error.message()); }

}  // namespace

Link::Link(asio::io_context* context, process::NameResolver* resolver, PeerFetches::Address address)
    : socket_(*context),
      resolver_(resolver),
      deadline_(*context),
      address_(std::move(address)),
      in_(new char[kFirstBufferBytes]),
      in_size_(kFirstBufferBytes) {}

void Link::Begin(absl::Duration timeout, Take take) {
  take_ = std::move(take);
  deadline_.expires_after(absl::ToChronoNanoseconds(timeout));
  deadline_.async_wait([self = shared_from_this(), turn = ++turn_](const asio::error_code& error) {
    if (!error && turn == self->turn_) self->Fail(absl::DeadlineExceededError("no answer in time"));
  });
  connected_ ? Send() : Connect(timeout);
}

void Link::Connect(absl::Duration timeout) {
  auto connect = [self = shared_from_this()](absl::StatusOr<process::NameResolver::Endpoints> endpoints) {
    if (self->closed_) return;
    if (!endpoints.ok()) return self->Fail(absl::UnavailableError(endpoints.status().message()));
    asio::async_connect(self->socket_, *endpoints, [self](const asio::error_code& error, const auto&) {
      if (self->closed_) return;
      if (error) return self->Fail(Unavailable(error));
      asio::error_code ignored;
      self->socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
      self->connected_ = true;
      self->Send();
    });
  };
  resolver_->Resolve(address_.host, address_.port, timeout, std::move(connect));
}

void Link::Send() {
  asio::async_write(socket_, asio::buffer(out_), WriteAll,
                    [self = shared_from_this()](const asio::error_code& error, size_t) {
                      if (self->closed_) return;
                      if (error) return self->Fail(Unavailable(error));
                      self->ReadBegin();
                    });
}

// Most answers are small, and come whole with the first read.
void Link::ReadBegin() {
  const auto has_size = [](const asio::error_code& error, size_t bytes) {
    return error || bytes >= protocol::kFrameSizeBytes ? 0 : kNoLimit;
  };
  asio::async_read(socket_, asio::buffer(in_.get(), in_size_), has_size,
                   [self = shared_from_this()](const asio::error_code& error, size_t bytes) {
                     if (self->closed_) return;
                     if (error) return self->Fail(Unavailable(error));
                     self->ReadRest(bytes);
                   });
}

void Link::ReadRest(size_t have) {
  const int64_t size = protocol::FrameSize({in_.get(), have});
  const size_t whole = protocol::kFrameSizeBytes + static_cast<size_t>(std::max<int64_t>(size, 0));
  if (size < 0 || whole > kMaxAnswerBytes || have > whole)
    return Fail(absl::DataLossError("not the answer to a fetch"));
  if (have == whole) return OnAnswer(whole);
  if (whole > in_size_) {
    std::unique_ptr<char[]> larger(new char[whole]);
    std::memcpy(larger.get(), in_.get(), have);
    in_ = std::move(larger);
    in_size_ = whole;
  }
  asio::async_read(socket_, asio::buffer(in_.get() + have, whole - have), FillBuffer,
                   [self = shared_from_this(), whole](const asio::error_code& error, size_t) {
                     if (self->closed_) return;
                     if (error) return self->Fail(Unavailable(error));
                     self->OnAnswer(whole);
                   });
}

void Link::OnAnswer(size_t bytes) {
  const std::string_view frame(in_.get() + protocol::kFrameSizeBytes, bytes - protocol::kFrameSizeBytes);
  if (protocol::CorrelationIdOf(frame) != correlation_id_) {
    return Fail(absl::DataLossError("the answer to another request"));
  }
  ++turn_;
  deadline_.cancel();
  Take take = std::exchange(take_, nullptr);
  if (!take(frame)) {
    Close();
    take(absl::DataLossError("not the answer to what was asked"));
    return;
  }
  if (in_size_ > kKeptBufferBytes && bytes <= kFirstBufferBytes) {
    in_.reset(new char[kFirstBufferBytes]);
    in_size_ = kFirstBufferBytes;
  }
}

void Link::Fail(absl::Status status) {
  Take take = std::exchange(take_, nullptr);
  Close();
  if (take) take(std::move(status));
}

void Link::Close() {
  if (std::exchange(closed_, true)) return;
  ++turn_;
  take_ = nullptr;
  asio::error_code ignored;
  socket_.close(ignored);
  deadline_.cancel();
}

}  // namespace synod::broker::peers
