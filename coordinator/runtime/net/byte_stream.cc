#include "coordinator/runtime/net/byte_stream.h"

#include <asio/error.hpp>
#include <utility>

#include "coordinator/base/host_port.h"

namespace synod::net {
namespace {

absl::Span<std::string_view> SkipBytes(absl::Span<std::string_view> pieces, size_t bytes) {
  for (; !pieces.empty() && bytes >= pieces.front().size(); pieces.remove_prefix(1)) bytes -= pieces.front().size();
  if (!pieces.empty()) pieces.front().remove_prefix(bytes);
  return pieces;
}

}  // namespace

absl::Status StreamErrorToStatus(std::error_code error) {
  return absl::UnavailableError(error == asio::error::eof ? "the peer closed the connection" : error.message());
}

void ByteStream::AsyncRead(absl::Span<char> buffer, ReadCallback done) {
  WaitReadable([this, buffer, done = std::move(done)]() mutable {
    const IoResult result = Read(buffer);
    if (result.would_block()) return AsyncRead(buffer, std::move(done));
    done(result);
  });
}

void ByteStream::AsyncWriteAll(absl::Span<std::string_view> pieces, WriteCallback done) {
  WaitWritable([this, pieces, done = std::move(done)]() mutable {
    const IoResult result = Write(pieces);
    const absl::Span<std::string_view> rest = SkipBytes(pieces, result.bytes);
    if (result.error || rest.empty()) return done(result.error);
    AsyncWriteAll(rest, std::move(done));
  });
}

std::string ByteStream::PeerName() const {
  const asio::ip::tcp::endpoint endpoint = peer();
  return HostPort(endpoint.address().to_string(), endpoint.port());
}

}  // namespace synod::net
