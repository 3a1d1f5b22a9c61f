#include "coordinator/raft/transport/probe.h"

#include <array>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/raft/transport/dialer.h"
#include "coordinator/raft/transport/lineage_frames.h"
#include "coordinator/raft/transport/peer_security.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/tls/connection.h"

namespace synod::transport {
namespace {

// Makes the asynchronous calls of one connection one at a time, and waits for each.
class BlockingConnection {
 public:
  BlockingConnection(absl::Duration timeout, const std::shared_ptr<tls::Context>& tls)
      : timeout_(timeout), security_(&loop_, {.context = tls, .dial_with_tls = tls != nullptr}, timeout) {}

  absl::Status Connect(const std::string& address) {
    Dial(&loop_.context(), &resolver_, address, timeout_,
         [this](absl::StatusOr<std::unique_ptr<net::ByteStream>> stream) {
           result_ = stream.status();
           if (stream.ok()) stream_ = *std::move(stream);
         });
    SYNOD_RETURN_IF_ERROR(Wait(3 * timeout_));
    security_.Connect(std::move(stream_), address, [this](absl::StatusOr<PeerLink> link) {
      result_ = link.status();
      if (link.ok()) stream_ = std::move(link->stream);
    });
    return Wait(2 * timeout_);
  }

  absl::Status Write(std::string_view bytes) {
    writing_ = bytes;
    stream_->AsyncWriteAll(absl::MakeSpan(&writing_, 1), [this](std::error_code error) { Done(error); });
    return Wait(timeout_);
  }

  // Appends at least one byte to received().
  absl::Status Read() {
    stream_->AsyncRead(absl::MakeSpan(buffer_), [this](net::IoResult read) {
      received_.append(buffer_.data(), read.bytes);
      Done(read.error);
    });
    return Wait(timeout_);
  }
  const std::string& received() const { return received_; }

 private:
  void Done(std::error_code error) {
    result_ = error ? net::StreamErrorToStatus(error) : absl::OkStatus();
    if (tls::IsTlsError(error)) result_ = absl::UnauthenticatedError(error.message());
  }

  absl::Status Wait(absl::Duration timeout) {
    while (!result_) {
      if (loop_.context().run_one_for(absl::ToChronoNanoseconds(timeout)) == 0)
        return absl::DeadlineExceededError(absl::StrCat("no answer within ", absl::FormatDuration(timeout)));
    }
    return *std::exchange(result_, std::nullopt);
  }

  const absl::Duration timeout_;
  process::Loop loop_;
  process::NameResolver resolver_{&loop_.context()};
  PeerSecurity security_;
  std::unique_ptr<net::ByteStream> stream_;
  std::optional<absl::Status> result_;  // of the call in progress
  std::string_view writing_;
  std::array<char, 4096> buffer_{};
  std::string received_;
};

// Sends the frames, and returns the kind and the payload of the first frame of the answer.
absl::StatusOr<std::pair<FrameKind, std::string>> ExchangeFrames(const std::string& address, FrameQueue frames,
                                                                 absl::Duration timeout,
                                                                 const std::shared_ptr<tls::Context>& tls = nullptr) {
  std::vector<FrameQueue::Piece> pieces;
  frames.TakeInto(&pieces, kMaxHandshakeFrameBytes);
  std::string request;
  for (const FrameQueue::Piece& piece : pieces) request.append(piece.view());
  const auto complete = [](std::string_view bytes) {
    const absl::StatusOr<Frame> frame = ReadFrame(bytes, kMaxHandshakeFrameBytes);
    return !frame.ok() || frame->bytes != 0;
  };
  SYNOD_ASSIGN_OR_RETURN(const std::string answer, Exchange(address, request, complete, timeout, tls));
  if (IsTlsRecord(answer)) return absl::UnauthenticatedError("it requires TLS, but sslQuorum is not true in this file");
  SYNOD_ASSIGN_OR_RETURN(const Frame frame, ReadFrame(answer, kMaxHandshakeFrameBytes));
  if (frame.bytes == 0) return absl::UnavailableError("the connection was closed in the middle of the answer");
  return std::pair(frame.kind, std::string(frame.payload));
}

// A server answers a hello with its own, and does nothing more until the handshake is completed, which it never is.
EnsembleId EnsembleByHello(const std::string& address, ServerId self, ServerId peer, absl::Duration timeout) {
  Handshake handshake;
  handshake.hello.identity = {self, StorageId(1)};
  handshake.hello.empty = false;
  handshake.to = peer;
  FrameQueue request;
  EncodeHandshake(handshake, &request);
  const auto answer = ExchangeFrames(address, std::move(request), timeout);
  if (!answer.ok() || answer->first != FrameKind::kHello) return EnsembleId(0);
  const absl::StatusOr<Handshake> theirs = DecodeHandshake(answer->second);
  return theirs.ok() ? theirs->hello.ensemble : EnsembleId(0);
}

}  // namespace

absl::StatusOr<std::string> Exchange(const std::string& address, std::string_view request,
                                     const std::function<bool(std::string_view)>& complete, absl::Duration timeout,
                                     const std::shared_ptr<tls::Context>& tls) {
  BlockingConnection connection(timeout, tls);
  SYNOD_RETURN_IF_ERROR(connection.Connect(address));
  SYNOD_RETURN_IF_ERROR(connection.Write(request));
  while (connection.received().size() < kMaxHandshakeFrameBytes && !complete(connection.received())) {
    const absl::Status read = connection.Read();
    if (absl::IsUnavailable(read) && !connection.received().empty()) break;
    SYNOD_RETURN_IF_ERROR(read);
  }
  return connection.received();
}

absl::StatusOr<ProbeResult> Probe(const std::string& address, ServerId self, ServerId peer, absl::Duration timeout,
                                  const std::shared_ptr<tls::Context>& tls) {
  FrameQueue request;
  EncodeEmpty(FrameKind::kProbe, &request);
  auto exchanged = ExchangeFrames(address, request, timeout, tls);
  // A release without TLS closes the connection without a word. Its answer in plaintext shows only that it is running.
  if (tls != nullptr && absl::IsUnavailable(exchanged.status()) && ExchangeFrames(address, request, timeout).ok())
    return absl::UnauthenticatedError("it uses plaintext, but this file has sslQuorum=true");
  SYNOD_ASSIGN_OR_RETURN(const auto answer, std::move(exchanged));
  if (tls != nullptr && answer.first != FrameKind::kProbe)
    return absl::UnauthenticatedError("it refused the probe: " + DecodeRefused(answer.second));
  ProbeResult result;
  if (answer.first == FrameKind::kProbe) {
    SYNOD_ASSIGN_OR_RETURN(result.reply, DecodeProbeReply(answer.second));
  } else {
    result.earlier_release = true;
    result.reply.ensemble = EnsembleByHello(address, self, peer, timeout);
  }
  return result;
}

}  // namespace synod::transport
