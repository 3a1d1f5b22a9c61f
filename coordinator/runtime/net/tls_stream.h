// An established TLS connection as a ByteStream. TlsHandshaker creates them.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "coordinator/runtime/net/byte_stream.h"
#include "coordinator/runtime/process/loop.h"
#include "coordinator/tls/connection.h"
#include "coordinator/tls/context.h"

namespace synod::net {

// The streams of one context on one loop. It fails those whose other side a reload no longer trusts (A6).
class TlsStreamGroup;

std::shared_ptr<TlsStreamGroup> MakeTlsStreamGroup(process::Loop* loop, std::shared_ptr<tls::Context> context);

struct EstablishedTls {
  std::unique_ptr<tls::Connection> connection;
  std::shared_ptr<const tls::Material> material;  // that verified `peer`
  std::optional<tls::PeerCertificate> peer;
  std::string received;  // what has arrived after the handshake
};

std::unique_ptr<ByteStream> MakeTlsStream(std::unique_ptr<ByteStream> plain, EstablishedTls established,
                                          std::shared_ptr<TlsStreamGroup> group);

}  // namespace synod::net
