#include "coordinator/runtime/net/tcp_stream.h"

#include <netinet/tcp.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <asio/connect.hpp>
#include <asio/steady_timer.hpp>
#include <asio/write.hpp>
#include <cerrno>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/runtime/net/file_sender.h"

namespace synod::net {
namespace {

using asio::ip::tcp;

IoResult ToIoResult(size_t bytes, const asio::error_code& error) {
  return error == asio::error::would_block ? IoResult{} : IoResult{bytes, error};
}

// Asio's default completion condition splits a write into system calls of 64 KiB.
size_t UnlimitedWriteSize(const asio::error_code& error, size_t) { return error ? 0 : SIZE_MAX / 2; }

class TcpStream final : public ByteStream, public FileSender {
 public:
  TcpStream(tcp::socket socket, tcp::endpoint peer) : socket_(std::move(socket)), peer_(std::move(peer)) {}

  asio::error_code Configure(TcpOptions options) {
    asio::error_code error;
    socket_.non_blocking(true, error);
    if (!error) socket_.set_option(tcp::no_delay(true), error);
    if (!error && options.keep_alive) socket_.set_option(tcp::socket::keep_alive(true), error);
    return error;
  }

  IoResult Read(absl::Span<char> buffer) override {
    asio::error_code error;
    const size_t bytes = socket_.receive(asio::buffer(buffer.data(), buffer.size()), 0, error);
    return ToIoResult(bytes, error);
  }

  IoResult Write(absl::Span<const std::string_view> pieces) override {
    if (pieces.size() == 1) return Send(ToBuffer(pieces.front()));
    pieces = pieces.subspan(0, kMaxWritePieces);
    std::array<asio::const_buffer, kMaxWritePieces> buffers;
    std::transform(pieces.begin(), pieces.end(), buffers.begin(), ToBuffer);
    return Send(absl::MakeConstSpan(buffers.data(), pieces.size()));
  }

  void WaitReadable(ReadyCallback ready) override { Wait(tcp::socket::wait_read, std::move(ready)); }
  void WaitWritable(ReadyCallback ready) override { Wait(tcp::socket::wait_write, std::move(ready)); }

  // Asio tries these operations at once and then relies on edge-triggered events, while each Wait costs an epoll_ctl.
  void AsyncRead(absl::Span<char> buffer, ReadCallback done) override {
    socket_.async_read_some(asio::buffer(buffer.data(), buffer.size()),
                            [done = std::move(done)](const asio::error_code& error, size_t bytes) mutable {
                              done(IoResult{bytes, error});
                            });
  }

  void AsyncWriteAll(absl::Span<std::string_view> pieces, WriteCallback done) override {
    auto handler = [done = std::move(done)](const asio::error_code& error, size_t) mutable { done(error); };
    if (pieces.size() == 1) {
      asio::async_write(socket_, ToBuffer(pieces.front()), UnlimitedWriteSize, std::move(handler));
    } else {
      std::vector<asio::const_buffer> buffers(pieces.size());
      std::transform(pieces.begin(), pieces.end(), buffers.begin(), ToBuffer);
      asio::async_write(socket_, buffers, UnlimitedWriteSize, std::move(handler));
    }
  }

  IoResult SendFile(FileRange range) override {
    auto offset = static_cast<off_t>(range.position);
    const ssize_t sent = sendfile(socket_.native_handle(), range.descriptor, &offset, range.size);
    if (sent > 0) return {static_cast<size_t>(sent), {}};
    if (sent == 0) return {0, std::make_error_code(std::errc::io_error)};  // the file is too short
    if (errno == EAGAIN || errno == EINTR) return {};
    return {0, std::error_code(errno, std::system_category())};
  }

  void SetCorked(bool corked) override {
    const int value = corked ? 1 : 0;
    (void)setsockopt(socket_.native_handle(), IPPROTO_TCP, TCP_CORK, &value, sizeof value);
  }

  void ShutdownWrite() override {
    asio::error_code ignored;
    socket_.shutdown(tcp::socket::shutdown_send, ignored);
  }

  void Close() override {
    asio::error_code ignored;
    socket_.close(ignored);
  }

  std::optional<int> ReleaseSocket() override {
    asio::error_code error;
    const int descriptor = socket_.release(error);
    return error ? std::nullopt : std::optional(descriptor);
  }

  // If the other loop cannot take the socket, the stream is closed.
  bool MoveTo(process::Loop* loop) override {
    asio::error_code error;
    const tcp::endpoint local = socket_.local_endpoint(error);
    const std::optional<int> descriptor = error ? std::nullopt : ReleaseSocket();
    if (!descriptor.has_value()) return false;
    socket_ = tcp::socket(loop->context());
    socket_.assign(local.protocol(), *descriptor, error);
    if (error) close(*descriptor);
    socket_.non_blocking(true, error);
    return true;
  }

  tcp::endpoint peer() const override { return peer_; }
  int descriptor() { return socket_.native_handle(); }

 private:
  static asio::const_buffer ToBuffer(std::string_view piece) { return {piece.data(), piece.size()}; }

  template <typename Buffers>
  IoResult Send(const Buffers& buffers) {
    asio::error_code error;
    const size_t bytes = socket_.send(buffers, 0, error);
    return ToIoResult(bytes, error);
  }

  void Wait(tcp::socket::wait_type direction, ReadyCallback ready) {
    socket_.async_wait(direction, [ready = std::move(ready)](const asio::error_code&) mutable { ready(); });
  }

  tcp::socket socket_;
  const tcp::endpoint peer_;
};

// Kept alive by its pending operations. `done_` is null once the attempt has ended.
class ConnectAttempt : public std::enable_shared_from_this<ConnectAttempt> {
 public:
  ConnectAttempt(asio::io_context* context, ConnectCallback done)
      : socket_(*context), timer_(*context), done_(std::move(done)) {}

  void Start(const absl::StatusOr<process::NameResolver::Endpoints>& endpoints, absl::Duration timeout) {
    if (!endpoints.ok()) return Finish(endpoints.status());
    timer_.expires_after(absl::ToChronoNanoseconds(timeout));
    timer_.async_wait([self = shared_from_this(), timeout](const asio::error_code& error) {
      if (error || !self->done_) return;
      asio::error_code ignored;
      self->socket_.close(ignored);
      self->Finish(
          absl::DeadlineExceededError(absl::StrCat("connecting timed out after ", absl::FormatDuration(timeout))));
    });
    asio::async_connect(socket_, *endpoints,
                        [self = shared_from_this()](const asio::error_code& error, const tcp::endpoint& peer) {
                          if (self->done_) self->OnConnect(error, peer);
                        });
  }

 private:
  void OnConnect(asio::error_code error, const tcp::endpoint& peer) {
    if (error) return Finish(StreamErrorToStatus(error));
    auto stream = std::make_unique<TcpStream>(std::move(socket_), peer);
    error = stream->Configure({});
    if (error) return Finish(StreamErrorToStatus(error));
    Finish(std::unique_ptr<ByteStream>(std::move(stream)));
  }

  void Finish(absl::StatusOr<std::unique_ptr<ByteStream>> result) {
    timer_.cancel();
    std::exchange(done_, nullptr)(std::move(result));
  }

  tcp::socket socket_;
  asio::steady_timer timer_;
  ConnectCallback done_;
};

}  // namespace

std::unique_ptr<ByteStream> MakeTcpStream(asio::io_context* context, AcceptedSocket socket, TcpOptions options) {
  tcp::socket registered(*context);
  asio::error_code error;
  registered.assign(socket.protocol(), socket.descriptor(), error);
  if (error) return nullptr;
  socket.Release();
  auto stream = std::make_unique<TcpStream>(std::move(registered), socket.peer());
  if (stream->Configure(options)) return nullptr;
  return stream;
}

int DescriptorOfTcpStream(ByteStream* stream) { return static_cast<TcpStream*>(stream)->descriptor(); }

void ConnectTcp(asio::io_context* context, process::NameResolver* resolver, const std::string& host, uint16_t port,
                absl::Duration timeout, ConnectCallback done) {
  auto attempt = std::make_shared<ConnectAttempt>(context, std::move(done));
  resolver->Resolve(host, port, timeout,
                    [attempt, timeout](const absl::StatusOr<process::NameResolver::Endpoints>& endpoints) {
                      attempt->Start(endpoints, timeout);
                    });
}

}  // namespace synod::net
