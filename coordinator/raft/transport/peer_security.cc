#include "coordinator/raft/transport/peer_security.h"

#include <asio/steady_timer.hpp>

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/raft/transport/dialer.h"
#include "coordinator/raft/transport/message_codec.h"

namespace synod::transport {
namespace {

std::string HostOfAddress(const std::string& address) {
  const auto parts = SplitAddress(address);
  return parts.ok() ? parts->first : "";
}

}  // namespace

struct PeerSecurity::Undecided {
  asio::steady_timer deadline;
  std::unique_ptr<net::ByteStream> stream;
  Done done;  // null once it is decided, or the PeerSecurity is destroyed
  std::string received = {};
};

PeerSecurity::PeerSecurity(process::Loop* loop, PeerTlsOptions options, absl::Duration timeout)
    : loop_(loop), options_(std::move(options)), timeout_(timeout) {
  if (options_.context != nullptr) handshaker_ = net::TlsHandshaker::Create(loop, {.timeout = timeout});
}

PeerSecurity::~PeerSecurity() {
  for (const auto& connection : undecided_) {
    connection->done = nullptr;
    connection->deadline.cancel();
    connection->stream->Close();
  }
}

size_t PeerSecurity::pending() const {
  return undecided_.size() + (handshaker_ == nullptr ? 0 : handshaker_->pending());
}

void PeerSecurity::Accept(std::unique_ptr<net::ByteStream> plain, Done done) {
  if (handshaker_ == nullptr) return done(PeerLink{std::move(plain)});
  if (!options_.accept_plaintext) return AcceptTls(std::move(plain), "", std::move(done));
  const auto connection =
      std::make_shared<Undecided>(Undecided{asio::steady_timer(loop_->context()), std::move(plain), std::move(done)});
  undecided_.insert(connection);
  connection->deadline.expires_after(absl::ToChronoNanoseconds(timeout_));
  connection->deadline.async_wait([this, connection](const asio::error_code&) {
    if (connection->done) Decide(connection, absl::DeadlineExceededError("it sent nothing"));
  });
  Sniff(connection);
}

void PeerSecurity::Sniff(const std::shared_ptr<Undecided>& connection) {
  connection->stream->WaitReadable([this, connection] {
    if (!connection->done) return;
    char bytes[kTlsPrefixBytes];
    const net::IoResult result = connection->stream->Read({bytes, kTlsPrefixBytes - connection->received.size()});
    if (result.error) return Decide(connection, net::StreamErrorToStatus(result.error));
    connection->received.append(bytes, result.bytes);
    if (connection->received.size() < kTlsPrefixBytes) return Sniff(connection);
    Decide(connection, absl::OkStatus());
  });
}

void PeerSecurity::Decide(const std::shared_ptr<Undecided>& connection, const absl::Status& status) {
  undecided_.erase(connection);
  connection->deadline.cancel();
  Done done = std::exchange(connection->done, nullptr);
  if (!status.ok()) {
    connection->stream->Close();
    return done(status);
  }
  if (IsTlsRecord(connection->received))
    return AcceptTls(std::move(connection->stream), std::move(connection->received), std::move(done));
  ++options_.context->counters().plaintext_connections;
  done(PeerLink{std::move(connection->stream), std::move(connection->received)});
}

// The host name is checked when the peer has said which server it is, and not against the address that it connects
// from.
void PeerSecurity::AcceptTls(std::unique_ptr<net::ByteStream> plain, std::string received, Done done) {
  auto secured = [this, done = std::move(done)](absl::StatusOr<net::SecuredStream> result) mutable {
    if (!result.ok()) return done(result.status());
    PeerLink link{.stream = std::move(result->stream), .encrypted = true};
    if (options_.context->settings().verify_host_name) link.unmatched = result->peer.value_or(tls::PeerCertificate());
    done(std::move(link));
  };
  handshaker_->Accept(std::move(plain), std::move(received), options_.context, std::move(secured),
                      [](const tls::PeerCertificate&) { return absl::OkStatus(); });
}

void PeerSecurity::Connect(std::unique_ptr<net::ByteStream> plain, const std::string& address, Done done) {
  if (!options_.dial_with_tls) {
    if (options_.context != nullptr) ++options_.context->counters().plaintext_connections;
    return done(PeerLink{std::move(plain)});
  }
  handshaker_->Connect(std::move(plain), HostOfAddress(address), options_.context,
                       [done = std::move(done)](absl::StatusOr<net::SecuredStream> result) mutable {
                         if (!result.ok()) return done(result.status());
                         done(PeerLink{.stream = std::move(result->stream), .encrypted = true});
                       });
}

absl::Status PeerSecurity::CheckServer(const tls::PeerCertificate& certificate, ServerId server,
                                       std::vector<std::string> addresses) const {
  for (const auto& [id, address] : options_.configured) {
    if (id == server) addresses.push_back(address);
  }
  absl::Status refusal;
  for (const std::string& address : addresses) {
    absl::Status match = tls::CheckHostName(certificate, HostOfAddress(address));
    if (match.ok()) return match;
    refusal.Update(match);
  }
  return absl::PermissionDeniedError(absl::StrCat(
      "server ", ServerNumber(server), ": ",
      refusal.ok() ? "it is in neither the roster nor the configuration file, so no certificate can match its host name"
                   : refusal.message()));
}

}  // namespace synod::transport
