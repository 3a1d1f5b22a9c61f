// A non-blocking, bidirectional stream of bytes: the boundary between a protocol and its transport (TCP, TLS).
#pragma once

#include <asio/ip/tcp.hpp>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/types/span.h"

namespace synod::process {
class Loop;
}  // namespace synod::process

namespace synod::net {

// No bytes and no error means that the operation would block. The end of the input is an error (asio::error::eof).
struct IoResult {
  size_t bytes = 0;
  std::error_code error;

  bool would_block() const { return bytes == 0 && !error; }
};

// Unavailable, with the reason for a stream's error.
absl::Status StreamErrorToStatus(std::error_code error);

// Loop thread only. At most one wait or asynchronous operation may be pending in each direction.
//
// Readiness belongs to the stream, not to its descriptor. A stream with a protocol of its own waits for whatever its
// next Read or Write needs, which may be the opposite direction of the socket, and is readable while it holds decoded
// bytes. Users therefore conclude nothing from a short read or write: they wait, and try again.
//
// A callback runs on the loop, never inside a call to the stream, and possibly after Close. The stream must outlive its
// pending callbacks, so each callback holds a reference to the stream's owner.
class ByteStream {
 public:
  using ReadyCallback = absl::AnyInvocable<void()>;
  using ReadCallback = absl::AnyInvocable<void(IoResult)>;
  using WriteCallback = absl::AnyInvocable<void(std::error_code)>;

  // One Write looks at no more pieces than this.
  static constexpr size_t kMaxWritePieces = 64;

  virtual ~ByteStream() = default;

  // `buffer` is not empty.
  virtual IoResult Read(absl::Span<char> buffer) = 0;
  // Writes a prefix of `pieces`, and counts only bytes that have reached the kernel. The next call must begin with the
  // remaining bytes, which may have moved in memory and may be followed by more.
  virtual IoResult Write(absl::Span<const std::string_view> pieces) = 0;

  // Calls `ready` when a Read (a Write) may make progress or would fail. It may still block.
  virtual void WaitReadable(ReadyCallback ready) = 0;
  virtual void WaitWritable(ReadyCallback ready) = 0;

  // For users that dedicate a buffer to the stream; the memory stays valid until `done` runs. Both are implemented with
  // the four operations above. A stream overrides them only to save system calls.
  //
  // Reads at least one byte, or fails.
  virtual void AsyncRead(absl::Span<char> buffer, ReadCallback done);
  // Writes everything, or fails. May modify the elements of `pieces`.
  virtual void AsyncWriteAll(absl::Span<std::string_view> pieces, WriteCallback done);

  // Ends the output after the bytes written so far. Reading remains possible.
  virtual void ShutdownWrite() = 0;
  // Completes the pending waits. Every later operation fails. Idempotent.
  virtual void Close() = 0;
  // Closes the stream but not its socket, which the caller then owns. Returns nullopt, and changes nothing, if the
  // socket is of no use without the stream's state.
  virtual std::optional<int> ReleaseSocket() { return std::nullopt; }

  // Hands the stream, on which no wait is pending, to another loop. The next call is OnMoved, on that loop. Returns
  // false, and changes nothing, if the stream cannot move.
  virtual bool MoveTo(process::Loop*) { return false; }
  virtual void OnMoved() {}

  // `revoked` is called, once, if the stream closes itself because its peer is no longer trusted. Input that was read
  // ahead must then be dropped. Unlike other callbacks, it may run inside OnMoved.
  virtual void OnRevoked(absl::AnyInvocable<void(std::error_code)> /*revoked*/) {}
  // For a peer that has not authenticated: the stream keeps its own buffers at a few kilobytes.
  virtual void SetSmallBuffers(bool /*small*/) {}

  // The remote end. An IPv4 peer has an IPv4 address, also on a dual-stack listener.
  virtual asio::ip::tcp::endpoint peer() const = 0;
  // The same as text, for the log.
  std::string PeerName() const;
};

}  // namespace synod::net
