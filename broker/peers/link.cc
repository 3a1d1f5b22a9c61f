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
constexpr int kSlowAnswersMax = 32;
// Nothing is read until these are written, so the sockets' buffers must hold them.
constexpr size_t kPipelinedBytes = 64 << 10;
constexpr std::chrono::seconds kRecentUse{1}, kForgottenAfter{60};
constexpr double kRenewAt = 0.8;  // of the lifetime of a SASL session

}  // namespace

Link::Link(const Parts& parts, PeerFetches::Address address, Observer observer)
    : parts_(parts),
      deadline_(parts.loop->context()),
      address_(std::move(address)),
      observer_(std::move(observer)),
      in_(new char[kFirstBufferBytes]),
      in_size_(kFirstBufferBytes) {}

bool Link::Neglected() const {
  const auto unused = std::chrono::steady_clock::now() - answered_at_;
  return idle() && unused > kRecentUse && (unused > kForgottenAfter || !Established());
}

bool Link::Receives() const {
  return !takes_.empty() && !login_ && State().received >= received_before_ + kTcpProgressBytesMin;
}

void Link::Ask(PeerFetches::Encode encode, absl::Duration timeout, bool pipelined, Take done) {
  if (!idle()) return encode(++correlation_id_, &queued_.emplace_back(Queued{"", std::move(done)}).frame);
  out_.clear();
  encode(++correlation_id_, &out_);
  takes_.push_back(std::move(done));
  timeout_ = timeout;
  pipelines_ = pipelined;
  BeginWait();
  stream_ != nullptr ? Proceed() : Connect();
}

void Link::BeginWait() {
  const TcpState state = State();
  received_before_ = state.received;
  WatchTraffic(state.traffic());
}

void Link::WatchTraffic(uint64_t before) {
  deadline_.expires_after(absl::ToChronoNanoseconds(timeout_));
  deadline_.async_wait([this, self = shared_from_this(), turn = ++turn_, before](const asio::error_code& error) {
    if (error || turn != turn_) return;
    const uint64_t traffic = State().traffic();
    if (traffic < before + kTcpProgressBytesMin) {
      return Fail(absl::DeadlineExceededError(absl::StrCat(
          Receives() ? "the response has stalled for " : "no response within ", absl::FormatDuration(timeout_))));
    }
    if (parts_.limits != nullptr && slow_answer_ == nullptr) {
      if (parts_.limits->slow_answers.use_count() > kSlowAnswersMax) {
        return Fail(absl::UnavailableError(absl::StrCat("over ", kSlowAnswersMax, " responses take longer than ",
                                                        absl::FormatDuration(timeout_), "; check the line")));
      }
      slow_answer_ = parts_.limits->slow_answers;
    }
    WatchTraffic(traffic);
  });
}

void Link::Connect() {
  auto connected = [self = shared_from_this()](absl::StatusOr<std::unique_ptr<net::ByteStream>> stream) {
    if (self->closed_) return;
    if (!stream.ok()) return self->Fail(absl::UnavailableError(stream.status().message()));
    self->socket_ = net::DescriptorOfTcpStream(stream->get());
    self->Secure(*std::move(stream));
  };
  net::ConnectTcp(&parts_.loop->context(), parts_.resolver, address_.host, address_.port, timeout_,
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
  if (source == nullptr) return Read(FirstRead());  // most answers are small, and come whole with the first read
  stream_->WaitReadable([self = shared_from_this(), source] {
    const net::WholeFrame frame = source->TakeFrame();
    if (frame.bytes == nullptr) return self->OnRead(self->stream_->Read({self->in_.get(), self->FirstRead()}));
    const std::string_view whole(frame.bytes.get(), frame.size);
    ReceiveBuffer buffer({frame.bytes, whole}, kWholeAnswerBytesMax);
    if (self->OnAnswer(whole, &buffer)) self->Continue();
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
  if (in_used_ < protocol::kFrameSizeBytes) return Read(FirstRead());
  const int64_t size = protocol::FrameSize({in_.get(), in_used_});
  const size_t whole = protocol::kFrameSizeBytes + static_cast<size_t>(std::max<int64_t>(size, 0));
  if (size < 0 || whole > kMaxAnswerBytes || in_used_ > whole) {
    return Fail(absl::DataLossError(
        absl::StrCat("invalid response size ", size,
                     "; check advertised.listeners of that broker, and the protocol of its listener")));
  }
  if (whole > kWholeAnswerBytesMax && parts_.limits != nullptr && large_answer_ == nullptr) {
    if (parts_.limits->large_answers.use_count() > kLargeAnswersMax)
      return Fail(absl::UnavailableError(absl::StrCat("no room for a third large response, of ", size, " bytes")));
    large_answer_ = parts_.limits->large_answers;
  }
  if (whole > in_size_) {
    in_size_ = std::bit_ceil(whole);  // pages that are never used cost nothing
    std::unique_ptr<char[]> larger(new char[in_size_]);
    std::memcpy(larger.get(), in_.get(), in_used_);
    in_ = std::move(larger);
  }
  if (in_used_ < whole) return Read(whole);
  ReceiveBuffer buffer({in_, {in_.get(), in_size_}});
  const bool more = OnAnswer({in_.get(), whole}, &buffer);
  small_answers_ = whole <= kFirstBufferBytes ? std::min(small_answers_ + 1, kSmallAnswersInARow) : 0;
  const bool was_limited = std::exchange(large_answer_, nullptr) != nullptr;
  if (was_limited || buffer.shared() || (in_size_ > kKeptBufferBytes && small_answers_ == kSmallAnswersInARow)) {
    in_.reset(new char[kFirstBufferBytes]);
    in_size_ = kFirstBufferBytes;
  }
  if (more) Continue();
}

bool Link::OnAnswer(std::string_view whole, ReceiveBuffer* buffer) {
  const std::string_view frame = whole.substr(protocol::kFrameSizeBytes);
  if (login_) {
    ContinueLogin(login_->Received(frame));
    return false;
  }
  if (protocol::CorrelationIdOf(frame) != ++answered_id_) {
    Fail(absl::DataLossError("the correlation id of the response does not match the request"));
    return false;
  }
  ++turn_;
  deadline_.cancel();
  slow_answer_ = nullptr;
  answered_at_ = std::chrono::steady_clock::now();
  Take take = std::move(takes_.front());
  takes_.pop_front();
  const bool more = !idle();  // otherwise the callback may begin a request itself
  take(frame, buffer);
  if (!closed_ && !std::exchange(answered_, true)) observer_(absl::OkStatus());
  return more && !closed_;
}

void Link::Continue() {
  BeginWait();
  if (!takes_.empty()) return AwaitAnswer();
  out_.clear();
  for (; !queued_.empty() && out_.size() < kPipelinedBytes; queued_.pop_front()) {
    out_ += queued_.front().frame;
    takes_.push_back(std::move(queued_.front().take));
  }
  Proceed();
}

void Link::Fail(absl::Status status) {
  std::deque<Take> takes = std::move(takes_);
  for (Queued& queued : queued_) takes.push_back(std::move(queued.take));
  Close();
  observer_(status);
  for (Take& take : takes) take(status, nullptr);
}

void Link::Close() {
  if (std::exchange(closed_, true)) return;
  ++turn_;
  takes_.clear();
  queued_.clear();
  large_answer_ = slow_answer_ = nullptr;
  socket_ = -1;
  if (stream_ != nullptr) stream_->Close();
  deadline_.cancel();
}

}  // namespace synod::broker::peers
