#include "broker/peers/link.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/model/receive_buffer.h"
#include "broker/protocol/headers.h"
#include "coordinator/runtime/net/frame_source.h"
#include "coordinator/runtime/net/tcp_stream.h"

namespace synod::broker::peers {
namespace {

constexpr size_t kFirstBufferBytes = 64 << 10;
constexpr size_t kKeptBufferBytes = 2 << 20;  // one that grew beyond is given back when answers are small again
constexpr int kSmallAnswersInARow = 16;       // a busy follower gets some between the large ones
constexpr size_t kMaxAnswerBytes = 256 << 20;
constexpr int kLargeAnswersMax = 2;
constexpr double kRenewAt = 0.8;  // of the lifetime of a SASL session

}  // namespace

Link::Link(const Parts& parts, PeerFetches::Address address, Observer observer)
    : parts_(parts),
      deadline_(parts.loop->context()),
      address_(std::move(address)),
      observer_(std::move(observer)),
      in_(new char[kFirstBufferBytes]),
      in_size_(kFirstBufferBytes) {}

void Link::Ask(PeerFetches::Encode encode, absl::Duration timeout, Take done) {
  out_.clear();
  encode(++correlation_id_, &out_);
  take_ = std::move(done);
  deadline_.expires_after(absl::ToChronoNanoseconds(timeout));
  deadline_.async_wait([self = shared_from_this(), turn = ++turn_, timeout](const asio::error_code& error) {
    if (error || turn != self->turn_) return;
    self->Fail(absl::DeadlineExceededError(absl::StrCat("no response within ", absl::FormatDuration(timeout))));
  });
  stream_ != nullptr ? Proceed() : Connect(timeout);
}

void Link::Connect(absl::Duration timeout) {
  auto connected = [self = shared_from_this()](absl::StatusOr<std::unique_ptr<net::ByteStream>> stream) {
    if (self->closed_) return;
    if (!stream.ok()) return self->Fail(absl::UnavailableError(stream.status().message()));
    self->Secure(*std::move(stream));
  };
  net::ConnectTcp(&parts_.loop->context(), parts_.resolver, address_.host, address_.port, timeout,
                  std::move(connected));
}

void Link::Secure(std::unique_ptr<net::ByteStream> plain) {
  if (parts_.handshaker == nullptr) {
    stream_ = parts_.io_threads->Offload(std::move(plain));
    return Proceed();
  }
  auto secured = [self = shared_from_this()](absl::StatusOr<net::SecuredStream> result) {
    if (self->closed_) return;
    if (!result.ok()) return self->Fail(absl::UnavailableError(result.status().message()));
    self->stream_ = self->parts_.io_threads->Offload(std::move(result->stream));
    self->Proceed();
  };
  parts_.handshaker->Connect(std::move(plain), address_.host, parts_.security->tls, std::move(secured));
}

void Link::Proceed() {
  if (parts_.security->sasl == nullptr || std::chrono::steady_clock::now() < login_due_) return Send(out_);
  login_began_ = std::chrono::steady_clock::now();
  login_.emplace(parts_.security->mechanism, parts_.security->sasl->Begin(address_.host));
  ContinueLogin(login_->Begin());
}

void Link::ContinueLogin(SaslLogin::Action action) {
  switch (action.kind) {
    case SaslLogin::Action::Kind::kSend:
      login_frame_ = std::move(action.bytes);
      return Send(login_frame_);
    case SaslLogin::Action::Kind::kEvaluate: {
      auto evaluated = [loop = parts_.loop, link = weak_from_this()](auth::Step step) {
        loop->Post([link, step = std::move(step)] {
          const std::shared_ptr<Link> self = link.lock();
          if (self != nullptr && !self->closed_) self->ContinueLogin(self->login_->Evaluated(step));
        });
      };
      if (parts_.runner->Run(login_->exchange(), std::move(action.bytes), std::move(evaluated))) return;
      return Fail(absl::UnavailableError("too many logins to other brokers are in progress"));
    }
    case SaslLogin::Action::Kind::kSucceeded:
      login_due_ = std::chrono::steady_clock::time_point::max();
      if (const auto lifetime = login_->lifetime())
        login_due_ = login_began_ + absl::ToChronoNanoseconds(*lifetime * kRenewAt);
      login_.reset();
      login_frame_.clear();
      return Send(out_);
    case SaslLogin::Action::Kind::kFailed:
      return Fail(absl::UnavailableError(action.bytes));
  }
}

void Link::Send(std::string_view frame) {
  unsent_ = frame;
  stream_->AsyncWriteAll({&unsent_, 1}, [self = shared_from_this()](std::error_code error) {
    if (self->closed_) return;
    if (error) return self->Fail(net::StreamErrorToStatus(error));
    self->AwaitAnswer();
  });
}

void Link::AwaitAnswer() {
  in_used_ = 0;
  auto* const source = dynamic_cast<net::FrameSource*>(stream_.get());
  if (source == nullptr) return Read(in_size_);  // most answers are small, and come whole with the first read
  stream_->WaitReadable([self = shared_from_this(), source] {
    const net::WholeFrame frame = source->TakeFrame();
    if (frame.bytes == nullptr) return self->OnRead(self->stream_->Read({self->in_.get(), self->in_size_}));
    const std::string_view whole(frame.bytes.get(), frame.size);
    ReceiveBuffer buffer({frame.bytes, whole}, kWholeAnswerBytesMax);
    self->OnAnswer(whole, &buffer);
  });
}

void Link::Read(size_t end) {
  stream_->AsyncRead({in_.get() + in_used_, end - in_used_},
                     [self = shared_from_this()](net::IoResult result) { self->OnRead(result); });
}

void Link::OnRead(net::IoResult result) {
  if (closed_) return;
  if (result.error) return Fail(net::StreamErrorToStatus(result.error));
  in_used_ += result.bytes;
  if (in_used_ < protocol::kFrameSizeBytes) return Read(in_size_);
  const int64_t size = protocol::FrameSize({in_.get(), in_used_});
  const size_t whole = protocol::kFrameSizeBytes + static_cast<size_t>(std::max<int64_t>(size, 0));
  if (size < 0 || whole > kMaxAnswerBytes || in_used_ > whole) {
    return Fail(absl::DataLossError(
        absl::StrCat("invalid response size ", size,
                     "; check advertised.listeners of that broker, and the protocol of its listener")));
  }
  if (whole > kWholeAnswerBytesMax && large_answer_ == nullptr) {
    if (parts_.large_answers.use_count() > kLargeAnswersMax)
      return Fail(absl::UnavailableError(absl::StrCat("no room for a third large response, of ", size, " bytes")));
    large_answer_ = parts_.large_answers.lock();
  }
  if (whole > in_size_) {
    in_size_ = std::bit_ceil(whole);  // pages that are never used cost nothing
    std::unique_ptr<char[]> larger(new char[in_size_]);
    std::memcpy(larger.get(), in_.get(), in_used_);
    in_ = std::move(larger);
  }
  if (in_used_ < whole) return Read(whole);
  ReceiveBuffer buffer({in_, {in_.get(), in_size_}});
  OnAnswer({in_.get(), whole}, &buffer);
  small_answers_ = whole <= kFirstBufferBytes ? std::min(small_answers_ + 1, kSmallAnswersInARow) : 0;
  const bool was_limited = std::exchange(large_answer_, nullptr) != nullptr;
  if (was_limited || buffer.shared() || (in_size_ > kKeptBufferBytes && small_answers_ == kSmallAnswersInARow)) {
    in_.reset(new char[kFirstBufferBytes]);
    in_size_ = kFirstBufferBytes;
  }
}

void Link::OnAnswer(std::string_view whole, ReceiveBuffer* buffer) {
  const std::string_view frame = whole.substr(protocol::kFrameSizeBytes);
  if (login_) return ContinueLogin(login_->Received(frame));
  if (protocol::CorrelationIdOf(frame) != correlation_id_) {
    return Fail(absl::DataLossError("the correlation id of the response does not match the request"));
  }
  ++turn_;
  deadline_.cancel();
  std::exchange(take_, nullptr)(frame, buffer);
  if (!closed_ && !std::exchange(answered_, true)) observer_(absl::OkStatus());
}

void Link::Fail(absl::Status status) {
  Take take = std::exchange(take_, nullptr);
  Close();
  observer_(status);
  if (take) take(std::move(status), nullptr);
}

void Link::Close() {
  if (std::exchange(closed_, true)) return;
  ++turn_;
  take_ = nullptr;
  large_answer_ = nullptr;
  if (stream_ != nullptr) stream_->Close();
  deadline_.cancel();
}

}  // namespace synod::broker::peers
