#include "coordinator/server/grpc_relays.h"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <asio/local/stream_protocol.hpp>
#include <cerrno>
#include <string_view>
#include <utility>

#include "absl/strings/str_format.h"
#include "coordinator/base/system_random.h"

namespace synod::server {

// Each direction has one wait pending, for its source or, while it holds unwritten bytes, for its destination. Each
// wait holds a reference. A closed relay no longer uses its owner.
class GrpcRelays::Relay : public std::enable_shared_from_this<Relay> {
 public:
  using Local = asio::local::stream_protocol::socket;

  Relay(GrpcRelays* owner, std::string name, std::unique_ptr<net::ByteStream> client, Local local)
      : owner_(owner), name_(std::move(name)), client_(std::move(client)), local_(std::move(local)) {}

  void Start() {
    client_->WaitReadable([self = shared_from_this()] { self->ToGrpc(); });
    local_.async_wait(Local::wait_read, [self = shared_from_this()](asio::error_code) { self->ToClient(); });
    // gRPC has closed its end. A client that does not read the rest must not keep the connection.
    local_.async_wait(Local::wait_error, [self = shared_from_this()](asio::error_code) {
      if (self->closed_) return;
      self->owner_->loop_->PostAfter(kLinger, [weak = self->weak_from_this()] {
        if (const std::shared_ptr<Relay> relay = weak.lock()) relay->Close();
      });
    });
  }

  // The caller holds a reference.
  void Close() {
    if (std::exchange(closed_, true)) return;
    client_->Close();
    asio::error_code ignored;
    local_.close(ignored);
    owner_->grpc_->ForgetRelay(name_);
    owner_->relays_.erase(name_);
  }

 private:
  static constexpr absl::Duration kLinger = absl::Seconds(10);

  void ToGrpc() {
    if (closed_) return;
    std::string_view bytes = for_grpc_;
    if (bytes.empty()) {
      const net::IoResult read = client_->Read(absl::MakeSpan(owner_->buffer_));
      if (read.error) return Close();
      bytes = {owner_->buffer_.data(), read.bytes};
    }
    if (!bytes.empty()) {
      asio::error_code error;
      const size_t written = local_.write_some(asio::buffer(bytes.data(), bytes.size()), error);
      // If gRPC has closed, the bytes are dropped, and the other direction still delivers its last words.
      Keep(error && error != asio::error::would_block ? "" : bytes.substr(written), &for_grpc_);
    }
    if (for_grpc_.empty()) return client_->WaitReadable([self = shared_from_this()] { self->ToGrpc(); });
    local_.async_wait(Local::wait_write, [self = shared_from_this()](asio::error_code) { self->ToGrpc(); });
  }

  void ToClient() {
    if (closed_) return;
    std::string_view bytes = for_client_;
    if (bytes.empty()) {
      asio::error_code error;
      bytes = {owner_->buffer_.data(), local_.read_some(asio::buffer(owner_->buffer_), error)};
      if (error && error != asio::error::would_block) return CloseGracefully();
    }
    if (!bytes.empty()) {
      const net::IoResult written = client_->Write({&bytes, 1});
      if (written.error) return Close();
      Keep(bytes.substr(written.bytes), &for_client_);
    }
    if (!for_client_.empty()) return client_->WaitWritable([self = shared_from_this()] { self->ToClient(); });
    local_.async_wait(Local::wait_read, [self = shared_from_this()](asio::error_code) { self->ToClient(); });
  }

  // Closing a socket with unread input resets the connection, and the client might lose the last messages.
  void CloseGracefully() {
    client_->ShutdownWrite();
    client_->Read(absl::MakeSpan(owner_->buffer_));
    Close();
  }

  // `rest` may point into `held`. An assignment would keep the capacity.
  static void Keep(std::string_view rest, std::string* held) { std::string(rest).swap(*held); }

  GrpcRelays* const owner_;
  const std::string name_;
  const std::unique_ptr<net::ByteStream> client_;
  Local local_;
  std::string for_grpc_;
  std::string for_client_;
  bool closed_ = false;
};

GrpcRelays::~GrpcRelays() {
  while (!relays_.empty()) std::shared_ptr(relays_.begin()->second)->Close();
}

absl::Status GrpcRelays::Add(net::SecuredStream client) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return absl::ErrnoToStatus(errno, "cannot create a socket pair");
  // gRPC reports this name as the peer of each call. It is never used twice, so a late call cannot be taken for another
  // client's. The socket does not listen, so the name lets nobody connect.
  const std::string name = absl::StrFormat("synod-tls-%016x%016x", SystemRandom(), SystemRandom());
  Relay::Local local(loop_->context());
  asio::error_code error;
  local.assign(asio::local::stream_protocol(), ends[0], error);
  if (error) close(ends[0]);
  if (!error) local.non_blocking(true, error);
  if (!error) local.bind(std::string(1, '\0') + name, error);
  if (error) {
    close(ends[1]);
    return absl::ErrnoToStatus(error.value(), "cannot set up a socket pair");
  }
  const asio::ip::tcp::endpoint peer = client.stream->peer();
  grpc_->TakeRelay(ends[1], name, {peer.address().to_string(), peer.port(), client.peer ? client.peer->subject : ""});
  const auto relay = std::make_shared<Relay>(this, name, std::move(client.stream), std::move(local));
  relays_.emplace(name, relay);
  relay->Start();
  return absl::OkStatus();
}

}  // namespace synod::server
